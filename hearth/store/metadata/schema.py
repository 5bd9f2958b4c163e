"""The registry of metadata tables, and the writes common to all of them."""

from collections.abc import Iterable
from typing import Any

from msgspec import Struct

from hearth.store.metadata.queries.accounts import (
    ACCOUNTS,
    CREDENTIALS,
    LINKS,
    RECOVERY_CODES,
    SECOND_FACTORS,
    TOKEN_USES,
    TOKENS,
)
from hearth.store.metadata.queries.applications import (
    APPLICATION_EMOJIS,
    APPLICATIONS,
    REQUEST_LOGS,
)
from hearth.store.metadata.queries.archive import ARCHIVE_CONSENTS
from hearth.store.metadata.queries.assets import ASSETS
from hearth.store.metadata.queries.attachments import ATTACHMENTS, UPLOAD_PARTS, UPLOADS
from hearth.store.metadata.queries.audit_log import AUDIT_LOG
from hearth.store.metadata.queries.automod import AUTOMOD_RULES
from hearth.store.metadata.queries.bans import BAN_SWEEPS, BANS
from hearth.store.metadata.queries.bridge import BRIDGE_TABLES
from hearth.store.metadata.queries.channels import CHANNELS
from hearth.store.metadata.queries.characters import CHARACTERS
from hearth.store.metadata.queries.claims import AUTHOR_TABLES
from hearth.store.metadata.queries.commands import COMMAND_PERMISSIONS, COMMANDS
from hearth.store.metadata.queries.devices import DEVICE_USES, DEVICES
from hearth.store.metadata.queries.dm_keys import DM_CARDS, DM_KEY_FILES
from hearth.store.metadata.queries.dms import RECIPIENTS, ROSTERS
from hearth.store.metadata.queries.email import (
    DIGESTS,
    EMAIL_ADDRESSES,
    KNOWN_DEVICES,
    QUEUED_EMAILS,
)
from hearth.store.metadata.queries.emojis import EMOJI_IMAGES, EMOJIS
from hearth.store.metadata.queries.erasure import ERASURE_TABLES
from hearth.store.metadata.queries.exports import GUILD_EXPORTS, HARVESTS
from hearth.store.metadata.queries.guests import GUEST_VISITS
from hearth.store.metadata.queries.guilds import GUILDS
from hearth.store.metadata.queries.imports import IMPORT_TABLES
from hearth.store.metadata.queries.interactions import EPHEMERAL_MESSAGES, INTERACTIONS
from hearth.store.metadata.queries.invites import INVITES
from hearth.store.metadata.queries.login_methods import (
    IDENTITIES,
    LOGIN_CODES,
    PASSKEYS,
    USED_CHALLENGES,
)
from hearth.store.metadata.queries.member_records import MEMBER_RECORD_TABLES
from hearth.store.metadata.queries.members import MEMBERS
from hearth.store.metadata.queries.moderation_notices import MODERATION_NOTICES
from hearth.store.metadata.queries.moves import MESSAGE_LOCATIONS
from hearth.store.metadata.queries.notifications import DECISIONS
from hearth.store.metadata.queries.oauth import (
    ACCESS_TOKENS,
    AUTHORIZATION_CODES,
    AUTHORIZATIONS,
    INTEGRATIONS,
    SIGNING_KEYS,
)
from hearth.store.metadata.queries.operator import (
    ALERTS,
    KEPT_RESTRICTIONS,
    OPERATOR_LOG,
    STATISTICS,
    STORED_SETTINGS,
)
from hearth.store.metadata.queries.outbox import OUTBOX, STREAM_POSITIONS
from hearth.store.metadata.queries.ownership import OWNER_ACTIONS
from hearth.store.metadata.queries.pages import PAGE_VERSIONS, PAGES
from hearth.store.metadata.queries.polls import OPEN_POLLS
from hearth.store.metadata.queries.read_states import MENTIONS, READ_STATES
from hearth.store.metadata.queries.receipts import RECEIPTS
from hearth.store.metadata.queries.relationships import (
    DISMISSED_MENTIONS,
    NOTES,
    NOTIFICATION_SETTINGS,
    PIN_ACKS,
    RELATIONSHIPS,
    SETTINGS,
)
from hearth.store.metadata.queries.reports import APPEALS, REPORTS
from hearth.store.metadata.queries.retention import RETENTION_RULES
from hearth.store.metadata.queries.roles import ROLES
from hearth.store.metadata.queries.sanctions import DEPARTURES
from hearth.store.metadata.queries.saved_messages import SAVED_MESSAGES
from hearth.store.metadata.queries.scheduled_events import ATTENDANCES, SCHEDULED_EVENTS
from hearth.store.metadata.queries.scheduled_messages import SCHEDULED_LOGINS, SCHEDULED_MESSAGES
from hearth.store.metadata.queries.security import FORMER_ADDRESSES, SECURITY_EVENTS
from hearth.store.metadata.queries.soundboard import SOUNDS
from hearth.store.metadata.queries.stickers import STICKERS
from hearth.store.metadata.queries.templates import TEMPLATES
from hearth.store.metadata.queries.threads import THREAD_COUNTS, THREAD_MEMBERS
from hearth.store.metadata.queries.undo import UNDO_TABLES
from hearth.store.metadata.queries.users import USERS
from hearth.store.metadata.queries.voice_remotes import VOICE_REMOTES
from hearth.store.metadata.queries.webhooks import CROSSPOSTS, FEEDS, WEBHOOK_USES, WEBHOOKS
from hearth.store.metadata.queries.welcome import WELCOME_TABLES
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

