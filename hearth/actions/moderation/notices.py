"""A user's notices about moderators' actions: reading, acknowledging and expiry."""

from msgspec.structs import replace

from hearth.core.ids import first_id
from hearth.core.moderation.events import CasesUpdate
from hearth.core.moderation.notices import NoticeObject, NoticesAck, notice_object, summarize
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope

RETENTION_MS = 90 * 24 * 3_600_000

_PAGE_SIZE = 200


async def load_notices(
    runtime: Runtime, user_id: int, limit: int = _PAGE_SIZE
) -> list[NoticeObject]:
    """Return a user's latest notices, newest first, except those from deleted guilds."""
    notices = summarize(await runtime.metadata.list_notices(user_id, limit))
    guild_ids = {notice.guild_id for notice in notices if notice.guild_id}
    names = await runtime.metadata.get_guild_names([*guild_ids])
    return [
        notice_object(notice, names)
        for notice in notices
        if notice.guild_id is None or notice.guild_id in names
    ]


@operation("POST", "/users/@me/cases/notices/ack", rate=Rate(20, per=10), extension=True)
async def ack_my_notices(scope: HumanScope, body: NoticesAck) -> None:
    """Mark the caller's moderation notices as read, up to `last_id`."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    notices = await runtime.metadata.list_notices(caller_id, _PAGE_SIZE)
    unseen = [notice for notice in notices if not notice.seen and notice.id <= body.last_id]
    if unseen:
        seen = [replace(notice, seen=True) for notice in unseen]
        await runtime.write(seen, events=[CasesUpdate(caller_id)])


async def delete_expired_notices(runtime: Runtime) -> None:
    """Delete the notices that are past their retention period."""
    before_id = first_id(runtime.expiry_clock.now_ms() - RETENTION_MS)
    while expired := await runtime.metadata.list_expired_notices(before_id, _PAGE_SIZE):
        await runtime.write([], expired)
