"""The port of the directory: metadata of guilds, channels, roles, members, users and tokens.

Each subject has a file of its own, which lists the reads. Everything is written by `commit`.
"""

from collections.abc import Iterable
from typing import Protocol

from msgspec import Struct

from hearth.core.models.guilds import Snapshot
from hearth.core.ports.accounts import Accounts
from hearth.core.ports.applications import Applications
from hearth.core.ports.authors import ImportedPeople
from hearth.core.ports.commands import Commands
from hearth.core.ports.community import Community
from hearth.core.ports.console import ConsoleSearches
from hearth.core.ports.desk import Desk
from hearth.core.ports.devices import Devices
from hearth.core.ports.erasure import Erasures
from hearth.core.ports.files import Files
from hearth.core.ports.guilds import Guilds
from hearth.core.ports.import_runs import ImportRuns
from hearth.core.ports.interactions import AnsweredInteractions
from hearth.core.ports.mail import Mail
from hearth.core.ports.maintenance import StoredMaintenance
from hearth.core.ports.notifying import Notifying
from hearth.core.ports.oauth import OAuth
from hearth.core.ports.overview import Overview
from hearth.core.ports.people import People
from hearth.core.ports.polls import Polls
from hearth.core.ports.reports import Reports
from hearth.core.ports.sanctions import Sanctions
from hearth.core.ports.saved import Saved
from hearth.core.ports.scheduled import Scheduled
from hearth.core.ports.sign_in import SignIn
from hearth.core.ports.threads import Threads
from hearth.core.ports.undo import Undoing
from hearth.core.ports.unread import Unread
from hearth.core.ports.webhooks import Webhooks
from hearth.core.ports.welcome import Welcomes


class Directory(
    Accounts,
    AnsweredInteractions,
    Applications,
    ImportedPeople,
    Commands,
    Community,
    Desk,
    Devices,
    Files,
    Guilds,
    ImportRuns,
    Mail,
    Notifying,
    OAuth,
    Overview,
    ConsoleSearches,
    People,
    Reports,
    Erasures,
    Polls,
    Sanctions,
    Saved,
    Scheduled,
    SignIn,
    StoredMaintenance,
    Threads,
    Undoing,
    Unread,
    Webhooks,
    Welcomes,
    Protocol,
):
    """The metadata. An SQL database is its durable form."""

    async def commit(self, save: Iterable[Struct], delete: Iterable[Struct]) -> None:
        """Delete rows by their key, then write others, in one durable transaction.

        The transaction happens whole or not at all. The order within `save` and within `delete`
        does not matter. Raises `Conflict`, `StorageFull`, and TypeError for a type that has no
        table. A cancelled caller does not learn the outcome.

        Some rows are deleted along with others:
        - with a guild: everything that belongs to it
        - with a user: tokens, password, memberships, read states and application
        - with a token: the devices that it registered
        - with a channel: its threads, read states and mentions
        - with a member or a thread: the memberships in threads
        - with a `Mention`: every mention of the same message, whatever the target

        The caller saves or deletes whatever clients must be told about: roles in members and
        overwrites, channels of a category.

        A `Mention` or `ReadState` is skipped without an error if its channel or user is gone,
        because such rows are written some time after the event.
        """
        ...

    async def home(self, key: int) -> Snapshot | None:
        """Return a whole guild, or a private channel with its recipients and their users."""
        ...

    async def home_of(self, channel_id: int) -> int | None:
        """Return the key of a channel's home: its guild, or the channel itself if private."""
        ...

    async def consume(
        self, consumer: str, n: int, save: Iterable[Struct], delete: Iterable[Struct]
    ) -> None:
        """Commit like `commit`, and set the cursor of a journal consumer to `n`.

        Nothing happens if the cursor is already at `n` or above.
        """
        ...

    async def cursor(self, consumer: str) -> int:
        """Return the last journal row that a consumer has finished; 0 at first."""
        ...

    async def check(self) -> list[str]:
        """Read everything and return a sentence for each fault."""
        ...

    async def greatest_id(self) -> int:
        """Return the greatest stored ID that the server made; 0 at first.

        Read states do not count, because clients choose their IDs. Mentions do not count, because
        the message log knows their messages.
        """
        ...

    async def close(self) -> None:
        """Finish queued work, then close. May be called again."""
        ...
