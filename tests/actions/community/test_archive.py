"""What an anonymous reader sees of a published channel."""

import asyncio

import msgspec
import pytest

from hearth.actions.community.archive import links as link_module
from hearth.actions.community.archive import reads
from hearth.actions.community.archive.links import load_links
from hearth.actions.guilds import bans
from hearth.actions.messages.consumers import attachments
from hearth.actions.messages.scheduled import send_due_messages
from hearth.actions.webhooks import crossposts, execute
from hearth.core.community.archive.parts import own_parts, redact
from hearth.core.errors import (
    INVALID_FORM,
    MISSING_PERMISSIONS,
    UNKNOWN_GUILD,
    UNKNOWN_INVITE,
)
from hearth.core.messages.models import Message, MessageFlag, WebhookOrigin
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from hearth.core.text.references import Reference
from hearth.net.rest.archive import pages
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT
from tests.support.actions.archive import PAGES, Site, publish_forum, publish_news
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.commands import add_bots
from tests.support.actions.forums import make_forum
from tests.support.actions.imported_guild import EVE, ImportedGuild
from tests.support.actions.interactions import InteractionEnv
from tests.support.actions.ownership import delete_for_good
from tests.support.actions.retention import DAY_S, run_for, set_rule
from tests.support.actions.undo import list_undoable, send_message, set_mod_permissions, undo
from tests.support.actions.webhooks import Hook
from tests.support.html_page import HtmlPage
from tests.support.samples.images import still


@pytest.fixture
async def site(app):
    return await publish_forum(app)


@pytest.fixture
async def news(app, site):
    return await publish_news(app)


async def expire(site, limit="message_days"):
    """Let everything so far reach its maximum age, before any job notices."""
    await set_rule(site.app, GUILD, **{limit: 2})
    await run_for(site.app, 1)
    site.app.clock.seconds += DAY_S


HIDE_CHANNEL = {
    "operator": lambda s, _: s.allow(False),
    "unpublished": lambda s, _: s.publish(published=False),
    "private": lambda s, _: s.deny(P.VIEW_CHANNEL),
    "no history": lambda s, _: s.deny(P.READ_MESSAGE_HISTORY),
    "age-restricted": lambda s, _: s.edit(nsfw=True),
}
HIDE_POST = HIDE_CHANNEL | {
    "undo": lambda s, _: undo(s.app, user_id=str(ANN)),
    "opt-out": lambda s, _: s.choose(BOB, "none"),
    "suspended": lambda s, _: s.operate("suspend_user", "bob"),
    "account deleted": lambda s, _: s.operate("delete_user", "bob"),
    "channel deleted": lambda s, _: s.app.call("delete_channel", ANN, channel_id=s.id),
    "post deleted": lambda s, id: s.app.call("delete_channel", ANN, channel_id=id),
    "message deleted": lambda s, id: s.app.call(
        "delete_message", ANN, channel_id=id, message_id=id
    ),
    "retention": lambda s, _: expire(s),
    "guild deleted": lambda s, _: delete_for_good(s.app.entry),
}


@pytest.mark.parametrize("change", HIDE_POST)
async def test_a_change_reaches_every_read_at_once(app, site, change):
    post = await site.post(uploads=[await uploaded_file(app)])
    (file,) = (await site.page(post)).post.first.files

    async def shown():
        listed = await site.read("list_archive_posts")
        return [
            await load_links(app.entry, [Reference(post), Reference(post, post)]),
            listed and listed.posts,
            await site.page(post),
            await site.read("get_archive_sitemap"),
            await site.read("get_archive_file", post_id=post, message_id=post, file_id=file.id),
        ]

    assert all(await shown())
    await HIDE_POST[change](site, post)
    assert not any(await shown())
    if change in HIDE_CHANNEL:
        assert await site.read("list_archive_channels") == []


