"""What a repair takes from the backup's metadata by itself, and what the operator decides."""

import asyncio
import os
import re
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from hearth.core.messages.files.attachments import UNCONFIRMED_READER
from hearth.store.repair.messages import read_deletions
from hearth.store.repair.metadata.policies import NOBODY, POLICIES
from hearth.store.repair.report import UncertainCopiesError
from tests.contract.samples.entities import CHANNEL, GUILD
from tests.support.contract.used_log import open_log
from tests.support.damaged_metadata import USER_IDS, DamagedData, create_metadata

USER = USER_IDS[1]
THREAD = 1 << 52

SHORT_LIVED = {
    "authorization_codes", "claim_secrets", "ephemeral_messages", "guild_exports", "harvests",
    "interactions", "kept_restrictions", "outbox", "stream_positions", "upload_parts", "uploads",
    "guest_visits",
}  # fmt: skip
"""An earlier version of their rows would repeat work, or accept a used code."""


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("backup") / "metadata.db"
    asyncio.run(create_metadata(path))
    with closing(sqlite3.connect(path)) as sql:
        sql.executescript(
            "DELETE FROM erasures; DELETE FROM deleted_channels;"
            f" UPDATE users SET avatar = 'abc' WHERE id = {USER};"
            f" INSERT INTO accounts (user_id, bio) VALUES ({USER}, 'regretted');"
            " INSERT INTO assets (path, hash, blob, type, user_id)"
            f" VALUES ('avatars/{USER}', 'abc', x'01', 'png', {USER});"
            " INSERT INTO channels (id, guild_id, type, name, parent_id, owner_id)"
            f" VALUES ({THREAD}, {GUILD}, 11, 'regretted', {CHANNEL}, {USER});"
            " INSERT INTO deleted_channels SELECT max(c.id), a.id FROM channels c,"
            f" moderator_actions a WHERE c.id < {THREAD};"
            " INSERT INTO report_files (id, report_id, blob) SELECT 1, id, x'01' FROM reports;"
            f" INSERT INTO waiting_users VALUES ({USER}, 1)"
        )
    return path


@pytest.fixture
def data(source: Path, tmp_path: Path) -> DamagedData:
    return DamagedData(source, tmp_path / "data")


def destroy(data: DamagedData, *tables: str) -> None:
    for table in tables:
        data.destroy(table, keeps_witnesses=False)


def test_one_bad_block_in_each_table_costs_nothing_and_needs_no_decision(data: DamagedData) -> None:
    data.sql("UPDATE channels SET bridge = NULL")
    before = data.rows()
    assert [name for name in POLICIES if not before[name]] == [
        "erasures",
        "deleted_guilds",
        "file_senders",
    ]
    # These come back with their values too, but the bridge is then paused.
    paused = {"imports", "bridged_channels"}
    data.blank(*[data.pages(name)[-1] for name in POLICIES])
    data.repair(with_backup=True, keep_uncertain=None)
    after = data.rows()
    assert {name for name in POLICIES if before[name] - after[name]} - paused == SHORT_LIVED
    assert [len(before[name]) for name in paused] == [len(after[name]) for name in paused]


def test_the_operator_decides_on_content_without_a_witness(data: DamagedData) -> None:
    tables = [name for name, policy in POLICIES.items() if policy.is_content]
    before = data.rows()
    destroy(data, *tables)
    damaged = data.path.read_bytes()
    with pytest.raises(UncertainCopiesError, match=r"user notes \(1\).*--keep-uncertain"):
        data.repair(with_backup=True, keep_uncertain=None)
    assert sorted(os.listdir(data.data)) == ["messages", "metadata.db"]
    assert data.path.read_bytes() == damaged
    data.repair(with_backup=True, keep_uncertain=True)
    after = data.rows()
    assert [name for name in tables if before[name] - after[name]] == []


