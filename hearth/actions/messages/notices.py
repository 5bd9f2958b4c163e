"""Tells authors that somebody else has deleted or restored their messages."""

from collections.abc import Iterable

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.messages.models import Message
from hearth.core.moderation.events import CasesUpdate
from hearth.core.moderation.notices import ModerationNotice, actor_of, author_to_notify
from hearth.runtime.moderation.notices import filter_notices
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope


class AuthorTally(Struct, frozen=True):
    """A number of one author's messages in one channel. Only a single one has `sent_at_ms`."""

    user_id: int
    channel_id: int
    count: int
    sent_at_ms: int | None


def tally_messages(messages: Iterable[Message]) -> dict[int, AuthorTally]:
    """Return a tally of one for each message that a user wrote, by message ID."""
    return {
        message.id: AuthorTally(author_id, message.channel_id, 1, message.sent_at_ms)
        for message in messages
        if (author_id := author_to_notify(message))
    }


def sum_tallies(tallies: Iterable[AuthorTally]) -> list[AuthorTally]:
    """Return one tally for each author and channel."""
    sums: dict[tuple[int, int], AuthorTally] = {}
    for tally in tallies:
        key = tally.user_id, tally.channel_id
        earlier = sums.get(key)
        sums[key] = AuthorTally(*key, earlier.count + tally.count, None) if earlier else tally
    return [*sums.values()]


async def build_notices(
    scope: GuildScope,
    kind: str,
    tallies: Iterable[AuthorTally],
    *,
    actor: str | None = None,
    reason: str | None = None,
) -> tuple[list[ModerationNotice], list[CasesUpdate]]:
    """Return the unsaved notices for some authors, and their events.

    Former members get none, or moderators could go on sending them text.
    """
    guild = scope.snapshot.guild
    drafts = [
        ModerationNotice(
            id=scope.runtime.make_id(),
            user_id=tally.user_id,
            guild_id=None if guild is None else guild.id,
            kind=kind,
            actor=actor or actor_of(scope.caller),
            reason=reason,
            channel_id=tally.channel_id,
            count=tally.count,
            sent_at_ms=tally.sent_at_ms,
        )
        for tally in sum_tallies(tallies)
        if guild is None or tally.user_id in scope.snapshot.members
    ]
    needed = await filter_notices(scope.runtime, drafts, scope.caller.user_id)
    notices = [replace(each, seen=await _is_routine(scope.runtime, each)) for each in needed]
    return notices, [*map(CasesUpdate, {notice.user_id for notice in notices if not notice.seen})]


async def _is_routine(runtime: Runtime, notice: ModerationNotice) -> bool:
    """Some bots delete every command or repost every message. That is news only once."""
    if notice.guild_id is None or notice.actor != "bot" or notice.reason is not None:
        return False
    return await runtime.metadata.has_seen_bot_deletion(notice.guild_id, notice.user_id)
