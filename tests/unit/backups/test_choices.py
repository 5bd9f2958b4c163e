"""A restore or rollback keeps users' choices, and names the other decisions that it undoes."""

import gzip
import re
import sqlite3
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from hearth.core.imports.bridge.models import CONSENT_EXPIRY_MARKER
from hearth.core.users.auth.models import DELETED
from hearth.store.backups.carry_over import carry_deletions, readonly_uri
from hearth.store.backups.choices import (
    CHOICES,
    CONSEQUENCES,
    MIN_SUSPICIOUS_ROWS,
    descends_from,
    find_unsupported,
    keep_choices,
    keep_revocations,
    record_gap,
)
from hearth.store.cassandra.bulk.log_file import LogFile
from tests.contract.dumps import CURRENT_SCHEMA, DUMPS, read_dump
from tests.contract.samples.entities import ANN, BOB, BOT, GUILD
from tests.support.earlier_versions import ROLLBACK_FORMATS
from tests.support.paths import GOLDEN_FORMATS, GOLDEN_SCHEMAS

ADD_KEYRING = f"INSERT INTO dm_key_files VALUES ({ANN}, 'c1', 'keyring', 1, NULL, x'01');"
REPLACE_CARD = (
    f"INSERT INTO dm_cards VALUES ({ANN}, 'c2', 'key', 'age1', 1 << 42);"
    f" UPDATE users SET dm_card = 'c2' WHERE id = {ANN};"
    " DELETE FROM dm_key_files WHERE passkey_id NOT NULL;"
    f" INSERT INTO dm_key_files VALUES ({ANN}, 'c2', 'keyring', 1, NULL, x'02')"
)

KEPT = {
    "passwords": ["UPDATE credentials SET password_hash = 'new'"],
    "two-factor authentication": [
        "UPDATE second_factors SET secret = x'01'",
        "DELETE FROM recovery_codes",
        f"INSERT INTO second_factors VALUES ({BOB}, x'01', 0)",
    ],
    "passkeys": ["DELETE FROM passkeys"],
    "DM keys": [
        REPLACE_CARD,
        ADD_KEYRING,
        "UPDATE dm_key_files SET version = 3, data = x'03'",
        "DELETE FROM dm_key_files",
    ],
    "encryption of DMs": [
        "INSERT INTO rosters VALUES (1008, 2, 'next')",
        "UPDATE channels SET roster = 'next' WHERE id = 1008",
        "UPDATE scheduled_messages SET ciphertext = x'01', roster = 'next'",
    ],
    "linked providers": ["DELETE FROM identities"],
    "email addresses": [
        "DELETE FROM mail_addresses",
        "UPDATE mail_addresses SET hash = x'01'",
        "DELETE FROM former_addresses",
    ],
    "security history": [
        f"INSERT INTO security_events (id, user_id, type, alert) VALUES (1, {ANN}, 'login', 1)"
    ],
    "session revocations": ["DELETE FROM tokens"],
    "bot tokens": [f"INSERT INTO tokens (hash, user_id, created_at_ms) VALUES (x'01', {BOT}, 1)"],
    "login link revocations": [
        "DELETE FROM links WHERE user_id",
        "DELETE FROM login_codes",
        "UPDATE login_codes SET token = x'01'",
    ],
    "recovery keys": [f"INSERT INTO links VALUES (x'01', 'recovery', {ANN}, 1)"],
    "calendar addresses": [f"INSERT INTO links VALUES (x'02', 'calendar', {ANN}, 1)"],
    "device removals": ["DELETE FROM devices", "DELETE FROM voice_remotes"],
    "authorized applications": [
        "DELETE FROM authorizations",
        "DELETE FROM access_tokens",
        "DELETE FROM authorization_codes",
    ],
    "application secrets": ["UPDATE applications SET secret_hash = x'01'"],
    "webhook URLs": ["UPDATE webhooks SET token_hash = x'01'"],
    "application settings": [
        "UPDATE applications SET bot_public = NOT bot_public, redirect_uris = '[]'",
        "UPDATE commands SET default_member_permissions = 0",
    ],
    "takeovers of webhooks and bots": [
        f"UPDATE webhooks SET user_id = {BOB}, outlives_creator = NOT outlives_creator",
        f"UPDATE webhooks SET former_user_id = {ANN}",
        "UPDATE integrations SET is_cap_deferred = NOT is_cap_deferred",
    ],
    "invite limits": ["UPDATE invite_targets SET user_ids = '[]'", "UPDATE invites SET uses = 99"],
    "invite revocations": [
        "DELETE FROM invites",
        "DELETE FROM join_requests",
        "DELETE FROM vanity_addresses; UPDATE guilds SET vanity_code = NULL",
    ],
    "template contents": ["UPDATE templates SET channel_ids = '[]'"],
    "template revocations": ["DELETE FROM templates"],
    "settled transfers": ["DELETE FROM owner_actions WHERE NOT is_deletion"],
    "claim code revocations": ["DELETE FROM claim_secrets"],
    "sanctions on Discord": [
        "UPDATE imported_authors SET banned = NOT banned",
        "UPDATE bridge_members SET is_banned = NOT is_banned",
    ],
    "group DM removals": ["DELETE FROM recipients"],
    "blocks and friendships": [
        "DELETE FROM relationships",
        f"REPLACE INTO relationships VALUES ({BOB}, {ANN}, 2, 1, NULL)",
    ],
    "user notes": ["DELETE FROM notes"],
    "deletions of characters": ["DELETE FROM characters"],
    "privacy and notification settings": [
        f"INSERT INTO settings VALUES ({BOB}, 16, x'7b7d')",
        "UPDATE settings SET data = x'7b7d'",
        "UPDATE notification_settings SET muted = NOT muted",
    ],
    "public archive choices": [
        "UPDATE archive_consents SET choice = choice || '!'",
        f"INSERT INTO archive_consents SELECT id, {BOT}, 'none' FROM guilds",
    ],
    "bridge choices": ["UPDATE bridge_consents SET enabled = 0"],
    "channels' bridge settings": ["UPDATE bridged_channels SET state = 'off', skipped_id = 99"],
    "display names and bios": [
        "UPDATE users SET global_name = 'New' WHERE bot",
        "UPDATE accounts SET bio = ''",
        "UPDATE members SET bio = NULL",
    ],
    "account deactivations": ["UPDATE accounts SET disabled = 1"],
    "changes to scheduled messages": [
        "DELETE FROM scheduled_messages",
        "UPDATE scheduled_messages SET content = 'new', public = 0",
    ],
    "email delivery status": ["DELETE FROM letters"],
}

