"""Recovery after a wrong clock in the future, with the steps of the operator's guide."""

import re
from pathlib import Path
from typing import Any

import msgspec
import pytest

from hearth.config import Config, LimitsConfig, ServerConfig
from hearth.core.ids import created_ms
from hearth.core.operations import OPERATIONS, OPERATOR, Principal
from hearth.runtime import future_ids
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.server.bootstrap import open_runtime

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
    return (await dispatch(runtime, operation, who, params, form)).value


async def test_the_documented_recovery_from_future_ids_works(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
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
        assert created_ms(int(last.id)) >= created_ms(int(first.id)), "the order is kept"
        reported = (await run(runtime, "check_storage", OPERATOR, None)).faults
        assert reported[0].startswith("New messages have the time 2028-")
        assert reported[1:] == [
            f"Channel {channel} has messages from the future: {first.id} to {last.id}."
        ]
        future_ids.log_if_ahead(runtime)
        assert "IDs are ahead of the clock by 315" in caplog.text
        for id in re.findall(r"\d{15,}", reported[1])[1:]:
            wish = {"channel": str(channel), "message": id}
            await run(runtime, "delete_message_as_operator", OPERATOR, wish)
        (reported,) = (await run(runtime, "check_storage", OPERATOR, None)).faults
        assert reported.endswith("Restart the server to end this.")

    for _ in range(2):
        async with open_runtime(config, clock=clock) as runtime:
            created = await run(
                runtime, "create_message", who, {"content": "z"}, channel_id=channel
            )
            assert abs(created_ms(int(created.id)) - runtime.wall_ms()) < 60_000
            assert (await run(runtime, "check_storage", OPERATOR, None)).faults == []
            (state,) = await runtime.metadata.read_states(who.user_id)
            assert state.last_message_id <= int(created.id), "what comes now is unread"
