"""Keeps a restore or rollback from widening access, and lists what it has kept for the operator.

`choices.py` keeps revoked credentials, which no operator should bring back.
"""

# ruff: noqa: S608
import secrets
import sqlite3
from contextlib import closing
from pathlib import Path

import msgspec
from msgspec.structs import asdict

from hearth.core.backups.restrictions import (
    RESTRICTIONS_ALERT,
    RESTRICTIONS_REMEDY,
    NamedRestriction,
    summarize,
)
from hearth.core.backups.stricter import SETTINGS
from hearth.core.encryption import NONCE_BYTES
from hearth.core.operator.stored_settings import decrypt_settings, encrypt_settings
from hearth.core.users.auth.models import ACTIVE, DELETED, SUSPENDED
from hearth.store.backups.carry_over import store_alert, tolerate_corruption
from hearth.store.backups.comparison import Comparison
from hearth.store.backups.guild_restrictions import keep_guild_restrictions

RESTRICTIONS_NOT_KEPT = "Later bans, removals and permission changes are undone."

_ACTIVE_OPERATORS = f"SELECT user_id FROM {{}} WHERE operator AND disabled = {ACTIVE}"
_LIFT_BY_HAND = "The usual controls lift each of them. Then clear this alert."


def keep_restrictions(
    restored: Path,
    newer: str,
    key: bytes,
    *,
    continues: bool = True,
    is_rollback: bool = False,
) -> list[str]:
    """Make `restored` at least as strict as the `newer` metadata. Both have the server key `key`.

    `continues` says that `newer` descends from the backup, and `is_rollback` that the version which
    wrote `restored` will run it. Return the lines for the operator, who also gets an alert. Raises
    OSError.
    """
    try:
        uri = f"{restored.absolute().as_uri()}?mode=rw"
        with closing(sqlite3.connect(uri, uri=True)) as sql, sql:
            sql.execute("PRAGMA foreign_keys = ON")
            sql.execute("PRAGMA temp_store = MEMORY")
            data = Comparison(sql, newer, continues=continues)
            keep_guild_restrictions(data)
            _keep_suspensions(data)
            _keep_operators(data)
            reverted = _keep_settings(data, key)
            named = _add_names(data)
            can_lift = _store(data, is_rollback=is_rollback)
    except (sqlite3.DatabaseError, msgspec.DecodeError) as error:
        if isinstance(error, sqlite3.DatabaseError):
            tolerate_corruption(error, "list of restrictions")
        remedy = "Repeat those that matter. Then clear this alert."
        store_alert(restored, RESTRICTIONS_ALERT, RESTRICTIONS_NOT_KEPT, remedy)
        return [RESTRICTIONS_NOT_KEPT]
    lines: list[str] = []
    if named:
        remedy = RESTRICTIONS_REMEDY if can_lift else _LIFT_BY_HAND
        store_alert(restored, RESTRICTIONS_ALERT, summarize(named), remedy)
        lines += summarize(named, max_names=len(named)), remedy
    warnings: list[str] = []
    if data.unreadable:
        warnings.append(
            f"These newer tables are damaged: {', '.join(data.unreadable)}. Their changes are"
            " lost, so communities may be locked."
        )
    if reverted:
        warnings.append(f"These console settings have their old value: {', '.join(reverted)}.")
    if warnings:
        remedy = "Repeat the changes that matter. Then clear this alert."
        store_alert(restored, "restore-settings", " ".join(warnings), remedy)
    return lines + warnings


def list_active_operators(source: str) -> set[int] | None:
    """Return the operators in the metadata at a URI, or None if it is damaged. Raises OSError."""
    try:
        with closing(sqlite3.connect(source, uri=True)) as sql:
            return {id for (id,) in sql.execute(_ACTIVE_OPERATORS.format("accounts"))}
    except sqlite3.DatabaseError as error:
        tolerate_corruption(error, "list of operators")
        return None


