"""Rosters: the signed lists of an encrypted conversation's readers."""

from collections.abc import Iterable
from typing import Annotated

from msgspec import Meta, Struct

from hearth.core.e2ee.signed import Card, Signed, parse_signed, signed_hash

MAX_ROSTER_LENGTH = 4096

RosterText = Annotated[str, Meta(max_length=MAX_ROSTER_LENGTH)]


class Roster(Signed, frozen=True, kw_only=True, tag="hearth.roster.1"):
    """The fields of a roster's signed text."""

    previous: str | None
    members: tuple[Card, ...]
    added: tuple[str, ...]
    """The users whom the signer has let in with a tap."""
    start: Annotated[str, Meta(pattern=r"\A[0-9]{1,19}\Z")]
    """Plain messages up to this ID predate the encryption."""

    def has_members(self, cards: Iterable[Card | None]) -> bool:
        """Return whether the members are exactly these cards."""
        expected = list(cards)
        return len(self.members) == len(expected) and set(self.members) == set(expected)


class StoredRoster(Struct, frozen=True, gc=False, kw_only=True):
    """A verified roster, as its signer wrote it. `position` orders those of a channel."""

    channel_id: int
    position: int
    text: str

    @property
    def hash(self) -> str:
        """The hash by which messages and the next roster name this one."""
        return signed_hash(self.text)

    def parse(self) -> Roster:
        """Return the signed fields."""
        return parse_signed(self.text, Roster)


class RosterCreate(Struct, kw_only=True):
    """Request body for create_roster. `roster` is signed text of the type `hearth.roster.1`."""

    roster: RosterText


class RosterMemberObject(Struct, gc=False, kw_only=True):
    """A recipient of a DM, and their current card if they have one."""

    user: str
    card: Card | None


class RostersObject(Struct, gc=False, kw_only=True):
    """A DM's signed rosters, oldest first, and the state that the next one has to describe."""

    rosters: list[str]
    members: list[RosterMemberObject]
    last_message_id: str | None