REVERTED = {
    "users who are banned again": "DELETE FROM bans",
    "members with their old roles": "UPDATE members SET roles = '[1]'",
    "roles with their old permissions": "UPDATE roles SET permissions = 1",
    "channels with their old permissions": "UPDATE channels SET overwrites = '[]'",
    "role menus that are lost or reverted": "INSERT INTO role_menus"
    " SELECT id, 1, 2, 3, 0, 0, '[]' FROM guilds",
    "AutoMod rules that are lost or reverted": "UPDATE automod_rules SET enabled = NOT enabled",
    "deleted communities that are back": "INSERT INTO deleted_guilds SELECT id FROM guilds",
    "deleted channels that are back": "INSERT OR IGNORE INTO deleted_channels"
    " SELECT c.id, a.id FROM channels c, moderator_actions a",
    "users with their old username": "UPDATE users SET username = username || '2'",
    "members with their old nickname": "UPDATE members SET nick = 'new'",
    "new accounts that are lost": "INSERT INTO users (id, username, bot, flags)"
    " VALUES (1, 'new', 0, 0)",
    "new reports that are lost": "PRAGMA foreign_keys = OFF; UPDATE reports SET id = id + 1000",
}

Restore = Callable[..., str]


def read_rows(path: Path) -> dict[str, set[Any]]:
    with closing(sqlite3.connect(path)) as sql:
        tables = sql.execute("SELECT name FROM sqlite_schema WHERE type = 'table'").fetchall()
        assert sql.execute("PRAGMA foreign_key_check").fetchall() == []
        return {name: {*sql.execute(f"SELECT * FROM {name}")} for (name,) in tables}


