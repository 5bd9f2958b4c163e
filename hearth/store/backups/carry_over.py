"""Carries deletions, the operator log and backup settings over into restored metadata.

Both sides are SQLite files of any version.
"""

import logging
import secrets
import sqlite3
import time
from contextlib import closing
from pathlib import Path
from typing import Any

from msgspec.structs import replace

from hearth.core.backups.manifest import KEY_FILE
from hearth.core.encryption import NONCE_BYTES
from hearth.core.imports.authors import ALL_GUILDS, hash_author_id
from hearth.core.imports.bridge.models import CONSENT_EXPIRY_MARKER
from hearth.core.imports.claims.models import ANONYMIZED
from hearth.core.operator.models import OperatorLogEntry
from hearth.core.operator.stamps import BUCKET_TAKEOVER_CURSOR, DOUBT_CURSOR, STAMP_MARKER, Doubt
from hearth.core.operator.stored_settings import decrypt_settings, encrypt_settings
from hearth.core.users.auth.login_methods import RESTORED
from hearth.core.users.auth.models import DELETED, SUSPENDED
from hearth.store.backups.retention_rules import loosen_rules, restart_rules
from hearth.store.metadata.queries.channels import mark_purges_sql
from hearth.store.sql.sqlite_tools import column_names

logger = logging.getLogger(__name__)

_CORRUPTION_CODES = sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB
_LEGACY_COLUMNS = "id, at_ms, uid, action, target_id"
"""The operator log had only these before the console."""

_DELETED = f"user_id FROM accounts WHERE disabled = {DELETED}"

_NEW_OWNER_SQL = f"""
SELECT u.id FROM users u
LEFT JOIN accounts a ON a.user_id = u.id
LEFT JOIN members m ON m.user_id = u.id AND m.guild_id = :guild
WHERE coalesce(a.disabled, 0) <> {DELETED} AND (u.id = :later OR a.operator OR m.user_id)
ORDER BY u.id <> :later, u.bot, NOT coalesce(a.operator, 0), m.joined_at_ms NULLS LAST, u.id
"""  # noqa: S608


def readonly_uri(path: Path) -> str:
    """Return the SQLite URI that opens a live database read-only."""
    return f"{path.absolute().as_uri()}?mode=ro"


def immutable_uri(path: Path) -> str:
    """Return the SQLite URI that opens a backup without creating WAL files."""
    return f"{readonly_uri(path)}&immutable=1"


def find_revived(newer: str, older: str, key: bytes | None = None) -> tuple[list[int], bool]:
    """Return the accounts that only `newer` has deleted, as far as damaged data can tell.

    The second value says whether `older` shows an imported author who has asked for deletion, or
    loses an objection. `key` is the server's key if both have the same one: objections then stay.
    """
    accounts: list[int] = []
    try:
        with closing(_open(newer)) as new, closing(_open(older)) as old:
            accounts = _deleted_since(new, old)
            authors = dict(_select(old, "imported_authors", "id, state FROM imported_authors"))
            hidden = _select(new, "imported_authors", "id, state FROM imported_authors WHERE state")
            known = dict(_select(old, "objections", "mark, state FROM objections"))
            objections = dict(_select(new, "objections", "mark, state FROM objections"))
            if key is not None and _columns(old, "objections"):
                known = objections | _author_states(old, key)
    except sqlite3.DatabaseError as error:
        logger.warning("deletions not compared reason=%s", error)
        return accounts, False
    is_shown = any(authors.get(id, state) < state for id, state in hidden)
    return accounts, is_shown or any(
        known.get(mark, 0) < state for mark, state in objections.items()
    )


def _author_states(sql: sqlite3.Connection, key: bytes) -> dict[str, int]:
    """Return the lowest state of the imported authors that each mark of an objection would hit."""
    selected = "mark, foreign_id, state FROM imported_authors ORDER BY state DESC"
    states: dict[str, int] = {}
    for mark, foreign_id, state in _select(sql, "imported_authors", selected):
        states[mark] = state
        if foreign_id is not None:
            states[hash_author_id(key, ALL_GUILDS, foreign_id)] = state
    return states


