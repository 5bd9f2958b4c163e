"""Repairs the sessions of users whose changes a leader stored, but may not have published."""

from hearth.core.operations import operation
from hearth.core.outbox import AffectedUsers
from hearth.core.users.events import EventsLost
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import SystemScope

POSITION_TTL_MS = 600_000
"""Longer than a worker keeps its sessions without a broker."""


# On a crash: an outbox entry repeats the step.
@operation(runs_on="any_leader")
async def resync_users(scope: SystemScope, body: AffectedUsers) -> None:
    """Make users' sessions identify again. Replaying their events could undo newer ones."""
    for user_id in body.user_ids:
        scope.runtime.notify_user(EventsLost(user_id))


async def prune_stream_positions(runtime: Runtime) -> None:
    """Delete the positions that no worker can still be behind."""
    await runtime.metadata.delete_stream_positions(runtime.expiry_clock.now_ms() - POSITION_TTL_MS)
