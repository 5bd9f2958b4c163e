"""The bridge through kills, outages, a restore and retention."""

import asyncio
import shutil
import sqlite3
from contextlib import closing

import pytest

from tests.support.cluster.nodes import cluster, leader_of, wait_balanced
from tests.support.earlier_versions import RELEASES, check_out
from tests.support.fakes.discord_api import DiscordApiError
from tests.support.harness import Server
from tests.support.integration.backups import made
from tests.support.integration.bridge import (
    call,
    edit,
    eventually,
    fails,
    find,
    followed,
    running_discord,
    say,
    shows,
)
from tests.support.integration.discord_import import got
from tests.support.variants import variants


@pytest.fixture(scope="module")
def remote(tmp_path_factory):
    with running_discord(tmp_path_factory.mktemp("bridge")) as pair:
        yield pair


@pytest.fixture
async def nodes(request, remote, tmp_path):
    servers = [Server(tmp_path / "hearth")]
    if getattr(request, "param", "") == "cluster":
        servers = await cluster(tmp_path, request.getfixturevalue("s3"), count=3)
    if getattr(request, "param", "") == "earlier":
        servers[0].prefix = check_out(RELEASES[69])
    for server in servers:
        server.env |= remote[1].settings()
    await asyncio.gather(*(asyncio.to_thread(server.start) for server in servers))
    if len(servers) > 1:
        await wait_balanced(servers)
    yield servers
    for server in servers:
        if server.process:
            server.kill()
        assert "job failed name=bridge" not in server.log.read_text()


@pytest.fixture
async def it(remote, nodes):
    async with followed(*remote, nodes[0]) as bridge:
        await bridge.pick()
        yield bridge


@pytest.mark.timeout(300)
@pytest.mark.parametrize("nodes", variants("single", "cluster"), indirect=True)
async def test_a_kill_of_either_side_loses_nothing_and_doubles_nothing(it, nodes):
    await it.pick(it.forum)
    theirs = [await say(it.dan, it.text, f"in{n}") for n in range(3)]
    ours = [await say(it.bob, it.text, f"out{n}") for n in range(3)]
    await shows(it.ann, it.text, "in", "in0 in1 in2")
    await shows(it.mod, it.text, "out", "out0 out1 out2")

    # Hearth dies after Discord has taken a post, but before it knows that.
    victim = await leader_of(nodes, it.guild) if len(nodes) > 1 else it.new
    it.front.fail("execute_webhook", "dropped")
    unanswered = await say(it.bob, it.text, "out3")
    copy = await find(it.mod, it.text, "out3")
    it.front.down = True
    await say(it.bob, it.text, "out3")
    victim.kill()
    await edit(it.dan, theirs[0], "in-edited")
    await edit(it.dan, theirs[1], None)
    await edit(it.dan, await find(it.dan, it.text, "old-dan"), None)
    backlog = [f"in{n}" for n in range(3, 110)]
    for text in backlog:
        await say(it.dan, it.text, text)
    post = await it.start_thread(it.dan, "Brief", "gone by now")
    await call(it.mod, "PATCH", f"/channels/{post}", {"archived": True})
    it.front.down = False
    if survivors := [node for node in nodes if node is not victim]:
        it.ann.server = it.bob.server = await leader_of(survivors, it.guild)
        await eventually(lambda: it.ann.get(f"{it.at}/bridge"), lambda reply: reply.status == 200)
    else:  # It dies again while it catches up, with copies that its cursor doesn't cover yet.
        victim.start()
        await find(it.ann, it.text, "in5")
        victim.kill()
        with closing(sqlite3.connect(victim.data / "metadata.db")) as sql, sql:
            rewound = [int(theirs[0]["id"]), it.text]
            sql.execute("UPDATE bridge_streams SET last_id = ? WHERE id = ?", rewound)
            sql.execute("UPDATE import_cursors SET last_id = ? WHERE channel_id = ?", rewound)
        victim.start()
    inbound = " ".join(["in-edited", "in2", *backlog])
    await shows(it.ann, it.text, "in", inbound)
    await shows(it.ann, it.text, "old", "old-eve")
    await find(it.ann, await it.find_thread(it.ann, "Brief"), "gone by now")
    await it.reach(queued=0)
    await shows(it.mod, it.text, "out", "out0 out1 out2 out3 out3")

    it.old.kill()
    await edit(it.bob, unanswered, "out-edited")
    await edit(it.bob, ours[0], None)
    later = [await say(it.bob, it.text, f"out{n}") for n in range(4, 8)]
    await edit(it.bob, later[1], None)
    it.front.fail("execute_webhook", "error", "late_error")
    await asyncio.to_thread(it.old.start)
    await say(it.dan, it.text, "in-last")
    await find(it.mod, it.text, "out7")
    assert (await find(it.mod, it.text, "out-edited"))["id"] == copy["id"]

    # A new post doesn't wait for the end of a purge.
    purged = [(await say(it.bob, it.text, f"spam{n}"))["id"] for n in range(2)]
    await find(it.mod, it.text, "spam1")
    await it.reach(queued=0)
    it.front.down = True
    await call(it.ann, "POST", f"/channels/{it.text}/messages/bulk-delete", {"messages": purged})
    await say(it.bob, it.text, "urgent")
    await eventually(it.reach, lambda channel: channel["queued"] >= 3)
    it.front.fail("delete_webhook_message", DiscordApiError(403, 50013, "No"), *["error"] * 999)
    it.front.down = False
    await find(it.mod, it.text, "urgent")
    it.front.recover()

    # A request that has failed takes effect after its retry.
    it.front.fail("execute_webhook", "error")
    await say(it.bob, it.text, "twice")
    [hook] = await got(it.bot, f"/channels/{it.text}/webhooks")
    late = {
        "content": "twice",
        "username": (await find(it.mod, it.text, "twice"))["author"]["username"],
    }
    await call(it.mod, "POST", f"/webhooks/{hook['id']}/{hook['token']}", late)
    await say(it.dan, it.text, "seen")
    await find(it.ann, it.text, "seen")
    await it.finish()
    for who in (it.ann, it.mod):
        await shows(who, it.text, "spam", "")
        await shows(who, it.text, "out", "out1 out2 out-edited out3 out4 out6 out7")
        await shows(who, it.text, "in", f"{inbound} in-last")
        await shows(who, it.text, "twice", "twice")