def get_shared_key(newer: Path, older: Path) -> bytes | None:
    """Return the server's key if two data directories have the same one."""
    try:
        key = (newer / KEY_FILE).read_bytes()
        return key if key == (older / KEY_FILE).read_bytes() else None
    except FileNotFoundError:
        return None


def is_outdated(candidate: str, backup: str, *, was_idle: bool) -> bool:
    """Return whether metadata is older than a backup's, as far as damaged data can tell.

    The operator log only grows, and survives copying. `was_idle` says that `candidate` was last
    written before the backup, so a deletion that only it has was taken back.
    """
    latest = "at_ms FROM operator_log ORDER BY at_ms DESC LIMIT 1"
    try:
        with closing(_open(candidate)) as new, closing(_open(backup)) as old:
            if _select(new, "operator_log", latest) < _select(old, "operator_log", latest):
                return True
            return was_idle and bool(_deleted_since(new, old))
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error)
        return False


def carry_objections(newer: str, older: Path) -> bool:
    """Copy the objections to imports into `older`, if it has their table. The stricter one wins.

    Return False if damage prevents it. Raises OSError.
    """
    uri = f"{older.absolute().as_uri()}?mode=rw"
    try:
        with closing(_open(newer)) as new:
            rows = _select(new, "objections", "mark, state FROM objections")
        if rows:
            with closing(_open(uri)) as old, old:
                if _columns(old, "objections"):
                    old.executemany(
                        "INSERT INTO objections (mark, state) VALUES (?, ?)"
                        " ON CONFLICT (mark) DO UPDATE SET state = max(state, excluded.state)",
                        rows,
                    )
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error, "list of objections")
        return False
    return True


def carry_deletions(newer: str, older: Path, key: bytes) -> int | None:
    """Keep accounts and imported authors deleted in `older`. Both have the server key `key`.

    The accounts lose their access here. Every version then finishes the deletion at its next start,
    as it does after a crash. Return their number, or None if damage prevents it. Raises OSError.
    """
    uri = f"{older.absolute().as_uri()}?mode=rw"
    has_objections = carry_objections(newer, older)
    try:
        with closing(_open(newer)) as new, closing(_open(uri)) as old, old:
            if not _columns(old, "accounts"):
                return None if _deleted_since(new, old) else 0
            ids = [(id,) for id in _deleted_since(new, old)]
            old.executemany(
                f"INSERT INTO accounts (user_id, disabled) VALUES (?, {DELETED})"  # noqa: S608
                " ON CONFLICT (user_id) DO UPDATE SET disabled = excluded.disabled",
                ids,
            )
            for table in ("tokens", "credentials", "links"):
                old.executemany(f"DELETE FROM {table} WHERE user_id = ?", ids)  # noqa: S608
            if ids:
                _replace_owners(new, old)
                _revoke_webhooks(new, old, {id for (id,) in ids})
            _extend_objections(old, key)
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error, "list of deleted accounts")
        return None
    return len(ids) if has_objections else None


def postpone_retention(restored: Path, *newer: str) -> list[str]:
    """Keep the looser of the restored and `newer` rules, and restart their grace periods.

    Return the lines that warn the operator of the rules that remain. Raises OSError.
    """
    uri = f"{restored.absolute().as_uri()}?mode=rw"
    for source in newer:
        try:
            with closing(_open(source)) as new, closing(_open(uri)) as old, old:
                loosen_rules(new, old)
        except sqlite3.DatabaseError as error:
            tolerate_corruption(error, "list of retention rules")
    try:
        with closing(_open(uri)) as sql, sql:
            rules = restart_rules(sql)
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error, "retention grace period")
        return []
    warning = (
        "Retention rules resume 24 hours after the server starts, and permanently delete restored"
        " content that is too old. To keep it, change them before then."
    )
    return [warning, *rules] if rules else []


