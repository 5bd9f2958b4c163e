"""The bridge with unusual content, refusals from Discord, and lost access."""

import sqlite3
from contextlib import closing, suppress

import pytest

from hearth.core.permissions import P
from tests.support.fakes.discord_api import DiscordApiError
from tests.support.harness import AdminError, Server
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
from tests.support.integration.discord_import import got, history

BLOCKED = DiscordApiError(400, 200000, "Blocked")


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    folder = tmp_path_factory.mktemp("bridge")
    with running_discord(folder) as (old, front):
        new = Server(folder / "hearth", **front.settings()).start()
        yield old, front, new
        assert new.stop() == 0


@pytest.fixture
async def it(servers, request):
    async with followed(*servers, getattr(request, "param", None)) as bridge:
        yield bridge
        with suppress(AdminError):
            await bridge.run.step("pause", None)


async def overwrite(it, who, target, allow=0, deny=0):
    body = {"type": int(target != it.guild), "allow": str(allow), "deny": str(deny)}
    await call(who, "PUT", f"/channels/{it.text}/permissions/{target}", body)


async def open_webhook(who, channel):
    hook = await call(who, "POST", f"/channels/{channel}/webhooks", {"name": "Builds"})
    return f"/webhooks/{hook['id']}/{hook['token']}"


async def undo_last(it):
    [action, *_] = (await got(it.ann, f"{it.at}/actions"))["actions"]
    await call(it.ann, "POST", f"{it.at}/actions/undo", {"action_ids": [action["id"]]})


async def test_embeds_links_and_unknown_content_cross_as_far_as_they_can(it):
    await it.pick()
    await it.pick(it.forum)
    embed = {"description": "log", "author": {"name": "Build 41"}}
    for who, other in ((it.ann, it.mod), (it.mod, it.ann)):
        hook = await open_webhook(who, it.text)
        sent = await call(
            who, "POST", f"{hook}?wait=true", {"content": who.name, "embeds": [embed]}
        )
        assert (await find(other, it.text, who.name))["embeds"][0]["author"]["name"] == "Build 41"
        await call(who, "PATCH", f"{hook}/messages/{sent['id']}", {"content": f"{who.name}!"})
        copy = await find(other, it.text, f"{who.name}!")
        await call(who, "PATCH", path_of(sent), {"flags": 4})
        await eventually(lambda c=copy, o=other: got(o, path_of(c)), lambda it: it["flags"] & 4)
    await overwrite(it, it.mod, it.guild, deny=P.EMBED_LINKS)
    await say(it.bob, it.text, "see https://site.test")
    assert (await find(it.mod, it.text, "site.test"))["flags"] & 4

    base = f"https://discord.com/channels/{it.guild}"
    await say(
        it.dan, it.text, f"links {base}/{it.text}/{sent['id']} {base}/1/2 {base}/{'9' * 19}/1"
    )
    links = (await find(it.ann, it.text, "links"))["content"].split()
    assert links[1].endswith(f"/{it.text}/{copy['id']}")
    assert links[2] == f"{base}/1/2"
    it.front.alter = lambda each: each | {"content": ""} if each.get("content") == "game" else each
    await say(it.dan, it.text, "game")
    await find(it.ann, it.text, "-# Full message on Discord")

    await say(it.dan, await it.find_thread(it.dan, "Hearth bridge"), "thanks")
    await find(it.ann, await it.find_thread(it.ann, "Hearth bridge"), "thanks")
    tags = {"available_tags": [{"name": "Any"}], "flags": 1 << 4}
    await call(it.mod, "PATCH", f"/channels/{it.forum}", tags)
    await it.start_thread(it.bob, "Untagged", "text")
    await it.find_thread(it.mod, "Untagged")


async def test_a_refusal_or_a_rate_limit_costs_no_other_message(it):
    await it.pick()
    edited, undone, last = [await say(it.bob, it.text, text) for text in ("a1", "a2", "a3")]
    await shows(it.mod, it.text, "a", "a1 a2 a3")
    it.front.fail("update_webhook_message", BLOCKED)
    await edit(it.bob, edited, "a-blocked")
    await fails(it.bob, edited, "rejected")
    await edit(it.ann, undone, None)
    await shows(it.mod, it.text, "a", "a3")
    await undo_last(it)
    await fails(it.bob, undone, "removed")
    await say(it.ann, it.text, "why", message_reference={"message_id": undone["id"]})
    await find(it.mod, it.text, "Reply to a message on Hearth")

    it.front.retry_after_s = 3
    it.front.fail("execute_webhook", "limited", BLOCKED, BLOCKED)
    limited = it.front.requests["rate_limited"]
    blocked = await say(it.bob, it.text, "b0")
    await eventually(it.status, lambda _: it.front.requests["rate_limited"] > limited)
    await edit(it.bob, last, None)
    for number in range(1, 22):
        await say(it.bob, it.text, f"b{number}.", b"file" if number == 15 else b"")
    it.front.retry_after_s = 0.3
    await fails(it.bob, blocked, "rejected")
    await find(it.mod, it.text, "b21.")
    remote = await history(it.mod, it.text)
    assert [str(remote).count(f"b{number}.") for number in range(1, 22)] == [1] * 21
    assert [each["content"] for each in remote if each["attachments"]] == ["b15."]