async def test_a_restore_repeats_nothing_and_retention_leaves_discord_alone(it, tmp_path):
    await say(it.bob, it.text, "out1")
    await find(it.mod, it.text, "out1")
    await it.pick(it.forum)
    await it.pick(it.forum, "off")
    it.front.down = True
    queued = await say(it.bob, it.text, "out2")
    it.new.admin_call("create_backup", {"directory": str(tmp_path / "backup")})
    it.front.down = False
    await find(it.mod, it.text, "out2")
    await say(it.dan, it.text, "in1")
    await find(it.ann, it.text, "in1")
    await it.start_thread(it.bob, "Lost", "question", it.text)
    question = await find(it.dan, await it.find_thread(it.dan, "Lost"), "question")
    await say(it.dan, question["channel_id"], "answer")
    it.new.stop()

    it.new.data = tmp_path / "restored"
    await asyncio.to_thread(made, it.new.data, "restore", tmp_path / "backup")
    # With too few sessions left, the bridge does without the gateway.
    it.front.sessions_left, identifies = 5, it.front.identifies
    it.new.start()
    await it.reach(state="paused", reason="restored")
    await it.reach(it.forum, state="off", reason="restored")
    await fails(it.bob, queued, "paused")
    await it.pick()
    await say(it.bob, it.text, "out-unasked")
    await call(it.bob, "PUT", f"/users/@me/bridge-consents/{it.guild}", {"enabled": True})
    await say(it.bob, it.text, "out3")
    await shows(it.mod, it.text, "out", "out1 out2 out3")
    await shows(it.ann, it.text, "in", "in1")
    await shows(it.ann, await it.find_thread(it.ann, "Lost"), "", "question answer")
    assert (it.front.identifies, (await it.status())["connected"]) == (identifies, False)
    it.front.sessions_left = 1000

    def expire_everything():
        it.new.stop()
        with closing(sqlite3.connect(it.new.data / "metadata.db")) as sql, sql:
            sql.execute("UPDATE retention_rules SET wait_ms = 0, limits = replace(limits, 77, -1)")
            sql.execute("UPDATE imports SET fetched_at_ms = 1")
        it.new.start()

    # Retention waits for the end of the import, and with it the bridge.
    it.new.admin_call("set_server_retention", {"message_days": 77, "file_days": None})
    await asyncio.to_thread(expire_everything)
    await it.finish()
    await find(it.ann, it.text, "out3")
    await asyncio.to_thread(expire_everything)
    await shows(it.ann, it.text, "", "")
    await shows(it.mod, it.text, "out", "out1 out2 out3")
    await shows(it.mod, it.text, "in", "in1")


@pytest.mark.parametrize("nodes", ["earlier"], indirect=True)
async def test_a_bridge_outlasts_an_upgrade_and_outdated_data_deletes_nothing(it, tmp_path):
    await it.pick(it.forum)
    thread = await it.start_thread(it.bob, "Old title", "text", it.text)
    await find(it.mod, await it.find_thread(it.mod, "Old title"), "text")
    kept = await say(it.bob, it.text, "out-kept")
    await find(it.mod, it.text, "out-kept")
    await it.reach(queued=0)
    await asyncio.to_thread(it.new.stop)
    shutil.copytree(it.new.data, tmp_path / "snapshot")
    it.new.prefix = ()
    await asyncio.to_thread(it.new.start)
    await say(it.dan, it.text, "upgraded")
    await find(it.ann, it.text, "upgraded")

    async def restart(reserve_bytes):
        await asyncio.to_thread(it.new.stop)
        it.new.env["HEARTH_STORAGE_RESERVE_BYTES"] = str(reserve_bytes)
        await asyncio.to_thread(it.new.start)

    # The import's first round finds too little space, which must not stop the bridge.
    await restart(1 << 45)
    await eventually(it.status, lambda status: status["problem"])
    await restart(0)
    await say(it.bob, it.text, "out-lost")
    await find(it.mod, it.text, "out-lost")
    it.new.data = tmp_path / "snapshot"
    await restart(0)
    await it.reach(state="paused", reason="unknown_posts")
    await it.reach(it.forum, state="paused", reason="unknown_posts")
    await it.pick(state="off", reason="unknown_posts")
    await edit(it.bob, kept, None)
    await call(it.ann, "DELETE", f"/channels/{thread}")
    await eventually(it.reach, lambda channel: channel["queued"])
    await say(it.dan, it.text, "meanwhile")
    await shows(it.mod, it.text, "out", "out-kept out-lost")
    await it.pick()
    await shows(it.ann, it.text, "out", "out-lost")
    await shows(it.mod, it.text, "out", "out-lost")
    await find(it.ann, it.text, "meanwhile")
    await eventually(
        lambda: got(it.mod, f"{it.at}/threads/active"), lambda it: "Old title" not in str(it)
    )
