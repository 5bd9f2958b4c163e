"""Notices that tell a user what moderators did to them or their messages.

A notice names no moderator and no reporter, and copies no message, title or channel name.
"""

from collections.abc import Mapping, Sequence
from typing import Literal

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.ids import created_ms
from hearth.core.messages.models import USER_MESSAGE_TYPES, Message
from hearth.core.operations import Principal
from hearth.core.serialization import Snowflake, timestamp

SHOW_REASON_HEADER = "X-Hearth-Show-Reason"
SHOW_REASON_PARAM = "show_reason"
"""Set if the caller wrote the reason for the affected user. Otherwise it is for moderators."""

MESSAGE_KINDS = ("messages_deleted", "messages_restored", "messages_moved")
"""The kinds that count messages. One cleanup can write many of them."""

MERGE_WINDOW_MS = 3_600_000
"""Notices about messages are listed as one if they are this close in time."""


class ModerationNotice(Struct, frozen=True, gc=False, kw_only=True):
    """One action against the user `user_id`. Only a direct message has no guild.

    `kind` is timeout, timeout_ended, kick, sso_removal, prune, ban, unban, membership_restored,
    admitted, nickname, thread_deleted, or one of `MESSAGE_KINDS`. `actor` is moderator, bot,
    automod or operator. `sent_at_ms` identifies a single message or a thread, and `until_ms` is
    the end of a timeout.
    """

    id: int
    user_id: int
    guild_id: int | None
    kind: str
    actor: str
    reason: str | None = None
    channel_id: int | None = None
    count: int = 0
    sent_at_ms: int | None = None
    until_ms: int | None = None
    seen: bool = False


class NoticeObject(Struct, gc=False, kw_only=True):
    """A notice as its user sees it. Without a `channel_id`, messages were in several channels."""

    id: str
    guild_id: str | None
    guild_name: str
    created_at: str
    kind: str
    actor: str
    reason: str | None
    channel_id: str | None
    count: int
    sent_at: str | None
    until: str | None
    seen: bool


class NoticesAck(Struct, kw_only=True):
    """Body of ack_my_notices: the newest notice that the user has read."""

    last_id: Snowflake


def actor_of(caller: Principal) -> Literal["moderator", "bot", "operator"]:
    """Return what kind of person or program a notice names as its cause."""
    if caller.kind == "bot":
        return "bot"
    return "moderator" if caller.user_id else "operator"


def author_to_notify(message: Message) -> int | None:
    """Return who wrote a message. An AutoMod alert, for one, only bears a member's name."""
    if message.by_webhook or message.type not in USER_MESSAGE_TYPES:
        return None
    return message.author_id


def summarize(notices: Sequence[ModerationNotice]) -> list[ModerationNotice]:
    """Return a user's notices, newest first, with each cleanup of messages as one."""
    summary: list[ModerationNotice] = []
    positions: dict[object, int] = {}
    for notice in sorted(notices, key=lambda notice: notice.id, reverse=True):
        key = (notice.guild_id, notice.kind, notice.actor, notice.reason, notice.seen)
        position = positions.get(key)
        if position is not None and _can_merge(summary[position], notice):
            summary[position] = _merge(summary[position], notice)
        else:
            positions[key] = len(summary)
            summary.append(notice)
    return summary


def _can_merge(newer: ModerationNotice, older: ModerationNotice) -> bool:
    gap_ms = created_ms(newer.id) - created_ms(older.id)
    if newer.kind == "messages_moved" and newer.channel_id != older.channel_id:
        return False  # Each leads to its destination.
    return newer.kind in MESSAGE_KINDS and gap_ms <= MERGE_WINDOW_MS


def _merge(newer: ModerationNotice, older: ModerationNotice) -> ModerationNotice:
    channel_id = newer.channel_id if newer.channel_id == older.channel_id else None
    return replace(newer, count=newer.count + older.count, channel_id=channel_id, sent_at_ms=None)


def notice_object(notice: ModerationNotice, guild_names: Mapping[int, str]) -> NoticeObject:
    """Serialize a notice."""
    return NoticeObject(
        id=str(notice.id),
        guild_id=None if notice.guild_id is None else str(notice.guild_id),
        guild_name=guild_names.get(notice.guild_id or 0, ""),
        created_at=timestamp(created_ms(notice.id)),
        kind=notice.kind,
        actor=notice.actor,
        reason=notice.reason,
        channel_id=None if notice.channel_id is None else str(notice.channel_id),
        count=notice.count,
        sent_at=None if notice.sent_at_ms is None else timestamp(notice.sent_at_ms),
        until=None if notice.until_ms is None else timestamp(notice.until_ms),
        seen=notice.seen,
    )