async def schedule(app, post, text, **more):
    due = timestamp(app.leader.wall_ms() + 60_000)
    body = {"channel_id": post, "content": text, "scheduled_at": due} | more
    return int((await app.call("schedule_message", ANN, body))["id"])


@pytest.mark.parametrize("change", ["operator", "unpublished", "private"])
async def test_text_written_without_the_notice_needs_an_opt_in(app, site, change):
    post = await site.post()
    edited = await send_message(app, ANN, "public", post)
    await schedule(app, post, "planned")
    rewritten = await schedule(app, post, "public")
    await HIDE_CHANNEL[change](site, post)
    await app.call("update_message", ANN, {"content": "a"}, channel_id=post, message_id=edited)
    await send_message(app, ANN, "b", post)
    await app.call("update_scheduled_message", ANN, {"content": "c"}, scheduled_id=rewritten)
    await schedule(app, post, "d")
    await app.call("update_channel", ANN, {"name": "Renamed"}, channel_id=post)
    await site.allow(True)
    await site.deny(0)
    await site.publish()
    app.clock.seconds += 120
    await app.run_job(send_due_messages)
    page = await site.page(post)
    assert (page.post.title, page.hidden, await site.replies(post)) == ("", 4, ["planned"])
    await site.choose(ANN, "all")
    assert await site.replies(post) == ["a", "b", "planned", "c", "d"]
    assert (await site.page(post)).post.title == "Renamed"


async def test_nothing_of_others_appears(app, site):
    post = await site.post()
    await site.choose(CAT, "none")
    uploads = [await uploaded_file(app)]
    hidden = await app.call(
        "create_message", CAT, {"content": "secret"}, channel_id=post, uploads=uploads
    )
    (file,), id = hidden["attachments"], int(hidden["id"])
    text = f"<@{CAT}> <@!{BOB}> <#{TEXT}> <#{site.id}> <@&{GUILD}> {file['url']}"
    for body in (
        {"content": text, "message_reference": {"message_id": id}},
        {"message_reference": {"type": 1, "message_id": id, "channel_id": post}},
    ):
        await app.call("create_message", ANN, body, channel_id=post)
    await app.call("create_pin", ANN, channel_id=post, message_id=id)
    page = await site.page(post)
    (reply,) = page.replies
    assert reply.text == f"<@0> <@!{BOB}> <#0> <#{site.id}> <@&0> {file['url'].split('?')[0]}"
    assert (reply.names, reply.reply_to, reply.source) == ({BOB: "bob"}, None, None)
    assert [link.name for link in reply.links.values()] == ["help-desk"]
    assert b"secret" not in msgspec.json.encode(page)
    for message_id in (id, post, reply.id):
        at = {"post_id": post, "message_id": message_id, "file_id": int(file["id"])}
        assert await site.read("get_archive_file", **at) is None


async def test_a_post_is_reachable_only_through_its_own_channel(app, site):
    other = Site(app, int((await make_forum(app))["id"]))
    await site.choose(BOB, "all")
    post, own = await other.post(), await site.post()
    assert await site.page(post) is await other.page(post) is await Site(app, own).page(own) is None
    assert await site.read("list_archive_guilds") == [GUILD]
    assert [channel.id for channel in await site.read("list_archive_channels")] == [site.id]


async def test_apps_need_the_manager_and_the_user_of_a_command(app, site):
    post = await site.post(ANN)
    await add_bots(app)
    app.take_events()
    hook, bot = await Hook.make(app, channel=site.id), InteractionEnv(app)
    bot.channel = post
    query = {"thread_id": str(post), "wait": "true"}
    await hook.call("execute_webhook", {"content": "relayed"}, query=query)
    await site.publish(apps=True)
    await hook.call("execute_webhook", {"embeds": [{"title": "v2"}]}, query=query)
    await bot.say(await bot.run())
    await bot.answer(deferred := await bot.run(), 5)
    await bot.follow(deferred)
    assert await site.replies(post) == ["v2", "Pong", "More"]
    await site.choose(BOB, "none")
    assert await site.replies(post) == ["v2"]
    await site.publish(apps=False)
    assert await site.replies(post) == []


