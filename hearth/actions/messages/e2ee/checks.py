"""Checks that messages and new rosters match a conversation's members and their current cards."""

import asyncio
from collections.abc import Collection

from hearth.core.e2ee.rosters import Roster, StoredRoster
from hearth.core.e2ee.signed import Card, verify_signed
from hearth.core.errors import KEYS_CHANGED, NOT_ENCRYPTED, ApiError, invalid_form
from hearth.core.rate_limits import Rate
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope

ROSTER_RATE = Rate(100, per=86_400)
"""A member's rosters in one conversation, without those that a departure or a new card forces."""

MAX_ROSTER_CONTAINERS = 100
"""As in `signed.ts`. Deep nesting could parse once, and then overflow the stack in each send."""


async def is_encrypted(runtime: Runtime, channel_id: int) -> bool:
    """Return whether any leader's channel is an encrypted conversation."""
    if not await runtime.is_dm(channel_id):
        return False
    return await runtime.metadata.latest_roster(channel_id) is not None


async def load_cards(runtime: Runtime, user_ids: Collection[int]) -> dict[int, Card | None]:
    """Return users' current cards from SQL, because a cached user can lag behind their leader."""
    rows = await runtime.metadata.current_dm_cards(user_ids)
    return {id: rows[id].card if id in rows else None for id in user_ids}


async def check_ciphertext(scope: ChannelScope, ciphertext: bytes, roster_hash: str | None) -> None:
    """Raise unless a ciphertext fits, and its roster has all recipients and no retired card."""
    if scope.channel.roster is None:
        raise ApiError(NOT_ENCRYPTED)
    max_bytes = scope.runtime.settings.limits.ciphertext_bytes
    if len(ciphertext) > max_bytes:
        text = f"Must be {max_bytes} or fewer in length."
        raise invalid_form((("ciphertext",), "BASE_TYPE_MAX_LENGTH", text))
    latest, cards = await asyncio.gather(
        scope.runtime.metadata.latest_roster(scope.channel.id),
        load_cards(scope.runtime, list(scope.snapshot.recipients)),
    )
    if latest is None or latest.hash != roster_hash:
        raise ApiError(KEYS_CHANGED)
    if not latest.parse().has_members(cards.values()):
        raise ApiError(KEYS_CHANGED)


def require_unchanged_roster(scope: ChannelScope) -> None:
    """Raise if a DM's roster has changed since the request was checked, or its first is under way.

    Messages take no lock, so nothing may be awaited between this and the append.
    """
    channel_id = scope.channel.id
    current = (scope.aggregate.snapshot or scope.snapshot).channels.get(channel_id)
    if current is not None and current.roster != scope.snapshot.channels[channel_id].roster:
        raise ApiError(KEYS_CHANGED)
    if channel_id in scope.runtime.messages.starting_encryption:
        raise ApiError(KEYS_CHANGED)


async def verify_roster(
    scope: ChannelScope, text: str, *, new_user_id: int | None = None
) -> StoredRoster:
    """Return the row of the caller's roster if it can be the next one. Hold the DM's lock."""
    runtime, channel_id, caller_id = scope.runtime, scope.channel.id, scope.caller.user_id
    roster = verify_signed(text, Roster, channel_id=channel_id, user_id=caller_id)
    if roster is None:
        raise _invalid_roster("Must be a roster that you have signed for this channel.")
    if text.count("[") + text.count("{") > MAX_ROSTER_CONTAINERS:
        raise _invalid_roster("Has too many arrays and objects.")
    if not set(roster.added) <= {card.user for card in roster.members}:
        raise _invalid_roster("Each added user must be a member.")
    user_ids = list(scope.snapshot.recipients)
    if new_user_id is not None:
        if roster.added != (str(new_user_id),):
            raise _invalid_roster("The new recipient must be the only added user.")
        user_ids.append(new_user_id)

    latest = await runtime.metadata.latest_roster(channel_id)
    cards = await load_cards(runtime, user_ids)
    if roster.previous != (latest and latest.hash) or not roster.has_members(cards.values()):
        raise ApiError(KEYS_CHANGED)
    own_card = cards[caller_id]
    if own_card is None or own_card.key != roster.key:
        raise ApiError(KEYS_CHANGED)
    if roster.added or (latest is not None and latest.parse().has_members(roster.members)):
        scope.rate_limit("rosters", ROSTER_RATE)
    position = 1 if latest is None else latest.position + 1
    return StoredRoster(channel_id=channel_id, position=position, text=text)


def _invalid_roster(text: str) -> ApiError:
    return invalid_form((("roster",), "ROSTER_INVALID", text))