def unpublish_channels(restored: Path, *newer: str) -> list[str]:
    """Take restored channels off the web, and keep the authors' `newer` choices.

    Deleted messages and old permissions are back, so a manager must decide again. Return the lines
    that tell the operator, who also gets an alert. Raises OSError.
    """
    text = "Restoring older data turned off the public archive of every channel."
    remedy = (
        "Ask community managers to repeat recent deletions, have members check their privacy"
        " settings, and publish again. Then clear the alert in the console."
    )
    consents = "guild_id, user_id, choice FROM archive_consents"
    choices: list[Any] = []
    for source in newer:
        try:
            with closing(_open(source)) as new:
                choices += _select(new, "archive_consents", consents)
        except sqlite3.DatabaseError as error:
            tolerate_corruption(error, "list of archive consents")
    try:
        with closing(_open(f"{restored.absolute().as_uri()}?mode=rw")) as sql, sql:
            if not _columns(sql, "archive_consents"):
                return []
            sql.executemany(
                "REPLACE INTO archive_consents (guild_id, user_id, choice)"
                " SELECT g.id, u.id, ? FROM guilds g, users u WHERE g.id = ? AND u.id = ?",
                # If sources disagree, the strictest choice sorts last.
                sorted((choice, guild_id, user_id) for guild_id, user_id, choice in choices),
            )
            # A row keeps the choice in a user's settings, where they can repeat a lost opt-out.
            sql.execute(
                "INSERT OR IGNORE INTO archive_consents SELECT guild_id, user_id, 'new' FROM"
                " (SELECT guild_id, user_id FROM members"
                " UNION SELECT guild_id, user_id FROM departures)"
                " WHERE guild_id IN (SELECT guild_id FROM channels WHERE published = 1)"
            )
            if not sql.execute("UPDATE channels SET published = 0 WHERE published = 1").rowcount:
                return []
            alert = "public-archive", text, remedy, int(time.time() * 1000)
            sql.execute("REPLACE INTO alerts VALUES (?, ?, ?, ?, 0)", alert)
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error, "list of published channels")
        return []
    return [f"{text} {remedy}"]


def pause_bridges(restored: Path) -> list[str]:
    """Keep restored data from posting to Discord again. Return the operator's warning.

    Since the backup, queued messages may have crossed, and members opted out. Raises OSError.
    """
    try:
        with closing(_open(f"{restored.absolute().as_uri()}?mode=rw")) as sql, sql:
            if not _columns(sql, "bridged_channels"):
                return []
            sql.execute("UPDATE channels SET bridge = NULL WHERE bridge NOT NULL")
            sql.execute(
                "REPLACE INTO cursors (consumer, n) SELECT DISTINCT ? || guild_id, ?"
                " FROM bridged_channels WHERE state <> 'finished'",
                (CONSENT_EXPIRY_MARKER, int(time.time() * 1000)),
            )
            sql.execute(
                "UPDATE bridged_channels SET reason = 'restored'"
                " WHERE state = 'off' AND first_id > 0"
            )
            paused = sql.execute(
                "UPDATE bridged_channels SET state = 'paused', reason = 'restored'"
                " WHERE state IN ('starting', 'live', 'paused') AND reason <> 'channel_deleted'"
            ).rowcount
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error, "list of bridged channels")
        return []
    text = "The bridge to Discord is paused. Ask the community's owner to resume its channels."
    return [text] if paused else []


def carry_stamps(newer: str, older: Path) -> None:
    """Let data that an operator has restored in place keep its bucket and backup destination.

    If damage prevents this, the operator gets an alert for each. Raises OSError.
    """
    selected = f"consumer, n FROM cursors WHERE consumer LIKE '{STAMP_MARKER}%'"
    try:
        with closing(_open(newer)) as new:
            rows = _select(new, "cursors", selected)
        if rows:
            with closing(_open(f"{older.absolute().as_uri()}?mode=rw")) as old, old:
                old.executemany("INSERT OR REPLACE INTO cursors (consumer, n) VALUES (?, ?)", rows)
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error, "list of stamps")