async def test_a_former_member_keeps_and_changes_their_choice(app, site):
    post = await site.post()
    await site.choose(BOB, "none")
    assert app.take_events()[-1] == "ARCHIVE_CONSENT_UPDATE"
    await app.call("leave_guild", BOB, guild_id=GUILD)
    assert await site.page(post) is None
    assert await app.call("list_archive_consents", BOB) == [
        {"guild_id": str(GUILD), "guild_name": "Den", "choice": "none"}
    ]
    await site.choose(BOB, "new")
    assert (await site.page(post)).post.first.author == "bob"
    app.take_events()
    await app.expect_error(UNKNOWN_GUILD, "set_archive_consent", BOB, {"choice": "all"}, guild_id=7)


async def test_publishing_is_guarded_and_audited(app, site):
    await site.publish(invite=True)
    code = (await site.read("list_archive_posts")).channel.invite_code
    assert await app.leader.metadata.invite(code)
    await set_mod_permissions(app, P.MANAGE_CHANNELS | P.MANAGE_GUILD)
    await site.publish(CAT, published=False)
    assert await app.leader.metadata.invite(code) is None
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    change = {"key": "published", "old_value": True, "new_value": False}
    assert change in log["audit_log_entries"][0]["changes"]
    await set_mod_permissions(app, P.MANAGE_CHANNELS | P.VIEW_AUDIT_LOG)
    await undo(app, CAT, action_ids=[action["id"] for action in await list_undoable(app)])
    assert "archive" not in await app.call("get_channel", BOB, channel_id=site.id)
    app.take_events()
    name, body = "set_channel_archive", {"published": True}
    await app.expect_error(MISSING_PERMISSIONS, name, CAT, body, channel_id=site.id)
    await app.expect_error(INVALID_FORM, name, ANN, body, channel_id=TEXT)
    await site.allow(False)
    await app.expect_error(INVALID_FORM, name, ANN, body, channel_id=site.id)


@pytest.mark.parametrize("is_forum", [True, False])
async def test_pages_cover_everything(app, site, monkeypatch, is_forum):
    for name in ("POSTS_PER_PAGE", "REPLIES_PER_PAGE", "POSTS_PER_SITEMAP"):
        monkeypatch.setattr(reads, name, 2)
    monkeypatch.setattr(reads, "POST_SCAN_SIZE", 3)
    await site.choose(CAT, "none")
    authors = [BOB, CAT, CAT, CAT, BOB, BOB, BOB]
    if is_forum:
        ids = [await site.post(who) for who in authors]
    else:
        site = Site(app, TEXT)
        await site.edit(type=5)
        await site.publish()
        ids = [await send_message(app, who, "Text") for who in authors]
        at = {"channel_id": TEXT, "message_id": ids[0]}
        await app.call("create_thread_from_message", CAT, {"name": "secret"}, **at)
    listed, mapped, cursor = [], set(), 0
    for _ in range(3):
        page = await site.read("list_archive_posts", before=cursor)
        listed, cursor = listed + [(post.id, post.title) for post in page.posts], page.next_before
    for before in await site.read("list_archive_sitemaps"):
        mapped.update(await site.read("get_archive_sitemap", before=before))
    assert (mapped, cursor) == ({ids[0], *ids[4:]}, None)
    assert listed == [(id, "Title" if is_forum else "") for id in sorted(mapped, reverse=True)]
    for text in "abc":
        await send_message(app, ANN, text, ids[0])
    await app.call("update_channel", ANN, {"archived": True}, channel_id=ids[0])
    first = await site.page(ids[0])
    last = await site.page(ids[0], first.next_after)
    assert [reply.text for reply in first.replies + last.replies] == [*"abc"]
    assert last.next_after is None