@pytest.fixture
def restore(tmp_path: Path) -> Restore:
    """Restore `older` over `newer`, which differs by a change. Return the report."""
    log = tmp_path / "data.mdb"
    log.write_bytes(gzip.decompress((GOLDEN_FORMATS / "log-6742cc8.mdb.gz").read_bytes()))

    def run(change: str, schema: str = CURRENT_SCHEMA, before: str = "") -> str:
        for name, dump, script in (("older", schema, before), ("newer", CURRENT_SCHEMA, change)):
            with closing(sqlite3.connect(tmp_path / name)) as sql:
                text = read_dump(dump)
                sql.executescript(
                    f"PRAGMA synchronous = OFF; {text} UPDATE accounts SET disabled = 0;"
                    f" UPDATE links SET expires_at_ms = 1 << 50; PRAGMA foreign_keys = ON; {script}"
                )
        newer = [readonly_uri(tmp_path / "newer")]
        return " ".join(keep_choices(tmp_path / "older", log, newer))

    return run


def test_every_choice_has_a_case() -> None:
    assert {each.label for each in CHOICES} == {*KEPT, "message deletions"}
    assert {each.label for each in CONSEQUENCES} == {*REVERTED}


@pytest.mark.parametrize(
    ("label", "change"), [(label, change) for label in KEPT for change in KEPT[label]]
)
def test_a_choice_is_kept(restore: Restore, tmp_path: Path, label: str, change: str) -> None:
    assert restore(change).startswith(f"Kept from the newer data: {label}.")
    assert read_rows(tmp_path / "older") == read_rows(tmp_path / "newer")


@pytest.mark.parametrize("label", REVERTED)
def test_an_undone_decision_is_named(restore: Restore, tmp_path: Path, label: str) -> None:
    assert f"{label} (" in restore(REVERTED[label])
    assert any(label in text for _, text, *_ in read_rows(tmp_path / "older")["alerts"])


@pytest.mark.parametrize(
    ("table", "column", "path"),
    [
        ("users", "avatar", f"avatars/{ANN}"),
        ("accounts", "banner", f"banners/{ANN}"),
        ("members", "avatar", f"guilds/{GUILD}/users/{ANN}/avatars"),
        ("members", "banner", f"guilds/{GUILD}/users/{ANN}/banners"),
    ],
)
@pytest.mark.parametrize("newer", ["NULL", "'new'", "'old'"])
def test_a_removed_image_stays_away(
    restore: Restore, tmp_path: Path, table: str, column: str, path: str, newer: str
) -> None:
    guild_id = GUILD if table == "members" else "NULL"
    before = (
        f"UPDATE {table} SET {column} = 'old'; REPLACE INTO assets"
        f" (path, hash, blob, type, guild_id, user_id) VALUES ('{path}', 'old', x'01', 'png',"
        f" {guild_id}, {ANN})"
    )
    restore(f"UPDATE {table} SET {column} = {newer}", before=before)
    rows = read_rows(tmp_path / "older")
    is_unchanged = newer == "'old'"
    assert any("old" in row for row in rows[table]) == is_unchanged
    assert any(row[0] == path for row in rows["assets"]) == is_unchanged


def test_a_group_dm_keeps_its_newer_owner(restore: Restore, tmp_path: Path) -> None:
    group = (
        f"INSERT INTO channels (id, type, name, owner_id) VALUES (7, 3, '', {ANN});"
        "INSERT INTO recipients (channel_id, user_id, joined_at_ms) SELECT 7, id, id FROM users;"
    )
    leave = f"DELETE FROM recipients WHERE channel_id = 7 AND user_id = {ANN}"
    restore(f"{group} {leave}; UPDATE channels SET owner_id = {BOT} WHERE id = 7", before=group)
    assert read_rows(tmp_path / "older") == read_rows(tmp_path / "newer")


def test_each_group_dm_gets_its_own_newer_owner(restore: Restore, tmp_path: Path) -> None:
    groups = (
        "INSERT INTO channels (id, type, name, owner_id)"
        f" VALUES (7, 3, '', {ANN}), (8, 3, '', {ANN});"
        "INSERT INTO recipients (channel_id, user_id, joined_at_ms)"
        " SELECT c.id, u.id, u.id FROM channels c, users u WHERE c.id IN (7, 8);"
    )
    change = f"UPDATE channels SET owner_id = iif(id = 7, {BOB}, {BOT}) WHERE id IN (7, 8)"
    restore(groups + change, before=groups)
    assert read_rows(tmp_path / "older") == read_rows(tmp_path / "newer")


