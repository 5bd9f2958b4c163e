"""Guests in calls: their knocks and visits, and the channels and names that they can have."""

import re
from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.events.base import USERS_ONLY_INTENT, Event, EventContext, event, guild_id_field
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.display_names import name_limits
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import P, allows_guests
from hearth.core.users.usernames import skeleton

GUEST_LINK_PERMISSIONS = P.CREATE_INSTANT_INVITE | P.CONNECT | P.INVITE_GUESTS
"""A guest link works only while its creator has these in its channel."""

MAX_GUEST_LINK_AGE_S = 7 * 86_400

MAX_GUEST_NAME_LENGTH = 32

_SEPARATORS = re.compile(r"[\W_]")


class GuestVisit(Struct, frozen=True, gc=False, kw_only=True):
    """Marks an account that is deleted once it isn't a guest of the guild anymore."""

    user_id: int
    guild_id: int
    knock_id: str
    address: bytes | None = None
    """A keyed hash of the guest's public address, which a ban keeps from knocking."""


class Knock(Struct, kw_only=True):
    """A visitor's request to enter. It is only in memory, because the visitor keeps sending it."""

    id: str
    code: str
    channel_id: int
    name: str
    secret: str
    """The random part of the future guest's token."""
    address: bytes | None
    seen_at: float
    state: Literal["waiting", "admitted", "denied"] = "waiting"
    notified_sessions: frozenset[tuple[str, int]] = frozenset()


class KnockKey(Struct, kw_only=True):
    """Request body for withdraw_knock. The visitor chooses a random `key` for each knock."""

    key: Annotated[str, Meta(min_length=22, max_length=64)]


class KnockForm(KnockKey, kw_only=True):
    """Request body for knock."""

    name: Annotated[str, name_limits(1, MAX_GUEST_NAME_LENGTH)]


class KnockStatusObject(Struct, kw_only=True):
    """The state of a knock. `has_host` is whether somebody who can answer it is in the call."""

    state: Literal["waiting", "admitted", "denied", "ended"]
    has_host: bool = False
    token: str | UnsetType = UNSET
    guild_id: str | UnsetType = UNSET
    channel_id: str | UnsetType = UNSET


class KnockObject(Struct, gc=False):
    """A waiting visitor, as the members in the call see them."""

    id: str
    name: str


@event("GUEST_KNOCKS_UPDATE", intent=USERS_ONLY_INTENT, to="channel", needs=P.VIEW_CHANNEL)
class GuestKnocksUpdate(Event):
    """The visitors who wait to enter a call, oldest first. Only the members in it are told."""

    channel: int
    knocks: list[KnockObject]

    @property
    def channel_id(self) -> int:
        return self.channel

    def is_visible_to(self, snapshot: Snapshot, member: Member) -> bool:
        return is_host(snapshot, member.user_id, self.channel)

    def data(self, context: EventContext) -> Any:
        return {**guild_id_field(context), "channel_id": str(self.channel), "knocks": self.knocks}


def is_host(snapshot: Snapshot, user_id: int, channel_id: int | None) -> bool:
    """Return whether a user may admit and remove guests: a member in the call, and not a bot."""
    state, member = snapshot.voice_states.get(user_id), snapshot.members.get(user_id)
    if state is None or state.channel_id != channel_id or member is None or member.is_guest:
        return False
    user = snapshot.users.get(user_id)
    return user is not None and not user.bot


def host_sessions(snapshot: Snapshot, channel_id: int | None) -> frozenset[tuple[str, int]]:
    """Return the gateway sessions with which hosts are in a call, and when they joined."""
    states = (s for s in snapshot.voice_states.values() if s.channel_id == channel_id)
    return frozenset(
        (s.session, s.joined_at_ms) for s in states if is_host(snapshot, s.user_id, channel_id)
    )


def accepts_knocks(snapshot: Snapshot, channel: Channel) -> bool:
    """Return whether new guests may enter. Only its creator can open a locked voice room."""
    is_locked = channel.temporary and channel.temporary.locked
    return allows_guests(snapshot, channel) and not is_locked


def name_shapes(names: str) -> str:
    """Return what each line looks like at a glance, without case, accents and punctuation."""
    # A table is several times as fast on a long list. A capital I looks like an l.
    shapes = {char: _SEPARATORS.sub("", skeleton(char)).replace("i", "l") for char in {*names}}
    return names.translate(str.maketrans(shapes | {"\n": "\n"}))