async def test_a_link_to_a_reply_leads_back_page_by_page(app, site, monkeypatch):
    monkeypatch.setattr(reads, "REPLIES_PER_PAGE", 2)
    post = await site.post()
    ids = [await send_message(app, ANN, text, post) for text in "abcde"]
    page = await site.page(post, ids[-1] - 1)
    page = await site.page(post, page.previous_after)
    assert ([reply.text for reply in page.replies], page.previous_after) == ([*"cd"], 0)


async def test_sitemaps_reach_the_oldest_announcement(app, news, monkeypatch):
    monkeypatch.setattr(reads, "POSTS_PER_SITEMAP", 1)
    ids = []
    for count in (11, 2):
        for _ in range(count):
            app.clock.seconds += 5
            ids.insert(0, await send_message(app, BOB, "news"))
        cursors, again = await asyncio.gather(*map(news.read, ["list_archive_sitemaps"] * 2))
        assert cursors == again
        assert [(await news.read("get_archive_sitemap", before=c))[0] for c in cursors] == ids


async def test_pins_and_answered_posts_outlast_retention(app, site):
    _, answered, with_pin, pinned = [await site.post() for _ in range(4)]
    await app.call("update_channel", ANN, {"flags": 2}, channel_id=pinned)
    for post in (answered, with_pin, pinned):
        await send_message(app, ANN, "old", post)
    id = await send_message(app, ANN, "pin", with_pin)
    await app.call("create_pin", ANN, channel_id=with_pin, message_id=id)
    await expire(site)
    await send_message(app, ANN, "new", answered)
    for _ in ("before the job", "after it"):
        posts = await site.read("get_archive_sitemap")
        assert [await site.replies(post) for post in posts] == [["old"], ["pin"], ["new"]]
        await run_for(app, 0)


async def test_an_expired_file_goes_before_its_message(app, site):
    post = await site.post(uploads=[await uploaded_file(app)])
    (file,) = (await site.page(post)).post.first.files
    await expire(site, "file_days")
    assert (await site.page(post)).post.first.files == []
    assert not await site.read("get_archive_file", post_id=post, message_id=post, file_id=file.id)


async def test_a_ban_hides_messages_while_their_deletion_runs(app, site, monkeypatch):
    earlier, done = await site.post(), asyncio.Event()
    await site.post()
    monkeypatch.setattr(bans, "_run_sweeps", lambda *_: done.wait())
    body = {"delete_message_seconds": 30}
    await app.call("ban_user_from_guild", ANN, body, guild_id=GUILD, user_id=BOB)
    shown = await site.read("get_archive_sitemap")
    done.set()
    assert shown == [earlier]


@pytest.mark.parametrize("step", ["release", "erase"])
@pytest.mark.low_thresholds
async def test_an_imported_message_needs_a_current_claim_and_an_opt_in(app, news, step):
    imported = await ImportedGuild.open(app)
    await imported.write(EVE)
    assert await news.texts() == []
    await imported.steer("assign", BOB)
    assert (await imported.writers(), await news.texts()) == (["bob"], [])
    await news.choose(BOB, "all")
    assert await news.texts() == ["old"]
    await imported.steer(step)
    assert await news.texts() == []


async def test_copies_are_not_published(app, news):
    source = await app.call("get_channel", ANN, channel_id=TEXT)
    clone = await app.call("create_guild_channel", ANN, source, guild_id=GUILD)
    assert "archive" in source.keys() - clone.keys()
    code = (await app.call("create_guild_template", ANN, {"name": "Club"}, guild_id=GUILD))["code"]
    await app.call("create_guild_from_template", BOB, {"name": "Club"}, code=code)
    assert await news.read("list_archive_guilds") == [GUILD]
    await news.edit(type=0)
    await app.call("follow_channel", ANN, {"webhook_channel_id": TEXT}, channel_id=int(clone["id"]))
    await news.edit(type=5)
    id = await send_message(app, ANN, "secret", int(clone["id"]))
    await app.call("crosspost_message", ANN, channel_id=int(clone["id"]), message_id=id)
    await app.run_job(crossposts.step)
    assert (await app.call("list_messages", ANN, channel_id=TEXT))[0]["content"] == "secret"
    assert await news.texts() == []