def mark_as_restored(restored: Path) -> None:
    """Make data unconfirmed, because the server that it came from may still run. Raises OSError."""
    try:
        with closing(_open(f"{restored.absolute().as_uri()}?mode=rw")) as sql, sql:
            rows = (DOUBT_CURSOR, Doubt.RESTORED.value), (BUCKET_TAKEOVER_CURSOR, 0)
            sql.executemany("INSERT OR REPLACE INTO cursors (consumer, n) VALUES (?, ?)", rows)
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error, "mark of a restore")


def carry_refresh_tokens(restored: Path, *newer: str) -> list[str]:
    """Make providers confirm their accounts again, and return a warning about that. Raises OSError.

    Tokens and locks are taken from `newer` data. Every token counts as possibly used.
    """
    try:
        with closing(_open(f"{restored.absolute().as_uri()}?mode=rw")) as old:
            if "sent_at_ms" not in _columns(old, "identities"):
                return []
            for source in newer:
                with closing(_open(source)) as new, old:
                    if "sent_at_ms" in _columns(new, "identities"):
                        _carry_identities(new, old)
            with old:  # A grace period that has run out since the backup must not lock at once.
                old.execute(
                    "UPDATE identities SET sent_at_ms = ?, unconfirmed_since_ms = NULL"
                    " WHERE refresh_token NOT NULL OR unconfirmed_since_ms NOT NULL",
                    [RESTORED],
                )
            query = "SELECT count(*) FROM identities WHERE sent_at_ms = ? AND NOT locked"
            (count,) = old.execute(query, [RESTORED]).fetchone()
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error, "list of refresh tokens")
        return []
    text = (
        f"Single sign-on accounts to confirm again: {count}. If the provider rejects an account's"
        " token, its user must log in there within sso.ID.grace_hours of the next start, or be"
        " locked. Users whom the provider has removed since can have access until then. An alert"
        " will give the date."
    )
    return [text] if count else []


def _carry_identities(new: sqlite3.Connection, old: sqlite3.Connection) -> None:
    """Take over newer tokens, and keep out the users whom a provider has locked since."""
    old.executemany(
        "UPDATE identities SET refresh_token = ? WHERE id = ? AND NOT locked",
        new.execute("SELECT refresh_token, id FROM identities WHERE refresh_token NOT NULL"),
    )
    for id, user_id in new.execute("SELECT id, user_id FROM identities WHERE locked"):
        if old.execute(
            "UPDATE identities SET locked = 1, refresh_token = NULL, unconfirmed_since_ms = NULL"
            " WHERE id = ? AND NOT EXISTS (SELECT 1 FROM accounts a"
            " WHERE a.user_id = identities.user_id AND a.disabled IN (?, ?))",
            [id, SUSPENDED, DELETED],
        ).rowcount:
            old.execute(
                "INSERT INTO accounts (user_id, disabled) VALUES (?, ?)"
                " ON CONFLICT (user_id) DO UPDATE SET disabled = excluded.disabled",
                [user_id, SUSPENDED],
            )
            old.execute("DELETE FROM tokens WHERE user_id = ?", [user_id])


def _deleted_since(new: sqlite3.Connection, old: sqlite3.Connection) -> list[int]:
    deleted = {*_select(new, "accounts", _DELETED)} - {*_select(old, "accounts", _DELETED)}
    return sorted(id for (id,) in deleted.intersection(_select(old, "users", "id FROM users")))


