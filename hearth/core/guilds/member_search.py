"""The search for members by any part of a name: its request, its response and its ranking."""

import re
from typing import Annotated

from msgspec import Meta, Struct

from hearth.core.guilds.members import MemberObject
from hearth.core.messages.search.users import NameRank
from hearth.core.text.words import fold

MEMBERS_PER_SEARCH = 25


class GlobalMemberQuery(Struct, kw_only=True):
    """Words that must each be a part of a username, display name or nickname."""

    query: Annotated[str, Meta(min_length=1, max_length=100)]


class FoundMemberObject(Struct, kw_only=True):
    """A user's membership in the guild where their names match best."""

    guild_id: str
    member: MemberObject


class FoundMembersObject(Struct, kw_only=True):
    """Up to 25 users, best match first. The guilds in `unavailable_ids` didn't answer."""

    members: list[FoundMemberObject]
    unavailable_ids: list[str]


def fold_names(username: str, global_name: str | None, nick: str | None) -> str:
    """Return a member's names as `NameQuery` compares them, each after a line break."""
    return fold(f"\n{username}\n{global_name or ''}\n{nick or ''}")


class NameQuery:
    """Compares a typed text with the names of many members."""

    def __init__(self, text: str) -> None:
        # An invisible query must not list everyone.
        words = fold(text).split() or ["\0"]
        self._words = {*words}
        self._whole = " ".join(words)
        self._word_start = re.compile(rf"(?<![^\W_]){re.escape(self._whole)}")

    def required_text(self, to_beat: NameRank | None) -> str:
        """Return a text that the names of each match contain, or of each that beats a rank."""
        if to_beat is None:
            return max(self._words, key=len)
        return f"\n{self._whole}" if to_beat[0] <= 1 else self._whole

    def rank(self, username: str, names: str) -> NameRank | None:
        """Return how well a member's folded names match, or None if they lack one of the words."""
        for word in self._words:
            if word not in names:
                return None
        # A username is unique, so it must get past any number of equal display names.
        if username == self._whole:
            return 0, 0
        return min(map(self._rank_name, names[1:].split("\n")))

    def _rank_name(self, name: str) -> NameRank:
        if self._whole not in name:
            return 4, 0
        if name.startswith(self._whole):
            return 1, len(name)
        return 2 if self._word_start.search(name) else 3, len(name)