async def test_a_message_sent_without_the_notice_stays_hidden_after_an_undo(app, site):
    post = await site.post()
    for text, consent in (("shown", True), ("hidden", False)):
        body = {"content": text, "archive_consent": consent}
        id = int((await app.call("create_message", BOB, body, channel_id=post))["id"])
        await set_mod_permissions(app, P.MANAGE_MESSAGES)
        await app.call("delete_message", CAT, channel_id=post, message_id=id)
    await undo(app, user_id=str(CAT))
    assert (await site.replies(post), (await site.page(post)).hidden) == (["shown"], 1)


async def test_a_title_follows_the_choice_of_whoever_changed_it(app, site):
    post = await site.post()
    await app.call("update_channel", ANN, {"name": "Renamed"}, channel_id=post)
    assert (await site.page(post)).post.title == "Renamed"
    await site.choose(ANN, "none")
    assert (await site.page(post)).post.title == ""


@pytest.mark.parametrize("change", ["operator", "private", "undo"])
async def test_the_invite_ends_with_the_archive(app, site, change):
    await set_mod_permissions(app, P.ADMINISTRATOR)
    await site.publish(CAT, invite=True)
    code = (await site.read("list_archive_posts")).channel.invite_code
    await app.call("invite_resolve", BOB, code=code)
    await (undo(app, user_id=str(CAT)) if change == "undo" else HIDE_CHANNEL[change](site, 0))
    app.take_events()
    await app.expect_error(UNKNOWN_INVITE, "invite_resolve", BOB, code=code)


async def test_a_suppressed_embed_hides_its_image(app, news):
    body = {"content": "Look", "embeds": [{"image": {"url": "attachment://a.png"}}]}
    uploads = [await uploaded_file(app, filename="a.png", data=still())]
    id = int((await app.call("create_message", BOB, body, channel_id=TEXT, uploads=uploads))["id"])
    (file,) = (await news.page(id)).post.first.files
    edit = {"flags": MessageFlag.SUPPRESS_EMBEDS}
    await app.call("update_message", ANN, edit, channel_id=TEXT, message_id=id)
    assert (await news.page(id)).post.first.files == []
    assert not await news.read("get_archive_file", post_id=id, message_id=id, file_id=file.id)


def test_an_imported_link_preview_is_not_the_authors_text():
    embeds = b'[{"type": "rich", "description": "A tweet"}]'
    message = Message(id=1, channel_id=2, author_id=3, type=0, content="Look", embeds=embeds)
    assert [part.text for part in own_parts(message)] == ["Look"]


@pytest.mark.parametrize("origin", ["https://chat.example", "chat.example", ""])
@pytest.mark.parametrize("query", ["ex=1&amp;is=2&amp;hm=ab", "utm_source=a.b&ex=1&is=2&hm=ab&"])
def test_no_form_of_a_link_keeps_its_signature(origin, query):
    url = f"{origin}/cdn/attachments/1/2/a.png"
    assert redact(f"__{url}?{query}__.") == f"__{url}__."