def _replace_owners(new: sqlite3.Connection, old: sqlite3.Connection) -> None:
    """Give each guild of a deleted account to its later owner, an operator or its oldest member."""
    later = dict(_select(new, "guilds", "id, owner_id FROM guilds"))
    orphans = f"id FROM guilds WHERE owner_id IN (SELECT {_DELETED})"
    for (guild_id,) in _select(old, "guilds", orphans):
        new_owner = old.execute(
            _NEW_OWNER_SQL, {"guild": guild_id, "later": later.get(guild_id, 0)}
        ).fetchone()
        if new_owner is None:
            old.execute(mark_purges_sql("guild_id = ?"), (guild_id,))
            old.execute("DELETE FROM guilds WHERE id = ?", (guild_id,))
            continue
        params = new_owner[0], guild_id
        old.execute("UPDATE guilds SET owner_id = ? WHERE id = ?", params)
        old.execute("DELETE FROM bans WHERE user_id = ? AND guild_id = ?", params)
        old.execute(
            "INSERT OR IGNORE INTO members (user_id, guild_id, joined_at_ms) VALUES (?, ?, ?)",
            (*params, int(time.time() * 1000)),
        )


def _revoke_webhooks(new: sqlite3.Connection, old: sqlite3.Connection, user_ids: set[int]) -> None:
    """Repeat the deletions and takeovers of deleted accounts' webhooks.

    A deletion erases the sanction that paused them, so they would work again.
    """
    selected = "id, user_id, application_id, token_hash FROM webhooks"
    later = {id: rest for id, *rest in _select(new, "webhooks", selected)}
    for id, user_id in _select(old, "webhooks", "id, user_id FROM webhooks"):
        if user_id not in user_ids:
            continue
        if id not in later:
            old.execute("DELETE FROM webhooks WHERE id = ?", [id])
        elif later[id][0] != user_id:
            if "former_user_id" in _columns(old, "webhooks"):
                old.execute(
                    "UPDATE webhooks SET former_user_id = coalesce(former_user_id, user_id)"
                    " WHERE id = ?",
                    [id],
                )
            old.execute(
                "UPDATE webhooks SET user_id = (SELECT id FROM users WHERE id = ?),"
                " application_id = ?, token_hash = ? WHERE id = ?",
                [*later[id], id],
            )


def _extend_objections(sql: sqlite3.Connection, key: bytes) -> None:
    """Apply server-wide import objections to each matching imported author."""
    states = dict(_select(sql, "objections", "mark, state FROM objections"))
    authors = "mark, foreign_id FROM imported_authors WHERE foreign_id IS NOT NULL"
    for mark, foreign_id in _select(sql, "imported_authors", authors):
        if (state := states.get(hash_author_id(key, ALL_GUILDS, foreign_id), 0)) > max(
            states.get(mark, 0), ANONYMIZED
        ):
            sql.execute("REPLACE INTO objections (mark, state) VALUES (?, ?)", (mark, state))


def read_log_entries(source: str) -> list[OperatorLogEntry] | None:
    """Return the operator log of a file, or None if it is damaged. Raises OSError."""
    try:
        with closing(_open(source)) as sql:
            return _read_entries(sql)
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error)
        return None


def carry_operator_log(newer: str, older: Path) -> bool:
    """Copy the operator log into `older`, whose entries with the same IDs it replaces.

    Return False if damage prevents it: damage may be the reason to go back. Raises OSError.
    """
    uri = f"{older.absolute().as_uri()}?mode=rw"
    try:
        with closing(_open(newer)) as new, closing(_open(uri)) as old, old:
            if not (columns := _columns(old, "operator_log")):
                return False
            known = {id for (id,) in _select(old, "users", "id FROM users")}
            rows: list[tuple[Any, ...]] = []
            for entry in _read_entries(new):
                summary, user_id = entry.summary, entry.person_id
                by = f" (by account {user_id})"  # A name would outlast the account's deletion.
                if user_id and user_id not in known and not summary.endswith(by):
                    summary += by
                if "summary" in columns:
                    action, more = entry.action, (user_id, summary, entry.refused)
                else:
                    action, more = _flatten_entry(entry), ()
                rows.append((entry.id, entry.at_ms, entry.uid, action, entry.target_id, *more))
            into = _LEGACY_COLUMNS + ", person_id, summary, refused" * ("summary" in columns)
            placeholders = ", ".join("?" for _ in into.split(","))
            old.executemany(f"REPLACE INTO operator_log ({into}) VALUES ({placeholders})", rows)  # noqa: S608
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error)
        return False
    return True