async def test_a_title_crosses_only_if_it_was_written_for_discord(it):
    await it.claim()
    await it.pick()
    thread = await it.start_thread(it.bob, "First", "text", it.text)
    copy = await it.find_thread(it.mod, "First")
    await find(it.mod, copy, "text")
    root = await say(it.dan, it.text, "root")
    root_copy = await find(it.ann, it.text, "root")
    it.front.down = True
    await it.start_thread(it.bob, "Ours", "from here", root_copy)
    await it.start_thread(it.dan, "Theirs", "from there", root)
    await it.start_thread(it.bob, "Waiting", "waited", it.text)
    await call(it.ann, "PATCH", f"/channels/{it.text}", {"nsfw": True})
    await call(it.bob, "PATCH", f"/channels/{thread}", {"name": "secret"})
    it.front.down = False
    await it.reach(state="paused")
    await has_title(it.mod, copy, "Thread from Hearth")
    await call(it.ann, "PATCH", f"/channels/{it.text}", {"nsfw": False})
    await it.pick()
    await find(it.mod, await it.find_thread(it.mod, "Waiting"), "waited")
    await find(it.mod, root["id"], "from here")
    await find(it.ann, root_copy["id"], "from there")

    await overwrite(it, it.mod, it.eve.id, deny=P.CREATE_PUBLIC_THREADS)
    denied = await it.start_thread(it.bob, "secret", "denied", it.text)
    await fails(it.bob, await find(it.bob, denied, "denied"), "no_thread")
    await say(it.ann, thread, "reply")
    await call(it.ann, "PUT", f"{it.at}/bans/{it.bob.id}", {"delete_message_seconds": 3600})
    await has_title(it.mod, copy, "[Deleted]")
    assert "secret" not in str(it.front.bodies)


async def test_lost_access_heals_and_holds_up_the_finish(it):
    await it.pick()
    await it.pick(it.forum)
    doomed = await say(it.bob, it.text, "doomed")
    await find(it.mod, it.text, "doomed")
    await overwrite(it, it.mod, it.bot.id, deny=P.VIEW_CHANNEL)
    await say(it.bob, it.text, "out")
    await it.reach(state="live", reason="missing_permissions")
    await find(it.ann, it.text, "needs attention")
    await say(it.dan, it.text, "meanwhile")
    await edit(it.bob, doomed, None)
    # Unlike Discord, its stand-in refuses a webhook while its bot can't see the channel.
    await overwrite(it, it.mod, it.bot.id)
    await shows(it.mod, it.text, "doomed", "")
    await find(it.ann, it.text, "meanwhile")
    await shows(it.mod, it.text, "out", "out")

    await it.start_thread(it.dan, "Stays", "text")
    post = await it.find_thread(it.ann, "Stays")
    await call(it.mod, "DELETE", f"/channels/{it.forum}")
    await it.reach(it.forum, state="paused", reason="channel_deleted")
    await overwrite(it, it.mod, it.bot.id, deny=P.READ_MESSAGE_HISTORY)
    await it.finish("finish_failed")
    assert [gap["reason"] for gap in (await it.status())["gaps"]] == ["bridge_unreadable"]
    await it.pick(state="off")
    await it.finish(notice="Moved")
    await has_title(it.ann, post, "Stays")


async def test_a_person_who_loses_access_on_discord_is_reported_or_removed(it):
    await it.claim()
    await it.pick()
    private = await call(it.mod, "POST", f"/channels/{it.text}/threads", {"name": "Private"})
    await call(it.mod, "PUT", f"/channels/{private['id']}/thread-members/{it.eve.id}")
    await say(it.eve, private["id"], "hello")
    copy = await it.find_thread(it.ann, "Private")
    await find(it.ann, copy, "hello")
    await find(it.bob, copy, "hello")
    await call(it.mod, "PUT", f"/channels/{private['id']}/thread-members/{it.dan.id}")
    await say(it.dan, private["id"], "bye")
    await find(it.ann, copy, "bye")
    await call(it.dan, "DELETE", f"/users/@me/guilds/{it.guild}")
    await call(it.mod, "DELETE", f"/channels/{private['id']}/thread-members/{it.eve.id}")
    await say(it.mod, private["id"], "about eve")
    await find(it.ann, copy, "about eve")
    assert (await it.bob.get(f"/channels/{copy}/messages")).status == 403
    with closing(sqlite3.connect(it.new.data / "metadata.db")) as sql:
        kept = sql.execute("SELECT author_id FROM former_access WHERE channel_id = ?", [copy])
        assert {id for (id,) in kept} == {it.mod.id, it.dan.id}
    await overwrite(it, it.ann, it.bob.id, deny=P.VIEW_CHANNEL | P.SEND_MESSAGES)
    await is_refused(it.eve, await say(it.eve, it.text, "from jail"))
    await overwrite(it, it.ann, it.bob.id)
    await it.reach(one_sided=[])
    await call(it.mod, "PATCH", f"/channels/{private['id']}", {"locked": True})
    await eventually(
        lambda: got(it.ann, f"/channels/{copy}"), lambda it: it["thread_metadata"]["locked"]
    )
    await call(it.mod, "PUT", f"{it.at}/bans/{it.eve.id}", {})
    await it.reach(state="live", one_sided=[it.bob.name])


