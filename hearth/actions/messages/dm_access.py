"""Shows a DM in its recipients' DM lists."""

from msgspec import Struct

from hearth.core.messages.dms.models import DmChannelObject
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope


class OpenDmRequest(Struct):
    """The users whose DM lists should show a channel. With `new`, they already do."""

    user_ids: list[int]
    new: bool = False
    greeting_only: bool | None = None
    """The recipients' new value of this field, if it changes."""


async def open_dm_for_all(scope: ChannelScope) -> None:
    """Show a DM in the lists of all its recipients, as each message does."""
    recipients = scope.snapshot.recipients.values()
    if user_ids := [each.user_id for each in recipients if each.greeting_only or not each.open]:
        await open_dm_for(scope.runtime, scope.channel.id, user_ids, greeting_only=False)


# On a crash: docs/develop/side-effects.md lists the exception.
async def open_dm_for(
    runtime: Runtime,
    channel_id: int,
    user_ids: list[int],
    *,
    new: bool = False,
    greeting_only: bool | None = None,
) -> DmChannelObject:
    """Show a DM in the lists of `user_ids`; return it as the first of them sees it."""
    params: dict[str, int | str] = {"channel_id": channel_id}
    handler = OPERATIONS["open_private_channel"].handler
    request = OpenDmRequest(user_ids, new, greeting_only)
    return await dispatch(runtime, handler, SYSTEM, params, request)