# A new stored type needs an entry here, a Table in its queries module, and a migration. Rows are
# written in this order, so list each table after its `parents`.
TABLES: tuple[Table[Any], ...] = (
    USERS,
    CREDENTIALS,
    TOKENS,
    TOKEN_USES,
    ACCOUNTS,
    SECOND_FACTORS,
    RECOVERY_CODES,
    LINKS,
    PASSKEYS,
    USED_CHALLENGES,
    IDENTITIES,
    APPLICATIONS,
    APPLICATION_EMOJIS,
    REQUEST_LOGS,
    GUILDS,
    CHANNELS,
    ROLES,
    MEMBERS,
    THREAD_MEMBERS,
    THREAD_COUNTS,
    COMMANDS,
    COMMAND_PERMISSIONS,
    AUDIT_LOG,
    READ_STATES,
    MENTIONS,
    RECIPIENTS,
    ROSTERS,
    OPERATOR_LOG,
    ALERTS,
    KEPT_RESTRICTIONS,
    STORED_SETTINGS,
    STATISTICS,
    EMOJIS,
    EMOJI_IMAGES,
    STICKERS,
    SOUNDS,
    OPEN_POLLS,
    WEBHOOKS,
    WEBHOOK_USES,
    FEEDS,
    CROSSPOSTS,
    BANS,
    BAN_SWEEPS,
    DEPARTURES,
    ARCHIVE_CONSENTS,
    AUTOMOD_RULES,
    REPORTS,
    APPEALS,
    MODERATION_NOTICES,
    *UNDO_TABLES,
    OWNER_ACTIONS,
    *ERASURE_TABLES,
    MESSAGE_LOCATIONS,
    RETENTION_RULES,
    *IMPORT_TABLES,
    *MEMBER_RECORD_TABLES,
    *AUTHOR_TABLES,
    *BRIDGE_TABLES,
    INVITES,
    GUEST_VISITS,
    *WELCOME_TABLES,
    AUTHORIZATIONS,
    AUTHORIZATION_CODES,
    ACCESS_TOKENS,
    SIGNING_KEYS,
    INTEGRATIONS,
    RELATIONSHIPS,
    NOTES,
    SETTINGS,
    NOTIFICATION_SETTINGS,
    PIN_ACKS,
    DISMISSED_MENTIONS,
    PAGES,
    PAGE_VERSIONS,
    SAVED_MESSAGES,
    SCHEDULED_MESSAGES,
    SCHEDULED_LOGINS,
    CHARACTERS,
    SCHEDULED_EVENTS,
    ATTENDANCES,
    TEMPLATES,
    INTERACTIONS,
    EPHEMERAL_MESSAGES,
    HARVESTS,
    GUILD_EXPORTS,
    ASSETS,
    ATTACHMENTS,
    UPLOADS,
    UPLOAD_PARTS,
    DECISIONS,
    EMAIL_ADDRESSES,
    QUEUED_EMAILS,
    DIGESTS,
    KNOWN_DEVICES,
    DEVICES,
    DEVICE_USES,
    VOICE_REMOTES,
    LOGIN_CODES,
    DM_CARDS,
    DM_KEY_FILES,
    SECURITY_EVENTS,
    FORMER_ADDRESSES,
    OUTBOX,
    STREAM_POSITIONS,
    RECEIPTS,
)

_TABLE_BY_TYPE: dict[type[Struct], Table[Any]] = {table.struct: table for table in TABLES}

Batches = list[tuple[Table[Any], list[Struct]]]
"""Rows by their table."""


def group_by_table(rows: Iterable[Struct]) -> Batches:
    """Group `rows` by table, in order of `TABLES`. Raises TypeError if a type has no table."""
    by_type: dict[type[Struct], list[Struct]] = {}
    for row in rows:
        by_type.setdefault(type(row), []).append(row)
    for kind in by_type:
        if kind not in _TABLE_BY_TYPE:
            raise TypeError(f"{kind.__name__} has no table in hearth/store/metadata/schema.py")
    return [(table, by_type[kind]) for kind, table in _TABLE_BY_TYPE.items() if kind in by_type]


def write(connection: SqlConnection, save: Batches, delete: Batches) -> None:
    """Delete rows, then save others."""
    for table, rows in delete:
        table.delete(connection, rows)
    for table, rows in save:
        table.save(connection, rows)


def max_id(connection: SqlConnection, *, keys_only: bool = False) -> int:
    """Return the highest stored server-generated ID, or 0."""
    columns = [
        (table.name, column)
        for table in TABLES
        for column in table.ids
        if not keys_only or column == table.key[0]
    ]
    rows = [connection.one(f"SELECT max({column}) FROM {name}") for name, column in columns]  # noqa: S608
    return max(row[0] or 0 for row in rows if row)
