"""Every table of the directory, and the writes that work alike for all of them."""

from collections.abc import Iterable
from typing import Any

from msgspec import Struct

from hearth.store.directory.accounts import (
    ACCOUNTS,
    CREDENTIALS,
    LINKS,
    RECOVERY_CODES,
    SECOND_FACTORS,
    TOKEN_USES,
    TOKENS,
)
from hearth.store.directory.applications import APPLICATION_EMOJIS, APPLICATIONS, REQUEST_LOGS
from hearth.store.directory.assets import ASSETS
from hearth.store.directory.attachments import ATTACHMENTS, UPLOADS
from hearth.store.directory.audit import AUDIT_LOG
from hearth.store.directory.authors import AUTHOR_TABLES
from hearth.store.directory.automod import AUTOMOD_RULES
from hearth.store.directory.bans import BAN_SWEEPS, BANS
from hearth.store.directory.channels import CHANNELS
from hearth.store.directory.commands import COMMAND_PERMISSIONS, COMMANDS
from hearth.store.directory.desk import DESK_TABLES
from hearth.store.directory.devices import DEVICE_USES, DEVICES
from hearth.store.directory.emojis import EMOJI_IMAGES, EMOJIS
from hearth.store.directory.erasure import ERASURE_TABLES
from hearth.store.directory.exports import GUILD_EXPORTS, HARVESTS
from hearth.store.directory.guilds import GUILDS
from hearth.store.directory.imports import IMPORT_TABLES
from hearth.store.directory.interactions import EPHEMERAL_MESSAGES, INTERACTIONS
from hearth.store.directory.invites import INVITES
from hearth.store.directory.mail import DIGESTS, KNOWN_DEVICES, LETTERS, MAIL_ADDRESSES
from hearth.store.directory.maintenance import FIGURES, STORED_SETTINGS
from hearth.store.directory.members import MEMBERS
from hearth.store.directory.notifying import DECISIONS
from hearth.store.directory.oauth import (
    ACCESS_TOKENS,
    AUTHORIZATION_CODES,
    AUTHORIZATIONS,
    INTEGRATIONS,
    SIGNING_KEYS,
)
from hearth.store.directory.overview import ALERTS, OPERATOR_LOG
from hearth.store.directory.polls import OPEN_POLLS
from hearth.store.directory.private import RECIPIENTS
from hearth.store.directory.reads import MENTIONS, READ_STATES
from hearth.store.directory.reports import APPEALS, REPORTS
from hearth.store.directory.roles import ROLES
from hearth.store.directory.sanctions import DEPARTURES
from hearth.store.directory.saved import SAVED_MESSAGES
from hearth.store.directory.scheduled import SCHEDULED_LOGINS, SCHEDULED_MESSAGES
from hearth.store.directory.scheduled_events import ATTENDANCES, SCHEDULED_EVENTS
from hearth.store.directory.sign_in import IDENTITIES, PASSKEYS, USED_CHALLENGES
from hearth.store.directory.social import (
    DISMISSED_MENTIONS,
    NOTES,
    NOTIFICATION_SETTINGS,
    PIN_ACKS,
    RELATIONSHIPS,
    SETTINGS,
)
from hearth.store.directory.sounds import SOUNDS
from hearth.store.directory.stickers import STICKERS
from hearth.store.directory.tables import Table
from hearth.store.directory.templates import TEMPLATES
from hearth.store.directory.threads import THREAD_COUNTS, THREAD_MEMBERS
from hearth.store.directory.undo import UNDO_TABLES
from hearth.store.directory.users import USERS
from hearth.store.directory.webhooks import CROSSPOSTS, WEBHOOK_USES, WEBHOOKS
from hearth.store.directory.welcome import WELCOME_TABLES
from hearth.store.sql.database import Connection

# A new stored type needs a row here, a Table in its resource's file, and a migration. Rows are
# written in this order: a table that follows others (`Table`) stands below them.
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
    OPERATOR_LOG,
    ALERTS,
    STORED_SETTINGS,
    FIGURES,
    EMOJIS,
    EMOJI_IMAGES,
    STICKERS,
    SOUNDS,
    OPEN_POLLS,
    WEBHOOKS,
    WEBHOOK_USES,
    CROSSPOSTS,
    BANS,
    BAN_SWEEPS,
    DEPARTURES,
    AUTOMOD_RULES,
    REPORTS,
    APPEALS,
    *UNDO_TABLES,
    *ERASURE_TABLES,
    *IMPORT_TABLES,
    *DESK_TABLES,
    *AUTHOR_TABLES,
    INVITES,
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
    SAVED_MESSAGES,
    SCHEDULED_MESSAGES,
    SCHEDULED_LOGINS,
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
    DECISIONS,
    MAIL_ADDRESSES,
    LETTERS,
    DIGESTS,
    KNOWN_DEVICES,
    DEVICES,
    DEVICE_USES,
)

_TABLE_OF: dict[type[Struct], Table[Any]] = {table.struct: table for table in TABLES}

Batches = list[tuple[Table[Any], list[Struct]]]
"""Rows by their table."""


def batches(rows: Iterable[Struct]) -> Batches:
    """Group `rows` by table, in order of `TABLES`. Raises TypeError if a type has no table."""
    found: dict[type[Struct], list[Struct]] = {}
    for row in rows:
        found.setdefault(type(row), []).append(row)
    for kind in found:
        if kind not in _TABLE_OF:
            raise TypeError(f"{kind.__name__} has no table in hearth/store/directory/schema.py")
    return [(table, found[kind]) for kind, table in _TABLE_OF.items() if kind in found]


def write(connection: Connection, save: Batches, delete: Batches) -> None:
    """Delete rows, then save others."""
    for table, rows in delete:
        table.delete(connection, rows)
    for table, rows in save:
        table.save(connection, rows)


def greatest_id(connection: Connection) -> int:
    """Return the greatest stored ID that the server made; 0 at first."""
    columns = [(table.name, column) for table in TABLES for column in table.ids]
    rows = [connection.one(f"SELECT max({column}) FROM {name}") for name, column in columns]  # noqa: S608
    return max(row[0] or 0 for row in rows if row)
