"""Interface of the metadata store: guilds, channels, roles, members, users and tokens.

Each subject declares its own queries. Writes go through `commit`.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Protocol

from msgspec import Struct

from hearth.core.bots.commands.ports import CommandStore
from hearth.core.bots.interactions.ports import InteractionStore
from hearth.core.bots.ports import ApplicationStore
from hearth.core.community.archive.models import ArchiveStore
from hearth.core.community.ports import CommunityStore, WelcomeStore
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.ports import GuildStore
from hearth.core.imports.claims.ports import ClaimStore
from hearth.core.imports.ports import ImportStore
from hearth.core.messages.erasure.ports import ErasureStore
from hearth.core.messages.files.ports import AttachmentStore
from hearth.core.messages.polls.ports import PollStore
from hearth.core.messages.ports import ReadStateStore
from hearth.core.messages.saved.ports import SavedMessageStore
from hearth.core.messages.scheduled.ports import ScheduledMessageStore
from hearth.core.moderation.ports import MemberRecordStore, SanctionStore
from hearth.core.moderation.reports.ports import ReportStore
from hearth.core.moderation.retention.ports import RetentionStore
from hearth.core.moderation.undo.ports import UndoStore
from hearth.core.notifications.email.ports import EmailStore
from hearth.core.notifications.ports import DeviceStore, NotificationStore
from hearth.core.oauth.ports import OAuthStore
from hearth.core.operator.ports import ConsoleStore, MaintenanceStore, OperatorStore
from hearth.core.outbox import OutboxStore
from hearth.core.threads.ports import ThreadStore
from hearth.core.users.auth.ports import AccountStore, LoginMethodStore
from hearth.core.users.ports import UserStore
from hearth.core.voice.remotes import VoiceRemoteStore
from hearth.core.webhooks.ports import WebhookStore


class MetadataStore(
    AccountStore,
    InteractionStore,
    ApplicationStore,
    ClaimStore,
    CommandStore,
    CommunityStore,
    MemberRecordStore,
    DeviceStore,
    AttachmentStore,
    GuildStore,
    ImportStore,
    EmailStore,
    NotificationStore,
    OAuthStore,
    OperatorStore,
    OutboxStore,
    ConsoleStore,
    UserStore,
    ReportStore,
    RetentionStore,
    ErasureStore,
    PollStore,
    SanctionStore,
    SavedMessageStore,
    ScheduledMessageStore,
    LoginMethodStore,
    VoiceRemoteStore,
    MaintenanceStore,
    ThreadStore,
    UndoStore,
    ReadStateStore,
    WebhookStore,
    WelcomeStore,
    ArchiveStore,
    Protocol,
):
    """All metadata, backed by an SQL database."""

    async def commit(self, save: Iterable[Struct], delete: Iterable[Struct]) -> None:
        """Delete rows by their key, then write others, in one durable transaction.

        The transaction happens whole or not at all. The order within `save` and within `delete`
        does not matter. Raises `ConflictError`, `StorageFullError`, and TypeError for a type that
        has no table. A cancelled caller does not learn the outcome. `save` may also contain each
        kind of `Precondition`.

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

    async def load_snapshot(self, aggregate_id: int) -> Snapshot | None:
        """Return a whole guild, or a DM with its recipients and their users."""
        ...

    async def load_membership(self, guild_id: int, user_ids: Collection[int]) -> Snapshot | None:
        """Return a guild with only its roles, integrations, these members and their sponsors."""
        ...

    async def channel_ids(self, aggregate_id: int | None = None) -> list[int]:
        """Return the channels and threads of one aggregate or all, even hidden ones, ascending."""
        ...

    async def guild_id_of(self, channel_id: int) -> int | None:
        """Return the ID of a channel's guild, or None for a DM or an unknown channel."""
        ...

    async def aggregate_id_of(self, channel_id: int) -> int | None:
        """Return a channel's aggregate ID: the guild's ID, or the channel's own for a DM."""
        ...

    async def consume(
        self, consumer: str, n: int, save: Iterable[Struct], delete: Iterable[Struct]
    ) -> None:
        """Commit like `commit`, and set the cursor of a journal consumer to `n`.

        Nothing happens if the cursor is already at `n` or above.
        """
        ...

    async def consume_all(
        self, cursors: Mapping[str, int], save: Iterable[Struct], delete: Iterable[Struct]
    ) -> bool:
        """Like `consume`, for several cursors. Return whether all of them advanced, or none."""
        ...

    async def markers(self, prefix: str) -> dict[int, int]:
        """Return the cursors whose names are this prefix and an ID, by that ID."""
        ...

    async def delete_markers(self, prefix: str, ids: Sequence[int]) -> None:
        """Delete some of the cursors that `markers` returns."""
        ...

    async def set_cursors(self, cursors: Mapping[str, int]) -> None:
        """Store cursors, even if that moves them back."""
        ...

    async def cursors(self, names: Sequence[str]) -> dict[str, int]:
        """Return the stored cursors among these."""
        ...

    async def cursor(self, consumer: str) -> int:
        """Return the last journal row that a consumer has finished; 0 at first."""
        ...

    async def check(self) -> list[str]:
        """Check the integrity of all data, and describe each problem."""
        ...

    async def greatest_id(self, *, keys_only: bool = False) -> int:
        """Return the greatest stored ID that the server made; 0 at first.

        Read states do not count, because clients choose their IDs. Mentions do not count, because
        the message log knows their messages. `keys_only` reads only primary keys, to avoid scans.
        """
        ...

    async def close(self) -> None:
        """Finish queued work, then close. Idempotent."""
        ...
