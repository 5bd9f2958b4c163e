"""What crosses the bridge, and what both sides' rules keep from crossing."""

import asyncio
import io
import re
import sqlite3
import zipfile
from contextlib import closing, suppress
from datetime import UTC, datetime, timedelta
from functools import partial

import aiohttp
import discord
import pytest
from yarl import URL

from hearth.core.permissions import P
from tests.support.fakes.discord_api import DiscordApiError
from tests.support.harness import PASSWORD, AdminError, Server, poll_until, wait_until
from tests.support.integration.bridge import (
    POLL,
    call,
    edit,
    eventually,
    fails,
    find,
    followed,
    has_title,
    is_refused,
    path_of,
    running_discord,
    say,
    shows,
    time_out,
)
from tests.support.integration.discord_import import BotImport, got, history
from tests.support.integration.imports import exported
from tests.support.variants import variants


@pytest.fixture(scope="module", params=variants("1", "2"))
def servers(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("bridge")
    with running_discord(folder) as (old, front):
        env = {"HEARTH_SERVER_WORKERS": request.param, "HEARTH_ARCHIVE_ENABLED": "true"}
        env["HEARTH_SERVER_PRIVACY_URL"] = "https://club.test/privacy"
        env["HEARTH_MEDIA_FILE_BYTES"] = "100000"
        new = Server(folder / "hearth", **front.settings(), **env).start()
        yield old, front, new
        assert new.admin_call("check_storage")["faults"] == []
        assert new.stop() == 0


@pytest.fixture
async def it(servers):
    async with followed(*servers) as bridge:
        yield bridge
        with suppress(AdminError):
            await bridge.run.step("pause", None)


@pytest.fixture
async def member(it, monkeypatch):
    """Log discord.py in on the Discord side."""
    monkeypatch.setattr(discord.http.Route, "BASE", f"{it.old.url}/api/v10")
    gateway = URL(it.old.url).with_scheme("ws") / "gateway"
    monkeypatch.setattr(discord.gateway.DiscordWebSocket, "DEFAULT_GATEWAY", gateway)
    account = it.old.bot(f"py{it.number}", it.mod.name, it.guild, P.ADMINISTRATOR)
    intents = discord.Intents(guilds=True, guild_messages=True, message_content=True)
    async with discord.Client(intents=intents, guild_ready_timeout=0.05) as client:
        running = asyncio.create_task(client.start(account.token))
        await wait_until(lambda: running.done() or client.get_channel(it.text))
        yield client
    await running


async def download(url):
    async with aiohttp.ClientSession() as http, http.get(url, raise_for_status=True) as response:
        return await response.read()


async def test_both_sides_have_one_conversation_until_the_finish(it, member):
    early = await say(it.bob, it.text, "secret")
    assert (await it.status())["state"] == "ready"
    due = (datetime.now(UTC) + timedelta(hours=1)).isoformat()
    draft = {"channel_id": str(it.text), "content": "secret plan", "scheduled_at": due}
    await call(it.bob, "POST", "/users/@me/scheduled-messages", draft)
    await it.claim()
    await it.bob.connect()
    await it.pick()
    assert (await it.bob.event("CHANNEL_UPDATE"))["bridged"]
    await edit(it.bob, early, "secret still")
    channel, role = member.get_channel(it.text), member.get_guild(it.guild).me.top_role

    text = f"@everyone {role.mention} <@{it.eve.id}> tea?"
    question = await channel.send(text, file=discord.File(io.BytesIO(b"menu"), "menu.txt"))
    copy = await it.bob.event("MESSAGE_CREATE")
    assert (copy["bridge"], copy["author"]["username"]) == ("inbound", member.user.name)
    assert (copy["mention_everyone"], copy["mention_roles"]) == (False, [])
    assert await download(copy["attachments"][0]["url"]) == b"menu"

    arrival = member.wait_for("message", check=lambda message: "yes" in message.content)
    text = f"yes @everyone {role.mention} <@{it.bob.id}> <@{it.dan.id}>"
    answer = await say(
        it.ann, it.text, text, b"order", message_reference={"message_id": copy["id"]}
    )
    sent = await arrival
    assert sent.author.name == f"{it.ann.name} ({it.ann.name}) · Hearth"
    assert (sent.mention_everyone, sent.role_mentions) == (False, [])
    assert {user.id for user in sent.mentions} == {it.dan.id, member.user.id}
    assert f"/{question.id}\n" in sent.content
    assert await sent.attachments[0].read() == b"order"
    assert sent.attachments[0].title == "résumé.txt"

    await sent.reply("coming")
    reply = await find(it.ann, it.text, "coming")
    assert reply["referenced_message"]["id"] == answer["id"]
    assert [user["id"] for user in reply["mentions"]] == [str(it.ann.id)]
    it.front.serves_files = False
    await question.edit(content=f"<@{it.eve.id}> coffee?")
    edited = await find(it.ann, it.text, "coffee?")
    it.front.serves_files = True
    assert await download(edited["attachments"][0]["url"]) == b"menu"
    mentions = await got(it.bob, "/users/@me/mentions")
    assert [each["id"] for each in mentions] == [answer["id"], copy["id"]]
    await edit(it.ann, answer, "no, thanks")
    assert len((await find(it.mod, it.text, "no, thanks"))["attachments"]) == 1
    await question.delete()
    await edit(it.ann, answer, None)
    await shows(it.ann, it.text, "<@", "")
    await shows(it.mod, it.text, "-#", "")

    await say(it.dan, it.text, "", poll=POLL)
    await say(it.dan, it.text, "", bytes(100_001))
    await say(it.bob, it.text, "", poll=POLL)
    await find(it.mod, it.text, "Tea?\n- Yes\n-# Poll on Hearth: <http")
    team = await call(it.ann, "POST", f"{it.at}/roles", {"name": "Team"})
    local = await call(it.ann, "POST", f"{it.at}/channels", {"name": "secret"})
    await say(it.ann, it.text, f"<@&{team['id']}> <#{it.forum}> <#{local['id']}>")
    await find(it.mod, it.text, f"@Team <#{it.forum}> <http")
    it.front.fail("execute_webhook", DiscordApiError(413, 0, "Too large"))
    await say(it.bob, it.text, "", b"large")
    forward = {"type": 1, "channel_id": str(it.text), "message_id": early["id"]}
    await say(it.bob, it.text, "", message_reference=forward)
    for label in ("File", "Forwarded message"):
        await find(it.mod, it.text, f"{label} on Hearth: <http")
    for label in ("Tea?\n- Yes\n-# Poll", "File"):
        await find(it.ann, it.text, f"{label} on Discord: <http")
    with closing(sqlite3.connect(it.new.data / "metadata.db")) as sql, sql:
        sql.execute("UPDATE scheduled_messages SET due_at_ms = 1000 * strftime('%s')")
    await find(it.bob, it.text, "secret plan")
    status = await it.status()
    assert (status["active_members"], status["arrived_members"]) == (2, 1)

    assert (await it.bob.post(f"{it.at}/bridge/finish", {})).status == 403
    it.front.fail("execute_webhook", "late_error")
    await it.finish("finish_failed", notice="Moved!")
    await it.finish(notice="Moved!")
    await shows(it.mod, it.text, "Moved", "Moved!")
    remote = str(await history(it.mod, it.text))
    assert (remote.count("is now bridged"), "secret" in remote) == (1, False)
    assert await got(it.mod, f"{it.at}/webhooks") == []
    assert "bridged" not in await got(it.bob, f"/channels/{it.text}")
    with closing(sqlite3.connect(it.new.data / "metadata.db")) as sql:
        secrets = sql.execute(
            "SELECT token, bot_token, webhook_token FROM imports JOIN origins USING (guild_id)"
            " JOIN bridged_channels USING (guild_id) WHERE guild_id = ?",
            [it.guild],
        )
        assert set(secrets) == {(None, None, None)}
    again = BotImport(it.new, it.ann, token=it.bot.token)
    await again.reach("checked")
    assert (await again.step("start", "done"))["done"]["messages"] == 0


async def test_threads_and_posts_cross_but_private_ones_do_not_leak(it):
    earlier = await it.start_thread(it.bob, "secret title", "secret", it.text)
    await it.pick()
    await it.pick(it.forum)
    await fails(it.bob, await say(it.bob, earlier, "secret"), "no_thread")
    withheld = await say(it.bob, it.text, "secret", bridge_consent=False)
    await it.start_thread(it.ann, "secret quote", "hm", withheld)
    await it.find_thread(it.mod, "Thread from Hearth")
    it.front.fail("create_thread", "dropped")
    for who, other in ((it.ann, it.mod), (it.mod, it.ann)):
        private = await call(who, "POST", f"/channels/{it.text}/threads", {"name": "secret"})
        await say(who, private["id"], "secret")
        root = await say(who, it.text, f"root {who.name}")
        root_copy = await find(other, it.text, root["content"])
        for number, source in enumerate((root, it.text, None)):
            if source is None and who is it.ann:
                it.front.fail("execute_webhook", "dropped")
            name = f"{who.name} {number}"
            thread = await it.start_thread(who, name, "t1", source)
            copy = await it.find_thread(other, name)
            assert source is not root or copy == root_copy["id"]
            await find(other, copy, "t1")
            reply = await say(other, copy, "t2")
            await shows(who, thread, "t", "t1 t2")
            await call(who, "PATCH", f"/channels/{thread}", {"archived": True})
            await edit(other, reply, "t3")
            await shows(who, thread, "t", "t1 t3")
            assert await it.find_thread(other, name) == copy
        await say(who, it.text, f"see <#{thread}>")
        await find(other, it.text, f"see <#{copy}>")
        await call(who, "PATCH", f"/channels/{thread}", {"locked": True})
        late = await say(other, copy, "locked out")
        await (is_refused(other, late) if other is it.mod else fails(other, late, "rejected"))
        await call(who, "DELETE", f"/channels/{thread}")
        await shows(other, copy, "t", "t3")
        await has_title(other, copy, "[Deleted]")
        # The two servers can give a thread and a message the same ID.
        active = await got(other, f"{it.at}/threads/active")
        assert private["id"] not in [each["id"] for each in active["threads"]]
    assert "secret" not in str(it.front.bodies)
    await eventually(
        lambda: got(it.ann, f"{it.at}/threads/active"), lambda it: str(it).count("'secret'") == 2
    )


async def test_the_sanctions_of_both_sides_hold(it):
    await it.claim()
    await it.pick()
    await it.pick(it.forum)
    rule = {"name": "Words", "event_type": 1, "trigger_type": 1, "enabled": True}
    rule |= {"trigger_metadata": {"keyword_filter": ["spam"]}, "actions": [{"type": 1}]}
    await call(it.ann, "POST", f"{it.at}/auto-moderation/rules", rule)
    await is_refused(it.dan, await say(it.dan, it.text, "in spam"))
    for title, text in (("spam", "fine"), ("fine", "spam")):
        post = await it.start_thread(it.dan, title, text)
        await is_refused(it.dan, {"channel_id": post, "id": post})
    assert (await got(it.ann, f"{it.at}/threads/active"))["threads"] == []
    fine = await say(it.dan, it.text, "in1")
    await find(it.ann, it.text, "in1")
    await edit(it.dan, fine, "in spam")
    await is_refused(it.dan, fine)
    await call(it.ann, "PUT", f"{it.at}/bans/{it.dan.id}", {})
    await is_refused(it.dan, await say(it.dan, it.text, "in-banned"))
    await time_out(it, it.ann, it.bob, 1)
    await is_refused(it.eve, await say(it.eve, it.text, "in-timeout"))
    await time_out(it, it.ann, it.bob, 0)
    for target, kind in ((it.bob.id, 1), (it.guild, 0)):
        overwrite = f"/channels/{it.text}/permissions/{target}"
        await call(it.ann, "PUT", overwrite, {"type": kind, "deny": str(P.SEND_MESSAGES)})
        await is_refused(it.eve, await say(it.eve, it.text, "in-muted"))
        await call(it.ann, "DELETE", overwrite)
    await say(it.eve, it.text, "in2")
    assert (await find(it.ann, it.text, "in2"))["author"]["id"] == str(it.bob.id)
    hook = await call(it.mod, "POST", f"/channels/{it.text}/webhooks", {"name": it.ann.name})
    for text in ("in spam", "in3"):
        await call(it.mod, "POST", f"/webhooks/{hook['id']}/{hook['token']}", {"content": text})
    await shows(it.ann, it.text, "in", "in2 in3")

    it.front.fail("execute_webhook", DiscordApiError(400, 200000, "Blocked"))
    await fails(it.bob, await say(it.bob, it.text, "out-blocked"), "rejected")
    it.front.fail("execute_webhook", DiscordApiError(403, 60003, "Two factor is required"))
    await fails(it.bob, await say(it.bob, it.text, "out-stuck"), "rejected")
    it.front.fail("execute_webhook", "limited", DiscordApiError(400, 0, "Invalid name"))
    sent = await say(it.bob, it.text, "out1")
    assert (await find(it.mod, it.text, "out1"))["author"]["username"].startswith("Member (")
    await time_out(it, it.mod, it.eve, 1)
    await edit(it.bob, sent, "out-timeout")
    await fails(it.bob, sent, "rejected")
    await call(it.eve, "DELETE", f"/users/@me/guilds/{it.guild}")
    await fails(it.bob, await say(it.bob, it.text, "out-evading"), "rejected")
    it.old.join(it.guild, it.eve.name)
    await time_out(it, it.mod, it.eve, 0)
    await say(it.bob, it.text, "I am back")
    await find(it.mod, it.text, "I am back")
    await call(it.eve, "DELETE", f"/users/@me/guilds/{it.guild}")
    await say(it.bob, it.text, "I have left Discord")
    await find(it.mod, it.text, "I have left Discord")
    claim = f"{it.at}/imported-authors/{it.eve.id}"
    for channel in (it.text, it.forum):
        await it.pick(channel, "off")
    assert (await it.bob.post(claim, {"step": "release"})).status == 403
    await it.pick()
    await call(it.bob, "POST", claim, {"step": "erase"})
    await say(it.bob, it.text, "I have erased my past")
    await find(it.mod, it.text, "I have erased my past")
    await call(it.mod, "PUT", f"{it.at}/bans/{it.eve.id}", {})
    await fails(it.bob, await say(it.bob, it.text, "out-banned"), "rejected")
    await shows(it.mod, it.text, "out", "")


async def test_moderation_reaches_private_threads_titles_and_people_who_leave(it):
    closed = await it.start_thread(it.dan, "Closed", "first", it.text)
    await call(it.mod, "PATCH", f"/channels/{closed}", {"locked": True})
    await it.claim()
    await it.pick()
    await it.pick(it.forum)
    await say(it.mod, closed, "last word")
    await find(it.ann, closed, "last word")
    private = await call(it.mod, "POST", f"/channels/{it.text}/threads", {"name": "Private"})
    await say(it.mod, private["id"], f"p-hi <@{it.dan.id}>")
    copy = await it.find_thread(it.ann, "Private")
    assert (await it.bob.get(f"/channels/{copy}")).status == 403
    renamed = await it.start_thread(it.dan, "Harmless", "first")
    renamed_copy = await it.find_thread(it.ann, "Harmless")
    await call(it.ann, "PUT", f"{it.at}/bans/{it.dan.id}", {})
    await is_refused(it.dan, await say(it.dan, private["id"], "p-banned"))
    await call(it.dan, "PATCH", f"/channels/{renamed}", {"name": "Abuse"})
    await has_title(it.ann, renamed_copy, "[Deleted]")
    refused = await it.start_thread(it.dan, "Abuse", "r-banned")
    await say(it.mod, refused, "r-reply")
    await eventually(
        lambda: got(it.ann, f"{it.at}/messages/search?content=reply"), lambda it: it["messages"]
    )
    assert "Abuse" not in str(await got(it.ann, f"{it.at}/threads/active"))

    for who, other in ((it.ann, it.mod), (it.mod, it.ann)):
        post = await it.start_thread(who, "Spam", "offer")
        copy = await it.find_thread(other, "Spam")
        await find(other, copy, "offer")
        await call(who, "DELETE", f"/channels/{post}")
        await eventually(partial(other.get, f"/channels/{copy}"), lambda it: it.status == 404)

    post = await it.start_thread(it.ann, "Stuck", "text")
    await find(it.mod, await it.find_thread(it.mod, "Stuck"), "text")
    it.front.fail("delete_channel", *[DiscordApiError(403, 60003, "Two factor is required")] * 99)
    await call(it.ann, "DELETE", f"/channels/{post}")
    await it.reach(it.forum, undeleted=1, queued=0)
    it.front.recover()

    await time_out(it, it.mod, it.eve, 1)
    await call(it.eve, "DELETE", f"/users/@me/guilds/{it.guild}")
    await say(it.mod, it.text, "seen")
    await find(it.ann, it.text, "seen")
    await fails(it.bob, await say(it.bob, it.text, "evading"), "rejected")


async def test_waiting_messages_share_a_post_that_follows_each_of_them(it):
    await it.pick()
    doomed = await say(it.bob, it.text, "doomed")
    await find(it.mod, it.text, "doomed")
    it.front.down = True
    sent = [await say((it.ann, it.bob)[n % 2], it.text, f"line{n}.") for n in range(22)]
    await edit(it.ann, doomed, None)
    await eventually(it.reach, lambda channel: channel["queued"] >= 23)
    it.front.fail("execute_webhook", "dropped")
    it.front.down = False
    post = await find(it.mod, it.text, "line5.")
    assert "doomed" not in str(await history(it.mod, it.text))
    names = [f"**{who.name} ({who.name})**" for who in (it.ann, it.bob)]
    assert f"{names[0]}\n> line4.\n{names[1]}\n> line5.\n" in post["content"]
    await find(it.mod, it.text, "line21.")
    assert str(await history(it.mod, it.text)).count("line5.") == 1

    await edit(it.ann, sent[4], None)
    await edit(it.bob, sent[5], "changed")
    await find(it.mod, it.text, "> changed")
    await call(it.bob, "PUT", f"/users/@me/bridge-consents/{it.guild}", {"enabled": False})
    await edit(it.bob, sent[7], "private")
    await fails(it.bob, sent[7], "removed")
    await eventually(
        lambda: got(it.mod, path_of(post)),
        lambda it: "line6." in it["content"] and not re.search("line[457]|private", it["content"]),
    )
    await edit(it.mod, post, None)
    await fails(it.ann, sent[6], "removed")


async def test_finish_waits_for_a_backlog_that_it_may_not_deliver(it):
    await it.pick()
    denial = {"type": 1, "deny": str(P.VIEW_CHANNEL)}
    await call(it.mod, "PUT", f"/channels/{it.text}/permissions/{it.eve.id}", denial)
    await it.reach(state="live", one_sided=[it.eve.name])
    await find(it.ann, it.text, "needs attention")
    it.front.serves_files = False
    await say(it.dan, it.text, "photo", b"bytes")
    await find(it.ann, it.text, "File on Discord")
    it.front.serves_files = True
    await call(it.mod, "PATCH", f"/channels/{it.text}", {"nsfw": True})
    await it.reach(state="paused")
    await say(it.dan, it.text, "for adults")
    await it.finish("finish_failed", notice="Moved")
    assert [(gap["reason"], gap["count"]) for gap in (await it.status())["gaps"]] == [
        ("bridge_waiting", 1)
    ]
    assert "for adults" not in str(await history(it.ann, it.text))
    assert "Moved" not in str(await history(it.mod, it.text))
    await call(it.ann, "PATCH", f"/channels/{it.text}", {"nsfw": True})
    await it.pick()
    await it.finish(notice="Moved")
    await find(it.ann, it.text, "for adults")
    assert len((await find(it.ann, it.text, "photo"))["attachments"]) == 1
    assert (await it.status())["gaps"] == []


async def test_nothing_leaks_from_a_member_who_opted_out_or_may_not_write(it):
    await it.pick()
    consent = f"/users/@me/bridge-consents/{it.guild}"
    it.front.down = True
    await say(it.ann, it.text, "out1")
    await call(it.bob, "PUT", consent, {"enabled": False})
    assert await got(it.bob, consent) == {"enabled": False}
    private = await say(it.bob, it.text, "out-private")
    assert (await it.reach(reason="unreachable"))["queued"]
    await call(it.bob, "PUT", consent, {"enabled": True})
    await edit(it.bob, private, "out-edited")
    await say(it.bob, it.text, "out-unaware", bridge_consent=False)
    await say(it.bob, it.text, "out2")
    it.front.down = False
    await shows(it.mod, it.text, "out", "out1 out2")
    lockdown = {"type": 0, "deny": str(P.SEND_MESSAGES)}
    await call(it.mod, "PUT", f"/channels/{it.text}/permissions/{it.guild}", lockdown)
    await fails(it.bob, await say(it.bob, it.text, "out3"), "rejected")


@pytest.mark.parametrize("side", ["here", "there"])
async def test_a_changed_audience_pauses_and_leaks_nothing(it, side):
    owner, other = (it.ann, it.mod) if side == "here" else (it.mod, it.ann)
    await it.pick()
    doomed = await say(owner, it.text, "x-doomed")
    await find(other, it.text, "x-doomed")
    hidden = [
        {"id": str(it.guild), "type": 0, "deny": str(P.VIEW_CHANNEL)},
        {"id": str((it.bob if side == "here" else it.bot).id), "type": 1, "allow": "1024"},
    ]
    it.front.down = True
    it.front.disconnect()
    await say(it.dan, it.text, "in-early")
    await say(it.bob, it.text, "out-early")

    async def is_pause_announced():
        texts = str(await history(it.mod, it.text))
        return texts.count("Hearth is paused") > texts.count("has resumed")

    for change, drops in (({"nsfw": True}, False), ({"permission_overwrites": hidden}, True)):
        await call(owner, "PATCH", f"/channels/{it.text}", change)
        await say(it.ann, it.text, f"out-{side}")
        it.front.down = False
        await it.reach(state="paused", reason=f"visibility_{side}", has_backlog=True)
        await poll_until(is_pause_announced)  # An earlier Resume would make the notice needless.
        assert "bridged" in await got(it.ann, f"/channels/{it.text}")
        await it.pick(state="starting", reason="audience_differs", drop_backlog=drops)
        await say(it.ann, it.text, "out-secret")
        await say(it.mod, it.text, f"in-{drops}")
        assert f"in-{drops}" not in str(await history(it.ann, it.text))
        await call(
            owner, "PATCH", f"/channels/{it.text}", {"nsfw": False, "permission_overwrites": []}
        )
        await it.reach(state="live")
        await find(it.ann, it.text, "in-False")
        await find(it.mod, it.text, "out-early")
    notices = str(await history(it.mod, it.text))
    assert (notices.count("Hearth is paused"), notices.count("has resumed")) == (2, 2)
    await say(owner, it.text, "x-open")
    await shows(other, it.text, "x-", "x-doomed x-open")
    assert "out-here" not in notices
    await it.reach(queued=0)
    assert ("out-secret" in str(await history(it.mod, it.text))) == (side == "there")
    alerts = await got(it.ann, "/users/@me/mentions")
    assert str(alerts).count(f"bridge is paused in <#{it.text}>") == 2
    assert "is paused in" not in str(await history(it.mod, it.text))
    await it.pick(state="off")
    await say(owner, it.text, "x-off")
    await edit(it.mod, await find(it.mod, it.text, "old-dan"), None)
    await edit(owner, doomed, None)
    await shows(other, it.text, "x-", "x-open")
    await it.run.step("finish", "done")
    await shows(it.ann, it.text, "old", "old-dan old-eve")
    await shows(it.ann, it.text, "in-", "in-early in-False")
    await shows(other, it.text, "x-", "x-open")
    [gap] = (await it.status())["gaps"]
    assert (gap["reason"], gap["count"]) == ("bridge_dropped", 1 if side == "here" else 2)
    assert await got(it.mod, f"{it.at}/webhooks") == []
    assert str(await history(it.mod, it.text)).count("is now bridged") == 1


async def test_the_owner_sees_what_is_missing_and_can_finish_without_discord(it):
    overwrite = f"/channels/{it.text}/permissions/{it.bot.id}"
    await call(it.mod, "PUT", overwrite, {"type": 1, "deny": str(P.MANAGE_WEBHOOKS)})
    shown = await it.pick(state="starting", reason="missing_permissions")
    assert shown["missing_permissions"] == ["MANAGE_WEBHOOKS"]
    unimported = await say(it.dan, it.text, "history")
    it.front.fail("create_webhook", "dropped")
    await call(it.mod, "DELETE", overwrite)
    await it.reach(state="live")
    assert "bridge" not in await got(it.ann, path_of(unimported))

    regret = await say(it.bob, it.text, "regret")
    await find(it.mod, it.text, "regret")
    it.front.fail("delete_webhook_message", *[DiscordApiError(403, 50013, "Denied")] * 100)
    await edit(it.bob, regret, None)
    await it.reach(undeleted=1, queued=0)
    it.front.recover()
    await call(it.mod, "PUT", overwrite, {"type": 1, "allow": str(P.MANAGE_THREADS)})
    await it.reach(undeleted=0)
    await shows(it.mod, it.text, "regret", "")

    outlived = await say(it.bob, it.text, "outlived")
    await find(it.mod, it.text, "outlived")
    [webhook] = await got(it.mod, f"{it.at}/webhooks")
    await call(it.mod, "DELETE", f"/webhooks/{webhook['id']}")
    await say(it.bob, it.text, "delayed")
    await it.reach(state="paused", reason="webhook_deleted")
    await say(it.dan, it.text, "meanwhile")
    await it.pick()
    await find(it.ann, it.text, "meanwhile")
    await find(it.mod, it.text, "delayed")
    await edit(it.bob, outlived, None)
    await shows(it.mod, it.text, "outlived", "")

    identifies = it.front.identifies
    it.front.disconnect()
    await edit(it.dan, await find(it.dan, it.text, "old-dan"), "old-edited")
    await shows(it.ann, it.text, "old", "old-edited old-eve")
    assert it.front.identifies == identifies
    with closing(sqlite3.connect(it.new.data / "metadata.db")) as sql, sql:
        sql.execute(
            "UPDATE bridge_streams SET last_id = last_id + (1 << 42) WHERE id = ?", [it.text]
        )
    await say(it.dan, it.text, "below the cursor")
    await find(it.ann, it.text, "below the cursor")

    it.front.down = True
    waiting = await say(it.bob, it.text, "waiting")
    await it.finish("finish_failed")
    await it.finish(force=True)
    await fails(it.bob, waiting, "paused")


async def test_copies_follow_erasure_and_do_not_leak_into_the_archive(it):
    await call(it.ann, "PUT", f"/channels/{it.forum}/archive", {"published": True, "apps": True})
    await it.claim()
    await it.pick(it.forum)
    post = await it.start_thread(it.ann, "Help", "m-ann")
    copy = await it.find_thread(it.mod, "Help")
    await say(it.bob, post, "m-bob")
    await find(it.mod, copy, "m-bob")
    for who, text in ((it.dan, "m-dan"), (it.eve, "m-eve"), (it.mod, "m-mod")):
        await say(who, copy, text)
    await shows(it.ann, post, "m-", "m-ann m-bob m-dan m-eve m-mod")
    page = (await download(f"{it.new.url}/archive/{it.forum}/{post}")).decode()
    assert [text in page for text in ("m-bob", "m-dan", "m-eve")] == [True, False, False]

    await call(it.ann, "POST", f"{it.at}/export", {"password": PASSWORD})
    with zipfile.ZipFile(io.BytesIO(await exported(it.ann, it.new, it.guild))) as export:
        contents = b"".join(map(export.read, export.namelist()))
    assert (contents.count(b"m-dan"), b"bridge" in contents) == (1, False)

    await edit(it.ann, await find(it.ann, post, "m-mod"), None)
    await edit(it.mod, await find(it.mod, copy, "m-ann"), None)
    await fails(it.ann, {"channel_id": post, "id": post}, "removed")
    await call(it.ann, "POST", f"{it.at}/imported-authors/{it.dan.id}", {"step": "erase"})
    await is_refused(it.dan, await say(it.dan, copy, "m-again"))
    it.new.admin_call("delete_user", {"user": it.bob.name, "purge": True})
    await shows(it.ann, post, "m-", "m-ann")
    await shows(it.mod, copy, "m-", "m-dan m-eve m-mod m-again")