async def announce_only(it):
    it.role = (await call(it.mod, "POST", f"{it.at}/roles", {"name": "Writers"}))["id"]
    await overwrite(it, it.mod, it.guild, deny=P.SEND_MESSAGES)
    for who in (it.dan, it.eve):
        it.old.join(it.guild, who.name)
        await overwrite(it, it.mod, who.id, allow=P.SEND_MESSAGES)


@pytest.mark.parametrize("it", [announce_only], indirect=True)
async def test_only_a_denial_of_sending_in_hearth_rejects_a_message(it):
    await it.pick()
    await call(it.mod, "PUT", f"{it.at}/members/{it.dan.id}/roles/{it.role}")
    allowed = {"type": 0, "allow": str(P.SEND_MESSAGES)}
    await call(it.mod, "PUT", f"/channels/{it.text}/permissions/{it.role}", allowed)
    await say(it.dan, it.text, "announcement")
    await find(it.ann, it.text, "announcement")
    await overwrite(it, it.ann, it.guild, deny=P.VIEW_CHANNEL)
    await it.reach(state="paused")
    await overwrite(it, it.mod, it.guild)
    await say(it.eve, it.text, "while hidden")
    await overwrite(it, it.mod, it.bot.id, allow=P.VIEW_CHANNEL)
    await overwrite(it, it.mod, it.guild, deny=P.VIEW_CHANNEL)
    await it.pick()
    await find(it.ann, it.text, "while hidden")


async def leave_marks(it):
    it.old.join(it.guild, it.dan.name)
    it.marked = [await say(it.mod, it.text, f"marked{n}") for n in range(3)]
    await call(it.dan, "PUT", f"{path_of(it.marked[0])}/reactions/💩/@me")
    it.poll = await say(it.mod, it.text, "poll", poll=POLL)
    it.outsider = it.old.create_user(f"outsider{it.number}")
    it.old.join(it.guild, it.outsider.name)
    await overwrite(it, it.mod, it.outsider.id, deny=P.VIEW_CHANNEL)
    await it.outsider.close()


@pytest.mark.parametrize("it", [leave_marks], indirect=True)
async def test_finish_brings_what_was_missed_but_nothing_that_was_removed(it):
    await it.claim()
    await it.pick()
    cleared, liked, pinned = it.marked
    await call(it.ann, "DELETE", f"{path_of(cleared)}/reactions")
    await call(it.ann, "PUT", f"{it.at}/bans/{it.dan.id}", {})
    for who in (it.dan, it.mod):
        await call(who, "PUT", f"{path_of(liked)}/reactions/👍/@me")
    await call(it.mod, "PUT", f"/channels/{it.text}/messages/pins/{pinned['id']}")
    vote = f"/channels/{it.text}/polls/{it.poll['id']}/answers/@me"
    await call(it.mod, "PUT", vote, {"answer_ids": ["1"]})
    await is_refused(it.dan, await say(it.dan, it.text, "banned"))
    deleted = await it.start_thread(it.mod, "Deleted here", "text", it.text)
    await call(it.ann, "DELETE", f"/channels/{await it.find_thread(it.ann, 'Deleted here')}")
    await is_refused(it.mod, await say(it.mod, deleted, "too late"))
    assert (await it.reach())["one_sided"] == []

    # While the import is paused, a timeout begins, and the cursor skips a message.
    await it.run.step("pause", "paused")
    assert (await it.status())["state"] == "stopped"
    await time_out(it, it.mod, it.eve, 1)
    skipped = await say(it.mod, it.text, "skipped")
    with closing(sqlite3.connect(it.new.data / "metadata.db")) as sql, sql:
        sql.execute("UPDATE bridge_streams SET last_id = ? WHERE id = ?", [skipped["id"], it.text])
    await it.run.step("resume", "following")

    async def read_timeouts():
        with closing(sqlite3.connect(it.new.data / "metadata.db")) as sql:
            query = "SELECT timeout_until_ms FROM bridge_members WHERE id = ?"
            return sql.execute(query, [it.eve.id]).fetchall()

    await eventually(read_timeouts, lambda rows: rows and rows[0][0])
    await it.finish()
    shown = {each["content"]: each for each in await history(it.ann, it.text)}
    assert ("skipped" in shown, "banned" in shown) == (True, False)
    counts = [[r["count"] for r in shown[f"marked{n}"].get("reactions", ())] for n in range(2)]
    assert (counts, shown["marked2"]["pinned"]) == ([[], [1]], True)
    assert shown["poll"]["poll"]["results"]["answer_counts"][0]["count"] == 1
    [gap] = (await it.status())["gaps"]
    assert (gap["reason"], gap["count"]) == ("bridge_rejected", 1)