def test_keeping_uncertain_rows_lets_nobody_in(data: DamagedData) -> None:
    data.path.unlink()
    data.repair(with_backup=True, keep_uncertain=True)
    after = data.rows()
    keys = "tokens", "links", "passkeys", "invites", "webhooks", "access_tokens", "recovery_codes"
    assert [name for name in keys if after[name]] == []
    assert data.sql("SELECT DISTINCT reader_id FROM attachments") == [UNCONFIRMED_READER]
    assert read_deletions(data.data, None).may_lack_sweeps


@pytest.mark.parametrize("is_used", [True, False])
def test_a_profile_is_the_witness_of_its_avatar(data: DamagedData, is_used: bool) -> None:
    if not is_used:
        data.sql("UPDATE users SET avatar = NULL")
    destroy(data, "assets")
    data.repair(with_backup=True)
    assert data.sql("SELECT 1 FROM assets WHERE hash = 'abc'") == [1] * is_used


@pytest.mark.parametrize("keep", [True, False])
def test_the_operator_decides_on_profiles(data: DamagedData, keep: bool) -> None:
    data.sql("UPDATE accounts SET bio = ''")
    for table in ("users", "accounts"):
        data.destroy(table, keeps_witnesses=True)
    with pytest.raises(UncertainCopiesError, match="profiles"):
        data.repair(with_backup=True, keep_uncertain=None)
    data.repair(with_backup=True, keep_uncertain=keep)
    assert data.sql(f"SELECT username FROM users WHERE id = {USER}") == [f"user{USER}"]
    assert data.sql("SELECT 1 FROM users WHERE avatar = 'abc'") == [1] * keep
    assert data.sql("SELECT 1 FROM accounts WHERE bio = 'regretted'") == [1] * keep


def test_a_name_is_uncertain_once_the_records_of_deleted_accounts_are_lost(
    data: DamagedData,
) -> None:
    count = len(data.sql("SELECT id FROM users"))
    destroy(data, "users", "accounts", "erasures")
    with pytest.raises(UncertainCopiesError, match=rf"final.*recovered_ID: {count}\..*restore"):
        data.repair(with_backup=True, keep_uncertain=None)
    data.repair(with_backup=True)
    assert data.sql(f"SELECT username FROM users WHERE id = {USER}") == [f"recovered_{USER}"]


def test_a_custom_status_does_not_come_back(data: DamagedData, tmp_path: Path) -> None:
    status = b'{"custom_status":{"text":"regretted"},"theme":"light"}'
    data.sql(f"REPLACE INTO settings VALUES ({USER}, 0, x'{status.hex()}')")
    data.backup = Path(shutil.copy(data.path, tmp_path)).parent
    destroy(data, "settings")
    data.repair(with_backup=True)
    (settings,) = data.sql(f"SELECT data FROM settings WHERE user_id = {USER}")
    assert b"regretted" not in settings
    assert b"light" in settings


def is_hidden(data: DamagedData, channel_id: int) -> bool:
    denied = f"value ->> 'id' = {GUILD} AND value ->> 'deny' & 1024"
    query = f"SELECT 1 FROM channels c, json_each(overwrites) WHERE c.id = {channel_id}"
    return bool(data.sql(f"{query} AND {denied}"))


def test_a_thread_that_may_be_deleted_is_hidden_with_its_channel(data: DamagedData) -> None:
    data.sql(f"UPDATE channels SET overwrites = '[]' WHERE id = {CHANNEL}")
    data.sql(f"UPDATE channels SET auto_archive_duration = 0x41424344 WHERE id = {THREAD}")
    data.sql(f"INSERT INTO erasures VALUES ({USER}, 2)")
    data.flip("channels", b"ABCD")
    data.repair(with_backup=True)
    assert is_hidden(data, CHANNEL)
    assert data.sql(f"SELECT name FROM channels WHERE id = {THREAD}") == ["[Deleted]"]


@pytest.mark.parametrize("purged_id", [THREAD, CHANNEL])
async def test_the_log_proves_that_a_thread_was_deleted(data: DamagedData, purged_id: int) -> None:
    (data.data / "messages" / "data.mdb").unlink()
    log = open_log(data.data / "messages")
    await log.purge(purged_id)
    await log.close()
    destroy(data, "channels")
    data.repair(with_backup=True, keep_uncertain=True)
    assert data.sql(f"SELECT id FROM channels WHERE id = {THREAD}") == []


