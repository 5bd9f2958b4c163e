"""A leader that has preloaded a guild ends up with what SQL has, whatever changed meanwhile."""

import asyncio
import os
import random
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from hearth.config import Config
from hearth.config.sections import ServerConfig
from hearth.core.commits import Commit
from hearth.core.guilds import partial
from hearth.core.guilds.members import Member
from hearth.core.guilds.partial import summarize
from hearth.net.workers.follower import LeaderClient
from hearth.runtime.bus import MemoryBus
from hearth.server.workers import standby
from hearth.store.metadata.queries import guilds
from hearth.store.sql.migrate import Migration, load_migrations
from hearth.util.tasks import BackgroundTasks
from tests.support.harness import is_running, wait_until
from tests.support.integration.followers import in_process_machine, next_event
from tests.support.integration.gateway import ANN, BOB, GUILD_ID
from tests.support.sizes import seeds

APPLIED = Migration("0002", "")
NEWCOMER = 77


class Reload:
    """The steps of a reload. Tests change the guild between them, or `during_read`."""

    def __init__(self, machine):
        self.machine = machine
        self.env = machine.gateway_env
        self.reads = 0
        self.during_read = None

    async def preload(self, pending=""):
        self.client = LeaderClient(self.machine.path, 0, 2, MemoryBus(), BackgroundTasks())
        self.machine.stack.push_async_callback(self.client.close)
        self.preloader = standby.Preloader(self.client, [Migration("0001", pending), APPLIED])

        async def open_metadata():
            return SimpleNamespace(load_members=self._read, close=lambda: asyncio.sleep(0))

        await self.preloader.run(open_metadata, lambda: {APPLIED.name})

    async def _read(self, *arguments):
        self.reads += 1
        found = await self.env.directory.load_members(*arguments)
        if self.during_read:
            await self.during_read()
            await self.client.flush()  # The response follows the commits.
        return found

    async def take_over(self, *, is_clean=True):
        """Return whether the new leader has the guild's roster."""
        await self.machine.owner.close(has_published_all=is_clean)
        preload = await self.preloader.finish()
        await self.machine.replace_leader(preload=preload)
        return GUILD_ID in preload.rosters

    async def assert_equals_sql(self):
        loaded = (await self.machine.runtime.load_aggregate(GUILD_ID)).snapshot
        stored = await self.env.directory.guild(GUILD_ID)
        assert dict(loaded.members) == dict(stored.members)
        assert loaded.summary == summarize(stored.members.values())
        assert {i: loaded.users.get(i) for i in stored.members} == stored.users
        assert (loaded.guild, loaded.roles) == (stored.guild, stored.roles)

    async def kick(self):
        await self.env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)

    async def set_nick(self):
        body = {"nick": f"Nick {self.machine.runtime.make_id()}"}
        await self.env.call("update_my_guild_member", ANN, body, guild_id=GUILD_ID)

    async def rename_user(self):
        await self.env.call("update_my_user", ANN, {"global_name": f"Ann {self.reads}"})

    async def rename_guild(self):
        await self.env.call("update_guild", ANN, {"name": "Lair"}, guild_id=GUILD_ID)

    async def join(self):
        runtime = self.machine.runtime
        aggregate = await runtime.load_aggregate(GUILD_ID)
        await runtime.load_users([NEWCOMER])
        async with aggregate.call_state.lock:
            await runtime.commit(
                aggregate, save=[Member(guild_id=GUILD_ID, user_id=NEWCOMER, joined_at_ms=1)]
            )

    async def post(self):
        await self.machine.say("hello")


@pytest.fixture
async def reload(gateway_env, tmp_path, monkeypatch):
    monkeypatch.setattr(partial, "MAX_REPLICATED_MEMBERS", 1)
    monkeypatch.setattr(standby, "MIN_MEMBERS", 2)
    await gateway_env.create_user(NEWCOMER)
    async with in_process_machine(gateway_env, tmp_path) as machine:
        machine.serves_partial = True
        await machine.replace_leader()
        await machine.runtime.load_aggregate(GUILD_ID)
        yield Reload(machine)


async def test_the_first_post_after_a_reload_reads_no_members(reload, monkeypatch):
    worker = await reload.machine.follower()
    bob = await worker.connect(BOB)
    await reload.preload()
    assert await reload.take_over()
    monkeypatch.delattr(guilds, "load_guild_members")
    await worker.confirmed()
    await reload.post()
    assert (await next_event(bob, "MESSAGE_CREATE"))["content"] == "hello"


CHANGES = {
    "kick": False,
    "join": False,
    "set_nick": False,
    "rename_user": True,
    "rename_guild": True,
    "post": True,
}
"""Whether the roster survives each change."""


@pytest.mark.parametrize(("change", "survives"), CHANGES.items())
async def test_a_change_after_the_preload_is_kept(reload, change, survives):
    await reload.preload()
    await getattr(reload, change)()
    assert await reload.take_over() == survives
    await reload.assert_equals_sql()


async def test_a_guild_that_changes_during_its_read_is_read_again(reload):
    async def kick_once():
        reload.during_read = None
        await reload.kick()

    reload.during_read = kick_once
    await reload.preload()
    assert (reload.reads, await reload.take_over()) == (2, True)
    await reload.assert_equals_sql()


async def test_equal_digests_do_not_excuse_a_change(reload, monkeypatch):
    """Somebody with many accounts can choose nicknames that restore a digest."""
    summary = reload.machine.runtime.aggregates[GUILD_ID].snapshot.summary
    monkeypatch.setattr("hearth.core.commits.next_summary", lambda *_: summary)
    await reload.preload()
    await reload.set_nick()
    assert not await reload.take_over()