@pytest.mark.parametrize("consent", [True, False])
async def test_every_way_of_writing_carries_what_the_author_saw(app, site, consent):
    saw, post = {"archive_consent": consent}, await site.post(ANN)
    await add_bots(app)
    await site.publish(apps=True)
    await site.send(post, content="sent", **saw)
    edited = await site.send(post, content="a")
    body = {"content": "edited"} | saw
    await app.call("update_message", ANN, body, channel_id=post, message_id=edited)
    forward = {"type": 1, "channel_id": post, "message_id": post}
    await site.send(post, message_reference=forward, **saw)
    bot = InteractionEnv(app)
    bot.channel = post
    await bot.say(await bot.start(2, await bot.command(), ANN, **saw))
    await schedule(app, post, "planned", **saw)
    body, id = {"content": "replanned"} | saw, await schedule(app, post, "b")
    await app.call("update_scheduled_message", ANN, body, scheduled_id=id)
    await app.call("update_channel", ANN, {"name": "Renamed"} | saw, channel_id=post)
    body = {"name": "New", "message": {"content": "posted"} | saw}
    await app.call("create_thread", ANN, body, channel_id=site.id)
    app.clock.seconds += 120
    await app.run_job(send_due_messages)

    async def shown():
        return (await site.page(post)).post.title, await site.replies(post), await site.texts()

    replies = ["sent", "edited", "", "Pong", "planned", "replanned"]
    everything = "Renamed", replies, ["posted", "Question"]
    assert await shown() == (everything if consent else ("", [], ["Question"]))
    await site.choose(ANN, "all")
    assert await shown() == everything


async def test_a_command_from_before_publishing_hides_its_late_response(app, site):
    post, bot = await site.post(), InteractionEnv(app)
    await add_bots(app)
    await site.publish(published=False)
    bot.channel = post
    command = await bot.run()
    await site.publish(apps=True)
    await bot.say(command)
    assert await site.replies(post) == []


async def delete_account_and_channel(site, hook):
    await site.app.call("delete_channel", ANN, channel_id=site.id)
    await site.operate("delete_user", "cat")
    actions = await list_undoable(site.app, user_id=ANN)
    await undo(site.app, action_ids=[actions[0]["id"]])


DELETE_EVIDENCE = {
    "account": lambda s, _: s.operate("delete_user", "cat"),
    "webhook": lambda s, h: s.app.call("delete_webhook", ANN, webhook_id=h.id),
    "takeover": lambda s, h: s.app.call("replace_webhook_token", ANN, webhook_id=h.id),
    "account, while the channel is deleted": delete_account_and_channel,
}


async def post_by_webhook(site, who):
    post = await site.post(ANN)
    await site.publish(apps=True)
    await set_mod_permissions(site.app, P.MANAGE_WEBHOOKS)
    site.app.take_events()
    hook = await Hook.make(site.app, who, site.id)
    await hook.call("execute_webhook", {"content": "hook"}, query={"thread_id": str(post)})
    assert await site.replies(post) == ["hook"]
    return post, hook


@pytest.mark.parametrize("evidence", DELETE_EVIDENCE)
@pytest.mark.parametrize("records_creator", [True, False])
async def test_what_a_suspension_hid_stays_hidden(site, evidence, records_creator, monkeypatch):
    if not records_creator:  # As in older messages.
        monkeypatch.setattr(execute, "WebhookOrigin", lambda *fields: WebhookOrigin(*fields[:4]))
    post, hook = await post_by_webhook(site, CAT)
    await site.operate("suspend_user", "cat")
    assert await site.replies(post) == []
    await DELETE_EVIDENCE[evidence](site, hook)
    assert await site.replies(post) == []
    if "account" not in evidence:
        await site.operate("delete_user", "cat")
        assert await site.replies(post) == []


@pytest.mark.parametrize("evidence", ["account", "webhook"])
async def test_a_webhook_in_good_standing_stays_public(site, evidence):
    post, hook = await post_by_webhook(site, CAT)
    await DELETE_EVIDENCE[evidence](site, hook)
    assert await site.replies(post) == ["hook"]