def test_a_report_does_not_quote_an_author_who_was_erased_since(
    data: DamagedData, tmp_path: Path
) -> None:
    data.sql("UPDATE imported_authors SET state = 0")
    data.sql("UPDATE reports SET user_id = (SELECT id FROM imported_authors)")
    data.backup = Path(shutil.copy(data.path, tmp_path)).parent
    data.sql("UPDATE imported_authors SET state = 2")
    data.blank(*data.pages("reports"))
    data.repair(with_backup=True, keep_uncertain=True)
    assert data.sql("SELECT id FROM reports") == []


@pytest.mark.parametrize(("table", "keep"), [("deleted_channels", None), ("channels", False)])
def test_the_owner_learns_that_a_hidden_channel_may_be_a_deleted_one(
    data: DamagedData, table: str, keep: bool | None
) -> None:
    channels = data.sql("SELECT id FROM channels ORDER BY id")
    data.sql(f"UPDATE channels SET overwrites = '[]' WHERE id = {CHANNEL}")
    data.sql(f"REPLACE INTO deleted_channels SELECT {CHANNEL}, id FROM moderator_actions")
    destroy(data, *{table, "deleted_channels"})
    report = data.repair(with_backup=True, keep_uncertain=keep)
    assert data.sql("SELECT id FROM channels ORDER BY id") == channels
    assert is_hidden(data, CHANNEL)
    assert report.lines[1].startswith("Hidden channels that may have been deleted")
    assert data.sql(f"SELECT 1 FROM audit_log WHERE reason LIKE '%have been deleted%{CHANNEL}%'")


def test_nobody_sees_a_community_or_a_group_that_may_be_deleted(data: DamagedData) -> None:
    data.path.unlink()
    report = "\n".join(data.repair(with_backup=True, keep_uncertain=True).lines)
    assert data.sql("SELECT DISTINCT user_id FROM members") == [NOBODY]
    groups = "SELECT id FROM channels WHERE type = 3"
    assert data.sql(f"SELECT 1 FROM recipients WHERE channel_id IN ({groups})") == []
    for lock in ("Communities without an owner", "Suspended accounts"):
        assert re.search(f"{lock}.*may have been deleted", report)


def test_an_account_from_the_backup_does_not_prove_that_it_still_exists(data: DamagedData) -> None:
    data.sql(f"UPDATE accounts SET disabled = 0x41424344 WHERE user_id = {USER}")
    data.flip("accounts", b"ABCD")
    destroy(data, "users", "erasures")
    data.repair(with_backup=True)
    assert data.sql(f"SELECT username FROM users WHERE id = {USER}") == [f"recovered_{USER}"]


def test_the_report_starts_with_what_needs_action(data: DamagedData) -> None:
    data.sql("UPDATE users SET imported_in = NULL")
    data.sql("DELETE FROM origins")
    data.sql("REPLACE INTO bans (guild_id, user_id) SELECT guild_id, user_id FROM departures")
    data.sql("DELETE FROM imported_pages")
    data.backup = Path(shutil.copy(data.path, data.data.parent)).parent
    destroy(data, "departures", "outbox", "ban_sweeps", "imported_pages")
    lines = data.repair(with_backup=True).lines
    text = "\n".join(lines)
    assert lines[1].startswith("Communities with paused invites")
    assert "They stay banned" in text
    assert text.count("Ask moderators to search") == 1
    assert [each for each in ("let them in", "import", "unknown number") if each in text] == []
    assert "unknown number" in (data.originals / "metadata-report.txt").read_text()


def test_a_reversed_claim_leaves_an_author_without_a_claimant(data: DamagedData) -> None:
    (author,), (user,) = (data.sql(f"SELECT {name}_id FROM claims") for name in ("author", "user"))
    assert read_deletions(data.data, None).claimers == {author: user}
    data.sql("DELETE FROM claims")
    assert read_deletions(data.data, None).claimers == {author: None}