async def test_a_guild_that_keeps_changing_does_not_hold_up_the_reload(reload):
    reload.during_read = reload.set_nick
    await reload.preload()
    assert (reload.reads, await reload.take_over()) == (standby.MAX_PASSES, False)


@pytest.mark.parametrize("seed", seeds(3, 100))
async def test_random_changes_at_every_step(reload, seed):
    rng = random.Random(seed)
    unused = rng.sample([*CHANGES], len(CHANGES))

    async def change():
        while unused and rng.random() < 0.6:
            await getattr(reload, unused.pop())()

    reload.during_read = change
    await reload.preload()
    await change()
    await reload.take_over()
    await change()
    await reload.assert_equals_sql()


async def test_nothing_is_kept_of_a_leader_that_crashes(reload):
    await reload.preload()
    ann = reload.machine.runtime.user(ANN)
    await reload.env.directory.commit([replace(ann, global_name="Unpublished")], [])
    assert not await reload.take_over(is_clean=False)
    await reload.assert_equals_sql()


async def test_nothing_is_kept_after_a_commit_that_cannot_be_read(reload):
    await reload.preload()
    reload.client.bus.publish(Commit(0, 0, 0, unknown_types=["Future"]))
    assert not await reload.take_over()


async def test_the_old_leader_keeps_a_preloaded_guild_in_memory(reload):
    assert not reload.machine.owner.is_in_use(GUILD_ID)
    await reload.preload()
    assert reload.machine.owner.is_in_use(GUILD_ID)


@pytest.mark.parametrize("row", ["member", "user"])
async def test_the_new_leaders_own_write_invalidates_a_roster(reload, row):
    snapshot = reload.machine.runtime.aggregates[GUILD_ID].snapshot
    bob = snapshot.members[BOB] if row == "member" else snapshot.users[BOB]
    await reload.preload()
    await reload.take_over()
    await reload.machine.runtime.write([], [bob])
    await reload.assert_equals_sql()


async def test_deleting_a_guild_spares_the_other_rosters(reload):
    guild = reload.machine.runtime.aggregates[GUILD_ID].snapshot.guild
    await reload.preload()
    await reload.take_over()
    preload = reload.machine.runtime._preload
    preload.invalidate([], [replace(guild, id=GUILD_ID + 1)])
    assert GUILD_ID in preload.rosters
    preload.invalidate([], [guild])
    assert not preload.rosters


def read_oom_score():
    return Path("/proc/self/oom_score_adj").read_text()


@pytest.fixture
async def waiting(reload, monkeypatch):
    """Run a standby, for which other processes play the old leader and a worker."""
    command, stop, reported = (sys.executable, "-S", "-c", "input()"), asyncio.Event(), []
    old, peer = (subprocess.Popen(command, stdin=subprocess.PIPE) for _ in range(2))  # noqa: ASYNC220
    path = reload.machine.path
    worker = SimpleNamespace(number=0, predecessors=[old.pid], peers=[peer.pid, os.getpid()])
    worker.signal_standby = lambda: reported.append(True)
    monkeypatch.setattr(standby, "MIN_MEMBERS", 100)
    config, oom_score = Config(server=ServerConfig(data=path.parent)), read_oom_score()
    task = asyncio.create_task(standby.stand_by(config, worker, path, stop))
    await wait_until(lambda: reported)
    yield SimpleNamespace(
        old=old, peer=peer, worker=worker, stop=stop, task=task, oom_score=oom_score
    )
    task.cancel()
    for process in old, peer:
        process.kill()
        process.communicate()


async def test_a_stopped_standby_does_not_keep_the_old_leader_waiting(reload, waiting):
    waiting.stop.set()
    await waiting.task
    await wait_until(lambda: not reload.machine.runtime.bus.connections)


async def test_the_new_leader_does_not_wait_for_a_worker_that_has_died(reload, waiting):
    waiting.peer.kill()
    await wait_until(lambda: not is_running(waiting.peer.pid))  # It is not reaped yet.
    await reload.machine.owner.close()
    waiting.old.communicate(b"\n")
    await waiting.task
    assert waiting.worker.peers == [os.getpid()]


async def test_the_kernel_kills_a_standby_first_if_memory_runs_out(waiting):
    assert read_oom_score() == "1000\n"
    waiting.stop.set()
    await waiting.task
    assert read_oom_score() == waiting.oom_score


@pytest.mark.parametrize(
    ("pending", "is_preloaded"),
    [
        ("CREATE TABLE pets (user_id INTEGER REFERENCES users (id));", True),
        ("CREATE INDEX members_nick ON members (nick);", True),
        ("-- For members.\nALTER TABLE thread_members ADD COLUMN muted INTEGER;", True),
        ("UPDATE members SET holds = 8;", False),
        ("CREATE TABLE pets (id INTEGER);\nalter table Users add column pet INTEGER;", False),
        ("CREATE TRIGGER t AFTER INSERT ON pets BEGIN DELETE FROM members; END;", False),
    ],
)
async def test_an_upgrade_preloads_unless_it_migrates_members_or_users(
    reload, pending, is_preloaded
):
    await reload.preload(pending)
    assert await reload.take_over() == is_preloaded


def test_real_migrations_are_told_apart():
    migrations = {each.name: each.may_change(["members"]) for each in load_migrations()}
    assert (migrations["0051_sanctions"], migrations["0073_spare_rows"]) == (True, False)


async def test_a_small_server_preloads_nothing(reload):
    reload.machine.serves_partial = False
    await reload.machine.replace_leader()
    await reload.machine.runtime.load_aggregate(GUILD_ID)
    await reload.preload()
    assert (reload.reads, await reload.take_over()) == (0, False)