@pytest.mark.parametrize("role", ["author", "renamer", "user of a command"])
@pytest.mark.parametrize("cause", ["opt-out", "suspension"])
async def test_deleting_an_account_reveals_nothing_of_it(app, site, cause, role):
    post, bot = await site.post(ANN), InteractionEnv(app)
    await add_bots(app)
    await site.publish(apps=True)
    await set_mod_permissions(app, P.MANAGE_THREADS)
    bot.channel = post
    if role == "author":
        await site.send(post, CAT, content="secret")
    elif role == "renamer":
        await app.call("update_channel", CAT, {"name": "secret"}, channel_id=post)
    else:
        await bot.say(await bot.start(2, await bot.command(), CAT), content="secret")
    assert "secret" in (await site.html(post)).source
    await (site.choose(CAT, "none") if cause == "opt-out" else site.operate("suspend_user", "cat"))
    await site.operate("delete_user", "cat")
    assert "secret" not in (await site.html(post)).source


@pytest.mark.parametrize("is_public", [True, False])
async def test_every_kind_of_reference_leads_to_a_public_page(app, site, news, is_public):
    target, announcement = await site.post(CAT), await news.send(TEXT, CAT, content="News")
    answer = await site.send(target, CAT, content="Answer")
    await app.call("update_channel", ANN, {"archived": True}, channel_id=target)
    post, base = await site.post(), f"https://discord.com/channels/{GUILD}"
    page, reply = f"/archive/{site.id}/{target}", f"?after={answer - 1}#m{answer}"
    cases = [
        ({"content": f"<#{target}>"}, "#Title", page),
        ({"content": f"{base}/{target}."}, "#Title", page),
        ({"content": f"<{base}/{site.id}/threads/{target}>"}, "#Title", page),
        ({"content": f"{base}/{target}/{target}"}, "#Title", page),
        ({"content": f"[see <#{target}>]({base}/{target}/{answer})"}, "see #Title", page + reply),
        (
            {"content": f"{base}/{TEXT}/{announcement}"},
            "#text",
            f"/archive/{TEXT}/{announcement}",
        ),
        ({"embeds": [{"title": "Fix", "url": f"{base}/{target}"}]}, "Fix", page),
        ({"embeds": [{"description": f"<#{target}>"}]}, "#Title", page),
        (
            {"message_reference": {"type": 1, "channel_id": target, "message_id": answer}},
            "Forwarded from Title",
            page + reply,
        ),
    ]
    for body, _, _ in cases:
        await site.send(post, **body)
    await app.call("update_channel", ANN, {"name": "Other"}, channel_id=post)
    await site.edit(topic=f"<#{target}> <#{TEXT}>")
    await site.choose(CAT, "new" if is_public else "none")
    html = await site.html(post)
    links = [*zip(html.texts("article//a"), html.values("article//a"), strict=True)]
    own = f"/archive/{site.id}/{post}"
    links = [(text, url) for text, url in links if url.startswith("/") and not url.startswith(own)]
    assert links == [(text, url) for _, text, url in cases if is_public]
    assert ("Title" in html.source, "Answer" in html.source) == (is_public, False)
    index = HtmlPage(await PAGES.channel(await site.read("list_archive_posts"), 0))
    topic = index.values("div[@class='text topic']//a")
    assert topic == [page] * is_public + [f"/archive/{TEXT}"]
    if is_public:
        assert f"m{answer}" in (await site.follow(page + reply)).values("article", "id")


@pytest.mark.parametrize("place", ["post", "reply", "announcement"])
async def test_a_link_to_a_file_leads_to_its_public_copy(app, site, news, place):
    uploads = [await uploaded_file(app)]
    if place == "announcement":
        channel = TEXT
        target = id = await news.send(TEXT, CAT, uploads)
    elif place == "reply":
        channel = target = await site.post(ANN)
        id = await site.send(target, CAT, uploads)
    else:
        channel = target = id = await site.post(CAT, uploads=uploads)
    (file,) = (await app.call("get_message", ANN, channel_id=channel, message_id=id))["attachments"]
    await app.run_job(attachments.step)
    post = await site.post()
    await site.send(post, content=f"{file['url']} and [this]({file['url']})")
    root = TEXT if place == "announcement" else site.id
    path = f"/archive/{root}/{target}/files/{id}/{file['id']}/{file['filename']}"
    assert (await site.html(post)).texts(f"a[@href='{path}']") == [file["filename"], "this"]
    await site.choose(CAT, "none")
    assert "/files/" not in (await site.html(post)).source