def carry_backup_settings(newer: str, older: Path, key: bytes, also: tuple[str, ...] = ()) -> None:
    """Give `older` the console's backup settings from `newer`, and those named in `also`.

    Every version ignores the settings that it does not know. Raises OSError.
    """
    uri = f"{older.absolute().as_uri()}?mode=rw"
    try:
        with closing(_open(newer)) as new, closing(_open(uri)) as old, old:
            (changes, current), (revision, earlier) = (
                _read_settings(new, key),
                _read_settings(old, key),
            )
            if changes and current is None:
                raise OSError("The backup settings are damaged.")
            if current is None:
                return
            kept = ("backups.", *also)
            values = {k: v for k, v in (earlier or {}).items() if not k.startswith(kept)}
            values |= {k: v for k, v in current.items() if k.startswith(kept)}
            row = revision + 1, encrypt_settings(key, values, secrets.token_bytes(NONCE_BYTES))
            old.execute(
                "REPLACE INTO stored_settings (id, revision, content) VALUES (1, ?, ?)", row
            )
    except sqlite3.DatabaseError as error:
        raise OSError(f"The backup settings cannot be carried over: {error}.") from error


def _read_settings(sql: sqlite3.Connection, key: bytes) -> tuple[int, dict[str, Any] | None]:
    """Return the revision of the console's settings, and their values if they can be read."""
    rows = _select(sql, "stored_settings", "revision, content FROM stored_settings WHERE id = 1")
    return (rows[0][0], decrypt_settings(key, rows[0][1])) if rows else (0, None)


def _flatten_entry(entry: OperatorLogEntry) -> str:
    """Fold the fields that the legacy table lacks into the entry's action."""
    actor = f"by account {entry.person_id}" if entry.person_id else ""
    return ", ".join(filter(None, (entry.action, entry.summary, actor, "failed" * entry.refused)))


def store_alert(restored: Path, key: str, text: str, remedy: str) -> None:
    """Store an alert in restored metadata, if its version has alerts. Raises OSError."""
    try:
        with closing(sqlite3.connect(restored)) as sql, sql:
            if _columns(sql, "alerts"):
                alert = key, text, remedy, int(time.time() * 1000)
                sql.execute("REPLACE INTO alerts VALUES (?, ?, ?, ?, 0)", alert)
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error, "list of alerts")


def tolerate_corruption(error: sqlite3.DatabaseError, subject: str = "operator log") -> None:
    """Log an error that damage has caused. Raise any other as OSError."""
    if getattr(error, "sqlite_errorcode", sqlite3.SQLITE_CORRUPT) & 0xFF not in _CORRUPTION_CODES:
        raise OSError(f"The {subject} cannot be carried over: {error}.") from error
    logger.warning("%s not carried over reason=%s", subject, error)


def _read_entries(sql: sqlite3.Connection) -> list[OperatorLogEntry]:
    columns = _columns(sql, "operator_log")
    names = [field for field in OperatorLogEntry.__struct_fields__ if field in columns]
    rows = _select(sql, "operator_log", f"{', '.join(names)} FROM operator_log")
    records = (dict[str, Any](zip(names, row, strict=True)) for row in rows)
    entries = (OperatorLogEntry(**entry) for entry in records)
    return [replace(entry, refused=bool(entry.refused)) for entry in entries]


def _open(uri: str) -> sqlite3.Connection:
    sql = sqlite3.connect(uri, uri=True)
    sql.execute("PRAGMA foreign_keys = ON")  # A dangling row would fail the next migration.
    return sql


def _columns(sql: sqlite3.Connection, table: str) -> set[str]:
    return set(column_names(sql, table))


def _select(sql: sqlite3.Connection, table: str, selected: str) -> list[Any]:
    """Return the rows of SELECT `selected`, or none if this version lacks the table."""
    return sql.execute(f"SELECT {selected}").fetchall() if _columns(sql, table) else []