def test_a_deleted_dm_returns_with_its_recipients(restore: Restore, tmp_path: Path) -> None:
    restore("DELETE FROM channels WHERE guild_id IS NULL")
    assert read_rows(tmp_path / "older")["recipients"]


def test_only_the_recovery_keys_of_known_users_are_added(restore: Restore, tmp_path: Path) -> None:
    report = restore(
        f"INSERT INTO links VALUES (x'01', 'reset', {ANN}, 1 << 50);"
        "INSERT INTO users (id, username) VALUES (5, 'new');"
        "INSERT INTO links VALUES (x'02', 'recovery', 5, 1 << 50);"
        f"INSERT INTO links VALUES (x'03', 'recovery', {BOB}, 1 << 50);"
        "UPDATE webhooks SET user_id = 5"
    )
    hashes = {row[0] for row in read_rows(tmp_path / "older")["links"]}
    assert hashes & {b"\x01", b"\x02", b"\x03"} == {b"\x03"}
    assert "takeovers" not in report


@pytest.mark.parametrize("change", ["", "DELETE FROM guilds"])
def test_only_a_settled_transfer_loses_its_undo(
    restore: Restore, tmp_path: Path, change: str
) -> None:
    deletion = f"INSERT INTO owner_actions VALUES (8, {GUILD}, {ANN}, 1, 1, '[]')"
    restore(change, before=deletion)
    assert len(read_rows(tmp_path / "older")["owner_actions"]) == 2


@pytest.mark.parametrize(("since", "is_revoked"), [(1 << 40, True), (0, False)])
def test_diverged_data_revokes_only_what_both_had(
    restore: Restore, tmp_path: Path, since: int, is_revoked: bool
) -> None:
    restore("")
    with closing(sqlite3.connect(tmp_path / "newer")) as sql:
        sql.executescript("DELETE FROM tokens; DELETE FROM invites; DELETE FROM templates")
        sql.executescript("INSERT INTO erased_messages VALUES (1, 2)")
    keep_revocations(tmp_path / "older", None, readonly_uri(tmp_path / "newer"), since)
    rows = read_rows(tmp_path / "older")
    assert {not rows[name] for name in ("tokens", "invites", "templates")} == {is_revoked}
    assert (1, 2) in rows["erased_messages"]


def test_new_logins_and_unknown_accounts_stay_out(restore: Restore, tmp_path: Path) -> None:
    report = restore(
        f"{REVERTED['new accounts that are lost']};"
        f"INSERT INTO relationships VALUES ({ANN}, 1, 2, 1, NULL);"
        f"INSERT INTO tokens (hash, user_id, created_at_ms) VALUES (x'01', {BOB}, 1)"
    )
    assert "Kept" not in report
    assert b"\x01" not in {row[0] for row in read_rows(tmp_path / "older")["tokens"]}


def test_an_exported_keyspace_serves_as_the_log(restore: Restore, tmp_path: Path) -> None:
    restore("INSERT INTO erased_messages VALUES (1, 2)")
    LogFile(tmp_path / "export", 1 << 20, create=True).close()
    newer = [readonly_uri(tmp_path / "newer")]
    report = keep_choices(tmp_path / "older", tmp_path / "export" / "data.mdb", newer)
    assert "carried over" not in " ".join(report)


def test_a_message_deletion_outlasts_its_guild(restore: Restore, tmp_path: Path) -> None:
    """The restore brings the guild back, and would revive the message with it."""
    restore("INSERT INTO erased_messages SELECT id, 2 FROM channels; DELETE FROM guilds")
    rows = read_rows(tmp_path / "older")
    assert {(channel[0], 2) for channel in rows["channels"]} <= rows["erased_messages"]


def test_a_used_claim_link_stays_invalid(restore: Restore, tmp_path: Path) -> None:
    restore("", before="INSERT INTO links VALUES (x'01', 'claim', NULL, 1 << 50)")
    assert read_rows(tmp_path / "older")["links"] == read_rows(tmp_path / "newer")["links"]


