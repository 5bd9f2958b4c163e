"""Tells the operator and the guilds' owners what a repair has lost and locked."""

# ruff: noqa: S608
import time
from collections.abc import Iterator, Sequence
from itertools import count

import msgspec
from msgspec import Struct

from hearth.core.cluster.partitions import partition_of
from hearth.core.guilds.audit_log import AuditAction, AuditEntry
from hearth.core.guilds.channels import ChannelType
from hearth.core.i18n.negotiation import get_translations
from hearth.core.ids import first_id
from hearth.core.messages.models import Message, MessageType, WebhookOrigin
from hearth.core.operator.models import REPAIR_FILES_ALERT, Alert
from hearth.core.outbox import OutboxEntry
from hearth.store.metadata import schema
from hearth.store.metadata.queries.assets import BLOB_COLUMNS
from hearth.store.metadata.queries.channels import IS_DELETED
from hearth.store.repair.metadata.draft import Draft
from hearth.store.repair.metadata.fill import LOST, REBUILT, RESTORED
from hearth.store.repair.metadata.locks import MAX_NAMES, AppliedLock, name_row
from hearth.store.repair.metadata.policies import POLICIES
from hearth.store.repair.report import RepairReport
from hearth.store.sql.sqlite import SqliteConnection

LOCKS_ALERT = "repair-locks"

_IMPORT_TABLES = "import", "bridge", "author_sweeps", "objections"
"""Prefixes of the tables that matter only after an import."""


def report_advice(draft: Draft, report: RepairReport) -> None:
    """Add each remedy for a loss that no lock covers, once."""
    unused = () if _may_have_imported(draft) else _IMPORT_TABLES
    labels: dict[str, list[str]] = {}
    for table, policy in POLICIES.items():
        if not (policy.advice and (draft.outcomes[table] or draft.has_gaps(table))):
            continue
        if table.startswith(unused) and not draft.outcomes[table]:
            report.details.append(f"Some {policy.label} may be missing. {policy.advice}")
        else:
            labels.setdefault(policy.advice, []).append(policy.label)
    for advice, names in labels.items():
        report.lines.append(f"Some {' or '.join(names)} may be missing. {advice}")


def report_tables(draft: Draft, report: RepairReport) -> None:
    """Add a line for each table with replaced or lost rows, and one for those with gaps."""
    for table, policy in POLICIES.items():
        outcomes = draft.outcomes[table]
        for outcome, number in outcomes.items():
            names = _name_rows(draft, table, outcome)
            line = f"{policy.label[0].upper()}{policy.label[1:]} {outcome}: {number}{names}."
            if outcome == REBUILT and policy.placeholder_note:
                line += f" {policy.placeholder_note}"
            if outcome == RESTORED:
                report.lines.append(line)
            else:
                report.add_loss(line)
    if labels := [policy.label for table, policy in POLICIES.items() if draft.has_gaps(table)]:
        report.add_loss("Other records may be lost without a trace.")
        report.details.append(f"An unknown number of these may be lost: {'; '.join(labels)}.")


def leave_notices(draft: Draft, locks: Sequence[AppliedLock], report_path: str) -> None:
    """Store alerts for the operator, and audit log entries and a message for each owner."""
    now_ms = int(time.time() * 1000)
    connection = SqliteConnection(draft.sql)
    ids = count(max(first_id(now_ms), schema.max_id(connection, keys_only=True) + 1))
    rows: list[Struct] = []
    if locks:
        text = "A repair has locked some accounts or places, because it lost their settings."
        remedy = f"Follow the steps in {report_path}. Then clear this alert."
        rows.append(Alert(key=LOCKS_ALERT, text=text, remedy=remedy, raised_at_ms=now_ms))
    if any(_may_lack_blobs(draft, table) for table, _ in BLOB_COLUMNS):
        text = "A repair has lost the records of some files, so Hearth keeps all unused files."
        remedy = f"See {report_path}. Clear this alert to let Hearth delete unused files again."
        rows.append(Alert(key=REPAIR_FILES_ALERT, text=text, remedy=remedy, raised_at_ms=now_ms))
    for lock in locks:
        rows += (
            AuditEntry(
                id=next(ids),
                guild_id=guild_id,
                user_id=None,
                action_type=AuditAction.GUILD_UPDATE,
                target_id=guild_id,
                reason=f"Repair after disk damage. {text}",
            )
            for guild_id, text in lock.by_guild.items()
        )
    for guild_id in {guild_id for lock in locks for guild_id in lock.by_guild}:
        rows += _mention_owner(draft, guild_id, next(ids))
    schema.write(connection, schema.group_by_table(rows), [])


def _may_have_imported(draft: Draft) -> bool:
    query = "SELECT 1 FROM users WHERE imported_in NOT NULL UNION ALL SELECT 1 FROM origins LIMIT 1"
    return draft.has_gaps("users") or any(draft.select(query))


def _name_rows(draft: Draft, table: str, outcome: str) -> str:
    rows = draft.placeholders[table] if outcome == REBUILT else []
    if outcome == LOST:
        rows = draft.select(f"SELECT * FROM doubted_{table} WHERE _unsure = '' LIMIT {MAX_NAMES}")
    names = sorted({name_row(draft, row) for row in rows} - {""})
    return f" (this affects {', '.join(names)})" if names else ""


def _may_lack_blobs(draft: Draft, table: str) -> bool:
    query = f"SELECT 1 FROM doubted_{table} WHERE _unsure = '' OR _unsure LIKE '%blob%' LIMIT 1"
    return draft.has_gaps(table) or any(draft.select(query))


def _mention_owner(draft: Draft, guild_id: int, id: int) -> Iterator[OutboxEntry]:
    """Yield the step that posts a safety alert at the next start, if there is a text channel."""
    query = (
        "SELECT channels.id, g.owner_id, preferred_locale FROM guilds g"
        " JOIN channels ON guild_id = g.id"
        f" WHERE g.id = ? AND type = {ChannelType.GUILD_TEXT:d} AND NOT {IS_DELETED}"
        " ORDER BY channels.id IS NOT safety_alerts_channel_id,"
        " channels.id IS NOT public_updates_channel_id, channels.id IS NOT system_channel_id,"
        " position LIMIT 1"
    )
    for channel_id, owner_id, locale in draft.sql.execute(query, [guild_id]):
        message = Message(
            id=id,
            channel_id=channel_id,
            author_id=guild_id,
            type=MessageType.DEFAULT,
            content=f"{get_translations(locale).repair_alert}\n<@{owner_id}>",
            mentions=(owner_id,),
            via=WebhookOrigin(guild_id, name="Hearth"),
        )
        yield OutboxEntry(
            id=id,
            partition_id=partition_of(guild_id),
            operation="post_system_message",
            params={"channel_id": channel_id},
            body=msgspec.msgpack.encode(message),
        )
