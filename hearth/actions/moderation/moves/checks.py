"""Decides whether messages may move, and what their moderator must know first."""

import math
from collections.abc import Sequence

from hearth.actions.community.archive.scope import ArchiveScope
from hearth.actions.messages.render import decode_messages
from hearth.actions.moderation.moves.audience import adds_readers, widens_audience
from hearth.actions.moderation.retention.exemptions import is_importing
from hearth.core.community.archive.rules import public_channel
from hearth.core.errors import MAX_PINS, MESSAGE_NOT_MOVABLE, MOVE_NOT_CONFIRMED, ApiError
from hearth.core.guilds.channels import Channel
from hearth.core.imports.bridge.audience import bridged_root
from hearth.core.imports.bridge.models import INBOUND
from hearth.core.messages.models import Message
from hearth.core.messages.moves import (
    MAX_MOVED_MARKS,
    MoveForm,
    MoveObstacle,
    MoveWarning,
    find_obstacle,
    get_root,
    lifts_age_restriction,
    relocate,
)
from hearth.core.messages.pins import MAX_CHANNEL_PINS
from hearth.core.operations import SYSTEM
from hearth.core.permissions import P
from hearth.core.threads.access import can_read_channel, can_read_history
from hearth.core.threads.models import PINNED
from hearth.runtime.moderation.retention import load_channel_rules
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import MessageScope

SOURCE_PERMISSIONS = P.MANAGE_MESSAGES | P.READ_MESSAGE_HISTORY
TARGET_PERMISSIONS = SOURCE_PERMISSIONS | P.SEND_MESSAGES


def refusal(obstacle: MoveObstacle, message: Message | None = None) -> ApiError:
    """Return the error for a move that no confirmation allows."""
    details: dict[str, str] = {"reason": obstacle}
    if message is not None:
        details |= {"message_id": str(message.id), "author_id": str(message.author_id)}
    return ApiError(MESSAGE_NOT_MOVABLE, details)


async def require_movable(
    source: MessageScope, target: MessageScope, messages: Sequence[Message], *, is_new: bool
) -> None:
    """Reject messages that would break in the target, or in its new thread if `is_new`."""
    runtime, snapshot = source.runtime, source.snapshot
    is_bridged = bridged_root(snapshot, source.channel) is not None
    is_synced = await is_importing(runtime, source.guild.id)
    for message in messages:
        if obstacle := find_obstacle(message, snapshot.role_menus):
            raise refusal(obstacle, message)
        # Edits and deletions on Discord reach a copy only in its own channel.
        if is_bridged and message.bridge == INBOUND:
            raise refusal("synced", message)
        if is_synced and await runtime.metadata.list_imported_pages(
            message.channel_id, message.id, message.id
        ):
            raise refusal("synced", message)
    require_author_access(target, messages)

    ids = [message.id for message in messages]
    marks = await runtime.log.load_marks(source.channel.id, ids, 0, cold=True)
    for message in messages:
        tallies = marks[message.id].tallies if message.id in marks else ()
        if sum(tally.count for tally in tallies) > MAX_MOVED_MARKS:
            raise refusal("too_many_reactions", message)
    if pin_count := sum(each.pinned_at_ms is not None for each in marks.values()):
        target.require(P.PIN_MESSAGES)
        existing = [] if is_new else await runtime.log.pins(target.channel.id)
        if len(existing) + pin_count > MAX_CHANNEL_PINS:
            raise ApiError(MAX_PINS)


def require_author_access(target: MessageScope, messages: Sequence[Message]) -> None:
    """Reject a target that one of the authors can't read."""
    for message in {each.author_id: each for each in messages}.values():
        if not _keeps_access(target, message.author_id):
            raise refusal("author_access", message)


def _keeps_access(target: MessageScope, author_id: int) -> bool:
    """Return False for a person who could no longer edit or delete their message."""
    snapshot, channel = target.snapshot, target.channel
    member = snapshot.members.get(author_id)
    if member is None or target.runtime.user(author_id).bot:
        return True
    can_read = can_read_channel(snapshot, author_id, channel.id)
    return can_read and can_read_history(snapshot, member, channel)


async def require_accepted(
    scope: MessageScope,
    body: MoveForm,
    warnings: Sequence[MoveWarning],
    messages: Sequence[Message],
    target: Channel,
) -> None:
    """Reject a move whose moderator hasn't seen all its warnings."""
    if {*warnings} <= {*(body.accepted_warnings or ())}:
        return
    details: dict[str, object] = {"warnings": warnings}
    if "archive" in warnings:
        details["published_count"] = await _count_published(scope, messages, target)
    raise ApiError(MOVE_NOT_CONFIRMED, details)


async def _count_published(
    scope: MessageScope, messages: Sequence[Message], target: Channel
) -> int:
    """Return how many of the messages the archive would show in a published target."""
    runtime, params = scope.runtime, {"channel_id": get_root(scope.snapshot, target).id}
    archive = ArchiveScope(runtime, scope.aggregate, SYSTEM, {**scope.params, **params})
    archive.authorize()
    is_widening = await widens_audience(scope.snapshot, source=scope.channel, target=target)
    moved = [relocate(message, target.id, is_widening=is_widening) for message in messages]
    public = await archive.filter_public(moved, with_forwards=True)
    if target.is_thread:  # A post is hidden along with its first message.
        key = archive.first_message_key(target.id, [target.id])
        stored = await archive.filter_public(decode_messages(await runtime.log.fetch([key])))
        if all(message.id != target.id for message in [*stored, *public]):
            return 0
    return len(public)


async def list_warnings(scope: MessageScope, target: Channel) -> list[MoveWarning]:
    """Return what a move exposes the messages to. Reject one that would keep them longer."""
    snapshot, source, warnings = scope.snapshot, scope.channel, list[MoveWarning]()
    if await adds_readers(snapshot, source=source, target=target):
        warnings.append("readers")
    if lifts_age_restriction(snapshot, source=source, target=target):
        warnings.append("age_restriction")
    is_published = scope.runtime.settings.public_archive and public_channel(snapshot, target)
    if is_published and not public_channel(snapshot, source):
        warnings.append("archive")

    runtime = scope.runtime
    before, after = await _load_lifetimes(runtime, source), await _load_lifetimes(runtime, target)
    if any(new > old for old, new in zip(before, after, strict=True)):
        raise refusal("longer_retention")
    loses_pin = bool(source.flags & PINNED) and before[:2] != before[2:]
    if after != before or loses_pin:
        warnings.append("retention")
    return warnings


async def _load_lifetimes(runtime: Runtime, channel: Channel) -> list[float]:
    """Return the days that a channel keeps messages and files, and the same for pinned ones."""
    limits = [rule.enforced for rule in await load_channel_rules(runtime, channel)]
    lifetimes: list[float] = []
    for applying in (limits, [each for each in limits if not each.keep_pins]):
        message_days = min((each.message_days or math.inf for each in applying), default=math.inf)
        file_days = min((each.file_days or math.inf for each in applying), default=math.inf)
        lifetimes += [message_days, min(message_days, file_days)]
    return lifetimes
