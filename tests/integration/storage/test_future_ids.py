"""Recovery after a wrong clock in the future."""

from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import msgspec
import pytest

from hearth.config import Config, LimitsConfig, ServerConfig
from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.models import Guild
from hearth.core.ids import created_ms, first_id
from hearth.core.messages.log import EntryKind
from hearth.core.operations import OPERATIONS, OPERATOR, Principal
from hearth.core.users.models import ReadState, User
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.runtime import Runtime
from hearth.server.bootstrap import open_runtime
from hearth.server.cluster.partition_host import takeover_id
from tests.support.contract.cassandra_log import entry, grants, put_all, resolve
from tests.support.services import cassandra, postgres

YEAR_S = 365 * 86_400.0


class Clock:
    """A clock whose date the test sets."""

    ahead = YEAR_S
    seconds = 0.0

    def now(self) -> float:
        self.seconds += 1
        return self.seconds

    def wall(self) -> float:
        return 1_800_000_000.0 + self.seconds + self.ahead


async def run(runtime: Runtime, name: str, who: Principal, body: Any, **params: int) -> Any:
    operation = OPERATIONS[name]
    form = None if operation.body is None else msgspec.convert(body, operation.body, strict=False)
    return (await dispatch_operation(runtime, operation, who, params, form)).value


async def test_a_server_that_began_a_year_ahead_gets_right_times(tmp_path: Path) -> None:
    clock = Clock()
    config = Config(server=ServerConfig(data=tmp_path / "data"), limits=LimitsConfig(scale=1000.0))
    async with open_runtime(config, clock=clock) as runtime:
        user = {"username": "ann", "password": "x" * 8}
        ann = await run(runtime, "create_user", OPERATOR, user)
        who = Principal(kind="user", user_id=int(ann.id))
        guild = await run(runtime, "create_guild", OPERATOR, {"name": "Den", "owner": "ann"})
        channel = next(int(channel.id) for channel in guild.channels if channel.type == 0)
        first = await run(runtime, "create_message", who, {"content": "x"}, channel_id=channel)
        await run(runtime, "ack_message", who, {}, channel_id=channel, message_id=int(first.id))
        assert (await run(runtime, "check_storage", OPERATOR, None)).faults == []

    clock.ahead = 0.0
    async with open_runtime(config, clock=clock) as runtime:
        last = await run(runtime, "create_message", who, {"content": "y"}, channel_id=channel)
        assert int(last.id) > int(first.id), "the order is kept"
        await run(runtime, "confirm_clock", OPERATOR, None)

    for _ in range(2):
        async with open_runtime(config, clock=clock) as runtime:
            new = await run(runtime, "create_message", who, {"content": "z"}, channel_id=channel)
            for id in (first.id, new.id):
                assert abs(created_ms(int(id)) - runtime.wall_ms()) < 3_600_000
            assert (await run(runtime, "check_storage", OPERATOR, None)).faults == []
            (state,) = await runtime.metadata.read_states(who.user_id)
            assert state.last_message_id <= int(new.id), "what comes now is unread"


@pytest.mark.parametrize("ahead_s", [10 * YEAR_S, -1_800_000_000.0], ids=["2037", "1970"])
async def test_a_boot_with_an_impossible_time_misdates_nothing(
    tmp_path: Path, ahead_s: float
) -> None:
    clock = Clock()
    config = Config(server=ServerConfig(data=tmp_path / "data"))
    for number, shift_s in enumerate((0.0, ahead_s, 0.0)):
        clock.ahead = shift_s
        async with open_runtime(config, clock=clock) as runtime:
            form = {"username": f"user{number}", "password": "x" * 8}
            user = await run(runtime, "create_user", OPERATOR, form)
            for time_ms in (created_ms(int(user.id)), runtime.wall_ms()):
                assert abs(time_ms / 1000 - 1_800_000_000) < 3600


async def test_a_leader_recovers_only_the_partitions_that_it_takes_over() -> None:
    wall_ms = 1_800_000_000_000
    skewed, future = first_id(wall_ms + 5_000), first_id(wall_ms + int(1000 * YEAR_S))
    # A DM and a guild's channel lose their future-dated message. Another DM keeps it.
    dm, guild, kept, channel = 1, 2, 3, 3 + PARTITIONS
    aggregates = {dm: dm, kept: kept, channel: guild}
    states = [ReadState(user_id=7, channel_id=id, last_message_id=future) for id in aggregates]
    cassandra.reset_keyspace()
    async with AsyncExitStack() as stack:
        store = await postgres.open_store(postgres.server().create())
        stack.push_async_callback(store.close)
        rows = [
            User(id=7, username="ann"),
            Guild(id=guild, name="Den", owner_id=7),
            Channel(id=channel, guild_id=guild, type=0, name="general"),
            *(Channel(id=id, guild_id=None, type=1, name="") for id in (dm, kept)),
        ]
        await store.commit(rows, [])
        await store.mark_read(states, [])
        old = await cassandra.open_log(dm, guild, kept)
        stack.push_async_callback(old.close)
        old.subscribe(resolve)
        for kind, id, channels in (
            (EntryKind.CREATE, skewed, [channel]),
            (EntryKind.CREATE, future, [dm, kept, channel]),
            (EntryKind.DELETE, future, [dm, channel]),
        ):
            await put_all(
                old, (entry(kind, id, "", c, aggregate_id=aggregates[c]) for c in channels)
            )
        await old.close()

        async def take_over(*partitions: int) -> tuple[int, list[int]]:
            log = await cassandra.open_log(*partitions)
            stack.push_async_callback(log.close)
            bound = await takeover_id(store, log, grants(*partitions), wall_ms)
            return bound, [state.last_message_id for state in await store.read_states(7)]

        assert await take_over(4) == (channel, [future] * 3)
        await store.commit([User(id=future, username="bob")], [])
        assert await take_over(4) == (0, [future] * 3)
        assert await take_over(kept) == (future, [future] * 3)
        assert await take_over(dm, guild) == (skewed, [skewed, future, skewed])
        await store.mark_read(states, [])
        assert await take_over(dm, guild) == (skewed, [future] * 3), "the recovery runs once"
