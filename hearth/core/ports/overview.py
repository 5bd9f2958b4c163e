"""Counts and lists for the operator: a part of the `Directory` port."""

from typing import Protocol

from msgspec import Struct

from hearth.core.models.operators import Alert, OperatorEntry


class Totals(Struct, frozen=True):
    """The number of everything. `file_bytes` counts a shared file once per attachment."""

    users: int
    bots: int
    guilds: int
    channels: int
    members: int
    invites: int
    bans: int
    files: int
    file_bytes: int


class AccountLine(Struct, frozen=True, gc=False):
    """A user in a list. `disabled` is one of the states in `models.accounts`."""

    id: int
    username: str
    bot: bool
    disabled: int


class OperatorLine(Struct, frozen=True, gc=False):
    """An operator in a list. `verified` says whether the e-mail address is confirmed."""

    id: int
    username: str
    disabled: int
    verified: bool


class GuildLine(Struct, frozen=True, gc=False):
    """A guild in a list, with the number of its members, channels and attachments."""

    id: int
    name: str
    owner_id: int
    members: int
    channels: int
    files: int
    file_bytes: int


class Overview(Protocol):
    """Counts, lists and the operator log."""

    async def totals(self) -> Totals:
        """Return the number of everything."""
        ...

    async def accounts_after(self, after: int, limit: int, *, bots: bool) -> list[AccountLine]:
        """Return up to `limit` people, or bots, with IDs above `after`, by ID."""
        ...

    async def guilds_after(self, after: int, limit: int) -> list[GuildLine]:
        """Return up to `limit` guilds with IDs above `after`, by ID."""
        ...

    async def operator_log(self, limit: int) -> list[OperatorEntry]:
        """Return up to `limit` entries about what operators looked at, the newest first."""
        ...

    async def operator_entry(self, id: int) -> OperatorEntry | None:
        """Return an entry of the operator log."""
        ...

    async def alerts(self) -> list[Alert]:
        """Return all alerts by key, also those that were cleared."""
        ...

    async def operators(self) -> list[OperatorLine]:
        """Return the operators, by ID."""
        ...