def _keep_suspensions(data: Comparison) -> None:
    """Keep accounts suspended. `carry_refresh_tokens` keeps the locks of providers."""
    if not data.has("accounts"):
        return
    suspended = data.ids(
        f"SELECT user_id FROM later_accounts WHERE disabled = {SUSPENDED} AND user_id IN people"
        f" EXCEPT SELECT user_id FROM main.accounts WHERE disabled IN ({SUSPENDED}, {DELETED})"
    )
    if "locked" in data.list_columns("main.identities"):
        suspended -= {row["user_id"] for row in data.later("identities") if row.get("locked")}
    for user_id in sorted(suspended):
        account = {"user_id": user_id}
        data.insert("accounts", account)
        data.update("accounts", account, {"disabled": SUSPENDED})
        data.sql.execute("DELETE FROM main.tokens WHERE user_id = ?", [user_id])
        data.record("suspension", account, None, None)


def _keep_operators(data: Comparison) -> None:
    """Remove the former operators. If that leaves none, their successors stay."""
    if not data.has("accounts"):
        return
    former = data.ids(
        "SELECT user_id FROM main.accounts WHERE operator AND user_id IN people"
        " EXCEPT SELECT user_id FROM later_accounts WHERE operator"
    )
    for user_id in sorted(former):
        data.update("accounts", {"user_id": user_id}, {"operator": 0})
        data.record("operator", {"user_id": user_id}, None, None)
    if data.ids(_ACTIVE_OPERATORS.format("main.accounts")):
        return
    for user_id in data.ids(f"{_ACTIVE_OPERATORS.format('later_accounts')} AND user_id IN people"):
        data.insert("accounts", {"user_id": user_id})
        data.update("accounts", {"user_id": user_id}, {"operator": 1})


def _keep_settings(data: Comparison, key: bytes) -> list[str]:
    """Keep the stricter console settings. Return the names of the others that go back."""
    old_row = next(iter(data.rows("stored_settings")), None)
    new_row = next(iter(data.later("stored_settings")), None)
    old = (old_row and decrypt_settings(key, old_row["content"])) or {}
    new = decrypt_settings(key, new_row["content"]) if new_row else {}
    if new is None:
        data.unreadable.append("stored_settings")
        new = old | {"registration.mode": "closed"}
    values = dict(old)
    for name, setting in SETTINGS.items():
        before = old.get(name, setting.default)
        value = setting.stricter(before, new.get(name, setting.default))
        if value != before:
            values[name] = value
            data.record("setting", {"name": name}, old.get(name), value)
    if values != old:
        nonce = secrets.token_bytes(NONCE_BYTES)
        content = encrypt_settings(key, values, nonce)
        revision = old_row["revision"] + 1 if old_row else 1
        data.sql.execute("REPLACE INTO main.stored_settings VALUES (1, ?, ?)", (revision, content))
    defaults = {name: setting.default for name, setting in SETTINGS.items()}
    values, new = defaults | values, defaults | new
    return sorted(name for name in values | new if values.get(name) != new.get(name))


def _add_names(data: Comparison) -> list[NamedRestriction]:
    query = (
        "SELECT (SELECT username FROM main.users WHERE id = ?),"
        " (SELECT name FROM main.guilds WHERE id = ?)"
    )
    named: list[NamedRestriction] = []
    for each in data.kept:
        username, guild_name = data.sql.execute(query, (each.user_id, each.guild_id)).fetchone()
        named.append(NamedRestriction(each.id, each.kind, each.name, username, guild_name))
    return named


def _store(data: Comparison, *, is_rollback: bool) -> bool:
    """Store the list. Return whether the version that runs the data can show it."""
    if data.list_columns("main.kept_restrictions"):
        # The backup's own list is from an earlier restore, and partly decided since.
        data.sql.execute(
            "DELETE FROM main.kept_restrictions"
            " WHERE id NOT IN (SELECT id FROM later_kept_restrictions)"
        )
        for each in data.kept:
            data.insert("kept_restrictions", asdict(each))
        return True
    if is_rollback or not data.kept or not data.list_columns("main.outbox"):
        return False
    # The first start adds the table, and then runs this step.
    body = msgspec.msgpack.encode({"restrictions": data.kept})
    data.sql.execute(
        "INSERT INTO main.outbox (id, partition_id, operation, params, body)"
        " VALUES (?, 0, 'store_kept_restrictions', '{}', ?)",
        (data.kept[0].id, body),
    )
    return True
