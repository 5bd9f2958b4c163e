"""The salvage at a start and the repair command, with what the metadata knows about the log."""

import asyncio
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from hearth.core.messages.log import CONSUMERS
from hearth.core.messages.record import decode_record
from hearth.core.messages.sweeps import MISSED_SWEEP_MARKER, MessageSweep
from hearth.store.messages.gaps import has_unrepaired_gaps
from hearth.store.messages.inspection import inspect_log
from hearth.store.messages.pages import PageFile
from hearth.store.messages.salvage.rebuild import SalvageOptions
from hearth.store.messages.scan import LogScan
from hearth.store.repair.messages import read_deletions, repair_messages
from hearth.store.repair.startup import contain_damage
from hearth.store.suspicion import request_check
from tests.support.contract.used_log import CHANNELS, MAP_BYTES, create_used_log, read_contents
from tests.support.damaged_metadata import DamagedData, create_metadata
from tests.support.file_damage import damage_file


@pytest.fixture(scope="module")
def used(tmp_path_factory):
    used = create_used_log(tmp_path_factory.mktemp("used"), 0)
    asyncio.run(create_metadata(used.backup.with_name("metadata.db")))
    return used


@pytest.fixture
def data(used, tmp_path) -> DamagedData:
    """Return a data directory whose log has lost its oldest page of messages."""
    data = DamagedData(used.backup.with_name("metadata.db"), tmp_path / "data")
    shutil.copytree(used.folder, data.data / "messages", dirs_exist_ok=True)
    with closing(PageFile(log_file(data))) as file:
        page = file.read(LogScan(file).trees[b"messages"].root).children[0][1]
    damage_file(log_file(data), "blank", page=page)
    return data


def log_file(data: DamagedData) -> Path:
    return data.data / "messages" / "data.mdb"


def repair(data, backup=None, *, dry_run=False):
    options = SalvageOptions(MAP_BYTES, backup=backup)
    return repair_messages(
        data.data, None, options, data.originals, dry_run=dry_run, progress=lambda share: None
    )


def read_messages(data):
    return read_contents(log_file(data).parent)[b"messages"]


def test_a_start_salvages_a_suspected_log_and_a_repair_names_and_fills_the_gap(used, data):
    damaged = log_file(data).read_bytes()
    data.sql(f"INSERT INTO channels (id, type, name) VALUES ({CHANNELS[0]}, 3, 'oldest')")
    data.sql(f"REPLACE INTO cursors VALUES ('{next(iter(CONSUMERS))}', 1)")
    request_check(data.data, "A crash")
    contain_damage(data.data, None, MAP_BYTES)
    assert not inspect_log(log_file(data).parent, MAP_BYTES).is_damaged
    assert has_unrepaired_gaps(log_file(data))
    (original,) = data.data.glob("damaged/*/messages/data.mdb")
    assert original.read_bytes() == damaged
    report = repair(data)
    assert not report.is_whole
    assert "#oldest" in report.lines[1]
    salvaged = read_messages(data)
    repair(data, used.backup)
    filled = read_messages(data)
    assert salvaged.items() < filled.items() <= used.contents[b"messages"].items()


def test_a_dry_run_changes_nothing_and_a_repair_keeps_the_original(used, data):
    damaged = log_file(data).read_bytes()
    expected = repair(data, used.backup, dry_run=True)
    assert log_file(data).read_bytes() == damaged
    assert not data.originals.exists()
    assert repair(data, used.backup) == expected
    assert (data.originals / "messages" / "data.mdb").read_bytes() == damaged


def test_a_repair_applies_the_claims_of_the_metadata(used, data):
    data.sql("INSERT INTO users (id, username) VALUES (1, 'imported')")
    with closing(sqlite3.connect(data.path)) as sql:  # It doesn't enforce foreign keys.
        sql.executescript(
            "UPDATE imported_authors SET id = 1, state = 0; UPDATE claims SET author_id = 1"
        )
    repair(data, used.backup)
    authors = {decode_record(stored[5:]).author_id for stored in read_messages(data).values()}
    assert authors > {*data.sql("SELECT user_id FROM claims")}


@pytest.mark.parametrize("is_undone", [False, True])
def test_a_sweep_applies_to_a_gap_unless_it_was_undone(data, is_undone):
    (action_id,) = data.sql(f"UPDATE moderator_actions SET undone = {is_undone} RETURNING id")
    sweep = MessageSweep(channel_id=CHANNELS[0], author_id=1, newest=9, action_id=action_id)
    data.sql(f"INSERT INTO cursors VALUES ('{MISSED_SWEEP_MARKER}{sweep.marker_id}', 9)")
    deletions = read_deletions(data.data, None)
    assert deletions.sweeps == ({} if is_undone else {CHANNELS[0]: [sweep]})
    assert deletions.copied_ids == {
        *data.sql(f"SELECT source_id FROM copies WHERE NOT {is_undone}")
    }