@pytest.mark.parametrize(
    "change",
    [
        "DELETE FROM webhooks",
        f"UPDATE webhooks SET user_id = {BOB}, application_id = NULL, token_hash = x'01',"
        f" former_user_id = {ANN}",
        "",
    ],
    ids=["revoked", "taken over", "in good standing"],
)
def test_a_deleted_account_gets_no_webhook_back(tmp_path: Path, change: str) -> None:
    dump = read_dump(CURRENT_SCHEMA)
    deletion = f"UPDATE accounts SET disabled = {DELETED} WHERE user_id = {ANN}; {change}"
    for name, script in (("older", ""), ("newer", deletion)):
        with closing(sqlite3.connect(tmp_path / name)) as sql:
            sql.executescript(
                f"PRAGMA synchronous = OFF; {dump} UPDATE webhooks SET former_user_id = NULL;"
                f" PRAGMA foreign_keys = ON; {script}"
            )
    assert carry_deletions(readonly_uri(tmp_path / "newer"), tmp_path / "older", bytes(32)) == 1
    assert read_rows(tmp_path / "older")["webhooks"] == read_rows(tmp_path / "newer")["webhooks"]


@pytest.mark.parametrize("schema", DUMPS[1:])  # The first one has no accounts.
def test_a_backup_of_each_format_takes_newer_choices(restore: Restore, schema: str) -> None:
    assert "come from the backup" not in restore("UPDATE users SET avatar = NULL", schema)


def test_a_backup_from_before_aes_gcm_gets_newer_secrets(restore: Restore, tmp_path: Path) -> None:
    report = restore("UPDATE second_factors SET secret = x'01'", "0058_voice_remotes")
    assert "Kept from the newer data: two-factor authentication" in report
    assert {row[1] for row in read_rows(tmp_path / "older")["second_factors"]} == {b"\x01"}


@pytest.mark.parametrize("data_format", ROLLBACK_FORMATS)
def test_a_rollback_keeps_or_names_every_choice(
    restore: Restore, tmp_path: Path, data_format: int
) -> None:
    [dump] = GOLDEN_SCHEMAS.glob(f"{data_format:04}_*.sql")
    # Only an extra session is revoked, because a device ends with its session.
    session = f"INSERT INTO tokens (hash, user_id, created_at_ms) VALUES (x'02', {BOB}, 1)"
    change = ";".join(KEPT[label][0] for label in KEPT if label != "session revocations")
    report = restore(change, dump.stem, before=session)
    kept = re.findall(r"Kept from the newer data: (.*?)\.", report)[0].split(", ")
    lost = "".join(re.findall(r"could not be carried over: (.*?)\.", report))
    assert lost == ", ".join(find_unsupported(readonly_uri(tmp_path / "older")))
    unnamed = [label for label in KEPT if (label in kept) == (label in lost)]
    # Old versions have no use for the first three. The rows of the others are revoked here.
    assert {*unnamed} <= {
        "deletions of characters",
        "security history",
        "settled transfers",
        "invite limits",
        "template contents",
    }


@pytest.mark.parametrize("enabled", [0, 1])
def test_a_lost_opt_out_makes_the_next_bridge_ask(
    restore: Restore, tmp_path: Path, enabled: int
) -> None:
    restore(f"UPDATE bridge_consents SET enabled = {enabled}", "0068_webhook_takeovers")
    cursors = dict(read_rows(tmp_path / "older")["cursors"])
    assert (f"{CONSENT_EXPIRY_MARKER}{GUILD}" in cursors) != enabled


def test_an_unused_feature_is_no_loss(restore: Restore) -> None:
    change = "DELETE FROM bridge_consents; DELETE FROM bridged_channels"
    change += "; DELETE FROM dm_cards; DELETE FROM dm_key_files"
    change += "; DELETE FROM rosters; UPDATE channels SET roster = NULL"
    change += "; UPDATE scheduled_messages SET ciphertext = NULL, roster = NULL"
    assert "carried over" not in restore(change, "0068_webhook_takeovers")


