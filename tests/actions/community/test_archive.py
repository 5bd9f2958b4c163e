"""What an anonymous reader sees of a published channel."""

import msgspec
import pytest

from hearth.actions.community.archive import reads
from hearth.actions.messages.scheduled import send_due_messages
from hearth.core.errors import (
    INVALID_FORM,
    MISSING_PERMISSIONS,
    UNKNOWN_CHANNEL,
    UNKNOWN_GUILD,
    ApiError,
)
from hearth.core.operations import OPERATIONS, OPERATOR, SYSTEM
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from hearth.runtime.dispatch import dispatch
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.commands import add_bots
from tests.support.actions.forums import make_forum
from tests.support.actions.interactions import InteractionEnv
from tests.support.actions.retention import run_for, set_rule
from tests.support.actions.undo import list_undoable, send_message, set_mod_permissions, undo
from tests.support.actions.webhooks import Hook


class Site:
    """A channel, with shorthands for its members and its anonymous reader."""

    def __init__(self, app, id):
        self.app, self.id = app, id

    async def allow(self, enabled):
        for leader in self.app.leaders:
            leader.settings.public_archive = enabled

    async def publish(self, who=ANN, **body):
        await self.app.call(
            "set_channel_archive", who, {"published": True} | body, channel_id=self.id
        )

    async def edit(self, **body):
        await self.app.call("update_channel", ANN, body, channel_id=self.id)

    async def deny(self, bits):
        await self.edit(permission_overwrites=[{"id": GUILD, "deny": bits}])

    async def choose(self, who, choice):
        await self.app.call("set_archive_consent", who, {"choice": choice}, guild_id=GUILD)

    async def operate(self, name, user):
        operation = OPERATIONS[name]
        await dispatch(self.app.entry, operation, OPERATOR, {}, operation.body(user=user))

    async def post(self, who=BOB, **more):
        self.app.clock.seconds += 60
        body = {"name": "Title", "message": {"content": "Question"}}
        return int(
            (await self.app.call("create_thread", who, body, channel_id=self.id, **more))["id"]
        )

    async def read(self, name, **params):
        """Return None for a 404."""
        params = {"guild_id": GUILD, "channel_id": self.id, "before": 0, "after": 0} | params
        try:
            return (await dispatch(self.app.entry, OPERATIONS[name], SYSTEM, params)).value
        except ApiError as error:
            if error.error.code != UNKNOWN_CHANNEL.code:
                raise
            return None

    async def page(self, post, after=0):
        return await self.read("get_archive_post", post_id=post, after=after)

    async def replies(self, post):
        return [reply.text for reply in (await self.page(post)).replies]


@pytest.fixture
async def site(app):
    site = Site(app, int((await make_forum(app))["id"]))
    await site.allow(True)
    await site.publish()
    return site


async def expire(site, post):
    await set_rule(site.app, GUILD, message_days=1)
    await run_for(site.app, 3)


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
    "retention": expire,
}


@pytest.mark.parametrize("change", HIDE_POST)
async def test_a_change_reaches_every_read_at_once(app, site, change):
    post = await site.post(uploads=[await uploaded_file(app)])
    (file,) = (await site.page(post)).post.first.files

    async def shown():
        listed = await site.read("list_archive_posts")
        return [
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


async def schedule(app, post, text):
    due = timestamp(app.leader.wall_ms() + 60_000)
    body = {"channel_id": post, "content": text, "scheduled_at": due}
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
    assert (page.post.title, page.hidden, await site.replies(post)) == ("Question", 4, ["planned"])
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
    assert (reply.names, reply.reply_to) == ({BOB: "bob", site.id: "help-desk"}, None)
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
    assert await site.replies(post) == ["**v2**", "Pong", "More"]
    await site.choose(BOB, "none")
    assert await site.replies(post) == ["**v2**"]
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
        ids = [await send_message(app, who, "# **Title**||!||\nText") for who in authors]
        at = {"channel_id": TEXT, "message_id": ids[0]}
        await app.call("create_thread_from_message", CAT, {"name": "secret"}, **at)
    listed, mapped, cursor = [], set(), 0
    for _ in range(3):
        page = await site.read("list_archive_posts", before=cursor)
        listed, cursor = listed + [(post.id, post.title) for post in page.posts], page.next_before
    for before in await site.read("list_archive_sitemaps"):
        mapped.update(await site.read("get_archive_sitemap", before=before))
    assert (mapped, cursor) == ({ids[0], *ids[4:]}, None)
    assert listed == [(id, "Title") for id in sorted(mapped, reverse=True)]
    for text in "abc":
        await send_message(app, ANN, text, ids[0])
    await app.call("update_channel", ANN, {"archived": True}, channel_id=ids[0])
    first = await site.page(ids[0])
    last = await site.page(ids[0], first.next_after)
    assert [reply.text for reply in first.replies + last.replies] == [*"abc"]
    assert last.next_after is None