async def test_a_reference_leads_to_another_community(app, site):
    code = (await app.call("create_guild_template", ANN, {"name": "Club"}, guild_id=GUILD))["code"]
    guild = int(
        (await app.call("create_guild_from_template", ANN, {"name": "Club"}, code=code))["id"]
    )
    body = {"name": "faq", "type": 15}
    other = Site(
        app, int((await app.call("create_guild_channel", ANN, body, guild_id=guild))["id"])
    )
    await other.publish()
    target, post = await other.post(ANN), await site.post()
    await site.send(post, content=f"<#{target}> <#{2**64}>")
    assert f"/archive/{other.id}/{target}" in (await site.html(post)).values("article//a")


@pytest.mark.parametrize("limit", ["MAX_REFERENCES", "MAX_LINKED_CHANNELS"])
async def test_a_page_resolves_a_limited_number_of_references(app, site, news, monkeypatch, limit):
    for count in (1, 2):
        monkeypatch.setattr(link_module, limit, count)
        assert len(await load_links(app.entry, [Reference(site.id), Reference(news.id)])) == count


@pytest.mark.parametrize("limit", ["READ_BUDGET_BYTES", "PAGE_BUDGET_BYTES"])
async def test_pages_end_at_a_byte_budget(app, site, monkeypatch, limit):
    monkeypatch.setattr(reads if limit == "READ_BUDGET_BYTES" else pages, limit, 1)
    older, post = await site.post(), await site.post()
    await site.choose(CAT, "none")
    first = await site.send(post, content="a")
    await site.send(post, CAT, content="secret")
    second = await site.send(post, BOB, content="b", message_reference={"message_id": first})
    found = [await site.html(post)]
    while later := found[-1].values("a[@rel='next']"):
        found.append(await site.follow(later[0]))
    shown = [ids for page in found if (ids := page.values("article", "id")[1:])]
    assert shown == [[f"m{first}"], [f"m{second}"]]
    assert [page.source.count("1 reply is visible") for page in found][:2] == [0, 1]
    assert found[-1].texts("a[@class='reply']") == ["Replying to ann"]
    original = await site.follow(*found[-1].values("a[@class='reply']"))
    assert original.values("article", "id")[1] == f"m{first}"
    index = HtmlPage(await PAGES.channel(await site.read("list_archive_posts"), 0))
    assert index.values("a[@rel='next']") == [f"/archive/{site.id}?before={post}"]
    rest = await site.read("list_archive_posts", before=post)
    assert [item.id for item in rest.posts] == [older]


async def test_a_page_shows_the_beginning_of_text_files(app, site):
    log = b"<b>boom</b> /attachments/1/2/a.png?hm=secret\n" + b"more\n" * 1000 + b"last"
    uploads = [
        await uploaded_file(app, data=log),
        await uploaded_file(app, "files[1]", b"butler", filename="SPOILER_end.txt"),
    ]
    post = await site.post(uploads=uploads)
    await site.choose(CAT, "none")
    hidden = [await uploaded_file(app, data=b"secret")]
    await app.call("create_message", CAT, {}, channel_id=post, uploads=hidden)
    html = await PAGES.post(await site.page(post), 0)
    assert "&lt;b&gt;boom" in html
    assert "secret" not in html
    assert "more\nlast" not in html
    assert html.count("butler") == 1
    assert "butler" in html.partition("<details data-nosnippet")[2].partition("</details>")[0]