def test_a_wiped_table_is_no_choice(restore: Restore, tmp_path: Path) -> None:
    rows = ", ".join(f"({ANN}, {100 + kind}, x'')" for kind in range(MIN_SUSPICIOUS_ROWS))
    report = restore("DELETE FROM settings", before=f"INSERT INTO settings VALUES {rows}")
    assert "could not be carried over: privacy and notification settings" in report
    assert len(read_rows(tmp_path / "older")["settings"]) > MIN_SUSPICIOUS_ROWS


def test_data_that_lacks_an_account_is_not_newer(restore: Restore) -> None:
    added = f"{REVERTED['new accounts that are lost']}; INSERT INTO credentials VALUES (1, 'hash')"
    assert "come from the backup" in restore("DELETE FROM tokens", before=added)


def test_damaged_newer_data_does_not_block_a_restore(restore: Restore, tmp_path: Path) -> None:
    restore("")
    (tmp_path / "newer").write_bytes(b"damaged" * 1000)
    newer = [readonly_uri(tmp_path / "newer")]
    (report,) = keep_choices(tmp_path / "older", tmp_path / "data.mdb", newer, expects_newer=True)
    assert "come from the backup" in report
    assert "restore" in {key for key, *_ in read_rows(tmp_path / "older")["alerts"]}


def test_restored_data_does_not_descend_from_the_backups_that_it_skipped(tmp_path: Path) -> None:
    (copy := tmp_path / "copy").mkdir()
    record_gap(tmp_path, 100)
    record_gap(copy, time.time(), tmp_path)
    for data in (tmp_path, copy):
        walls = 100, 101, time.time() + 1
        assert [descends_from(data, wall) for wall in walls] == [True, False, True]


def test_diverged_data_revokes_nothing_whose_owner_it_lacks(
    restore: Restore, tmp_path: Path
) -> None:
    restore("")
    before = read_rows(tmp_path / "older")
    with closing(sqlite3.connect(tmp_path / "newer")) as sql:
        sql.executescript("DELETE FROM tokens; DELETE FROM users")
        sql.executescript("DELETE FROM templates; DELETE FROM guilds")
    keep_revocations(tmp_path / "older", None, readonly_uri(tmp_path / "newer"), 1 << 40)
    after = read_rows(tmp_path / "older")
    assert (after["tokens"], after["templates"]) == (before["tokens"], before["templates"])


def test_a_deleted_account_is_not_taken_for_a_removal(restore: Restore, tmp_path: Path) -> None:
    before = (
        f"INSERT INTO channels (id, type, name, owner_id) VALUES (7, 3, '', {ANN});"
        "INSERT INTO recipients (channel_id, user_id, joined_at_ms) SELECT 7, id, id FROM users;"
    )
    deletion = (
        f"UPDATE accounts SET disabled = {DELETED} WHERE user_id = {ANN};"
        f"DELETE FROM recipients WHERE user_id = {ANN}"
    )
    assert "group DM removals" not in restore(before + deletion, before=before)


def test_a_backup_keeps_the_keys_that_newer_data_has_lost(restore: Restore, tmp_path: Path) -> None:
    lost = "DELETE FROM dm_cards; UPDATE users SET dm_card = NULL"
    restore(lost, before=ADD_KEYRING)
    rows = read_rows(tmp_path / "older")
    assert len(rows["dm_key_files"]) == 2
    assert len(rows["dm_cards"]) == 1
    assert "c1" in {row[-1] for row in rows["users"]}


@pytest.mark.parametrize(("published_at_ms", "current"), [(1 << 42, "c2"), (1, "c1")])
def test_diverged_data_adds_its_cards_and_the_newest_is_current(
    restore: Restore, tmp_path: Path, published_at_ms: int, current: str
) -> None:
    restore("")
    with closing(sqlite3.connect(tmp_path / "newer")) as sql:
        sql.executescript(REPLACE_CARD.replace("1 << 42", str(published_at_ms)))
    keep_revocations(tmp_path / "older", None, readonly_uri(tmp_path / "newer"), 1)
    rows = read_rows(tmp_path / "older")
    assert {row[-1] for row in rows["users"] if row[0] == ANN} == {current}
    names = {row[2] for row in rows["dm_key_files"]}
    assert names == ({"keyring"} if current == "c2" else {"keyring", "passkey-971"})
