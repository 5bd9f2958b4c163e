"""Counts the messages of users who just joined, as a sign of a raid."""

from contextlib import suppress

from hearth.core.errors import ApiError
from hearth.core.moderation.raid_detection import JoinMeter
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope


# On a crash: only state in memory is lost.
def count_newcomer_message(scope: ChannelScope, meter: JoinMeter) -> None:
    """Count the caller's message. Raid detection needs the guild lock, so it runs in a task."""
    runtime = scope.runtime
    if meter.record_message(scope.caller.user_id, runtime.wall_ms()):
        runtime.tasks.start(_check_for_raid(runtime, scope.aggregate.id), name="judge-newcomers")


# On a crash: only state in memory is lost.
async def _check_for_raid(runtime: Runtime, guild_id: int) -> None:
    with suppress(ApiError):  # The guild is gone, or the disk is full.
        await dispatch(
            runtime, OPERATIONS["judge_newcomers"].handler, SYSTEM, {"guild_id": guild_id}
        )
