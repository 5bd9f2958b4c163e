"""The searches of the operator's console: a part of the `Directory` port."""

from typing import Literal, Protocol

from msgspec import Struct

from hearth.core.ids import MAX_ID
from hearth.core.models.invites import Invite
from hearth.core.models.operators import OperatorEntry
from hearth.core.ports.overview import GuildLine

AccountFilter = Literal["all", "operators", "disabled", "deleted"]
"""`all` leaves deleted accounts out. `disabled` includes accounts that their people disabled."""


class AccountSearch(Struct, frozen=True, kw_only=True):
    """People or bots with IDs below `before`, whose username or display name contains `text`.

    With `id`, only this account can be found.
    """

    text: str = ""
    bots: bool = False
    only: AccountFilter = "all"
    id: int | None = None
    before: int = MAX_ID


class FoundAccount(Struct, frozen=True, gc=False):
    """An account in the console's list. `day` is its last `Visit`, and `owner_id` that of a bot."""

    id: int
    username: str
    global_name: str | None
    avatar: str | None
    disabled: int
    operator: int
    day: int | None
    owner_id: int | None


class NamedInvite(Struct, frozen=True, gc=False):
    """An invite with the names of its guild and channel."""

    invite: Invite
    guild_name: str
    channel_name: str


class ConsoleSearches(Protocol):
    """Searches over the whole server. Imported authors are no accounts here."""

    async def find_accounts(self, search: AccountSearch, limit: int) -> list[FoundAccount]:
        """Return up to `limit` accounts, the newest first."""
        ...

    async def find_guilds(self, text: str, skip: int, limit: int, by_size: bool) -> list[GuildLine]:
        """Return guilds whose name contains `text`: the newest first, or the most bytes first."""
        ...

    async def find_invites(
        self, text: str, guild_id: int | None, skip: int, limit: int, now_ms: int
    ) -> list[NamedInvite]:
        """Return usable invites whose code or guild's name contains `text`, the newest first."""
        ...

    async def find_operator_entries(
        self, text: str, user_id: int | None, before: int, limit: int
    ) -> list[OperatorEntry]:
        """Return entries that contain `text`, or that are by or about a user, the newest first."""
        ...

    async def operator_entries_by(self, person_id: int) -> list[OperatorEntry]:
        """Return the entries of a person's calls in the console, the newest first."""
        ...

    async def console_resets(self, user_id: int, limit: int) -> list[OperatorEntry]:
        """Return the entries of password links from the console for a user, the newest first."""
        ...
