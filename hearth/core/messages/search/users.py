"""The users that a search filter can name, and how well their names match."""

from collections.abc import Iterable
from typing import Annotated

from msgspec import Meta, Struct

from hearth.core.serialization import Form, Snowflake
from hearth.core.text.words import fold
from hearth.core.users.models import UserObject

USERS_PER_LOOKUP = 25

NameRank = tuple[int, int]
"""Lower is better: how a name matches, and then its length."""


class UserLookupQuery(Form, kw_only=True):
    """A part of a name, to look up in all guilds and DMs, or in one guild or one DM.

    `mentioned` adds the users whom messages mention, and leaves out webhooks. Age-restricted
    channels count only in the guilds in `nsfw_guild_id`.
    """

    query: Annotated[str, Meta(max_length=100)] = ""
    mentioned: bool = False
    guild_id: Snowflake | None = None
    channel_id: Snowflake | None = None
    nsfw_guild_id: Annotated[list[Snowflake], Meta(max_length=500)] | None = None

    @property
    def folded(self) -> str:
        """The text to compare with folded names. Invisible text must not match every name."""
        text = self.query.replace("\0", " ")
        return fold(text) or text


class FoundUserObject(Struct, kw_only=True):
    """A user or a webhook. `nick` is a member's nickname in one of the searched guilds."""

    user: UserObject
    nick: str | None = None


class UserLookupObject(Struct, kw_only=True):
    """Up to 25 users, best match first. Authors may be missing unless it `is_complete`."""

    users: list[FoundUserObject]
    is_complete: bool


class NameMatch(Struct, frozen=True):
    """A user with a name that contains the text."""

    rank: NameRank
    user_id: int
    nick: str | None = None


def rank_names(folded: str, names: Iterable[str | None]) -> NameRank | None:
    """Return the rank of the best name that contains the text, or None if none does."""
    ranks = [
        (0 if name.startswith(folded) else 1, len(name))
        for name in map(fold, filter(None, names))
        if folded in name
    ]
    return min(ranks, default=None)
