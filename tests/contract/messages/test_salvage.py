"""A bad block costs the message log at most what was on it, and nothing that a backup has."""

import errno
import gzip
import os
import random
import shutil
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import lmdb
import pytest
from msgspec.structs import replace

from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.record import decode_record, encode_record
from hearth.core.messages.sweeps import MessageSweep
from hearth.core.ports.errors import StorageFullError, StorageOpenError
from hearth.store.messages import rewrite, tombstones
from hearth.store.messages.gaps import has_unrepaired_gaps
from hearth.store.messages.inspection import inspect_log
from hearth.store.messages.pages import Leaf, PageFile
from hearth.store.messages.salvage.containment import install_salvage, stage_salvage
from hearth.store.messages.salvage.deletions import Deletions
from hearth.store.messages.salvage.history import History, read_purged_channels
from hearth.store.messages.salvage.rebuild import SalvageOptions
from hearth.store.messages.scan import LogScan
from hearth.store.messages.tables import message_key
from hearth.store.repair.report import UncertainCopiesError
from tests.support.contract.used_log import (
    CHANNELS,
    MAP_BYTES,
    UsedLog,
    commit,
    create_used_log,
    open_log,
    read_contents,
)
from tests.support.file_damage import PAGE_BYTES, damage_file
from tests.support.paths import GOLDEN_FORMATS
from tests.support.sizes import seeds


@pytest.fixture(scope="module")
def used(tmp_path_factory) -> UsedLog:
    return create_used_log(tmp_path_factory.mktemp("used"), 0)


@pytest.fixture
def folder(used, tmp_path) -> Path:
    return shutil.copytree(used.folder, tmp_path / "messages")


def salvage(folder, **options):
    result = stage_salvage(folder, SalvageOptions(MAP_BYTES, **options))
    install_salvage(folder)
    inspection = inspect_log(folder, MAP_BYTES)
    assert not inspection.is_damaged, inspection
    return result


def find_page(folder, table=b"messages", *, leaf=None):
    """Return the number of a table's root, or of one of the root's children."""
    with closing(PageFile(folder / "data.mdb")) as file:
        root = LogScan(file).trees[table].root
        return root if leaf is None else file.read(root).children[leaf][1]


def keys_on(folder, page):
    """Return the keys of the rows that a page holds, or holds a part of."""
    with closing(PageFile(folder / "data.mdb")) as file:
        if isinstance(own := file.read(page), Leaf):
            return {key for key, _ in own.rows}
        leaves = (leaf for _, leaf in file.iter_leaves(bytearray(file.page_count)))
        rows = (row for leaf in leaves if page in leaf.overflow for row in leaf.rows)
        return {key for key, value in rows if len(value) > 2000}


def blank_first_leaf(folder):
    """Blank the oldest messages, and every earlier copy of them. Return their keys."""
    keys = keys_on(folder, find_page(folder, leaf=0))
    with closing(PageFile(folder / "data.mdb")) as file:
        for number, leaf in list(file.iter_leaves(bytearray(file.page_count))):
            if any(key in keys and len(value) > 16 for key, value in leaf.rows):
                damage_file(folder / "data.mdb", "blank", page=number)
    return keys


def verify(used, folder, result, *, at_risk, has_backup, marks_can_change=False):
    found = read_contents(folder)
    for table in (b"messages",) if marks_can_change else (b"messages", b"pins", b"marks"):
        expected = used.contents[table]
        assert found[table].items() <= expected.items(), f"{table} has altered or revived rows"
        lost = expected.keys() - found[table].keys()
        if table == b"messages":
            assert all(map(result.gaps.has, lost)), "a loss is not listed"
            assert at_risk is None or lost <= at_risk, "more than the page is lost"
            assert result.gaps.missing in (None, len(lost))
        else:
            assert not lost or table in result.gaps.by_table, f"a loss of {table} is not listed"
        if has_backup:
            assert not [key for key in lost if used.backed_up[table].get(key) == expected[key]]


def try_damage(used, folder, damage, at_risk, *, is_flip):
    """Damage two copies: one is salvaged before its repair, and the other repaired at once."""
    for salvages_first in (True, False):
        shutil.rmtree(folder, ignore_errors=True)
        shutil.copytree(used.folder, folder)
        damage(folder / "data.mdb")
        if not inspect_log(folder, MAP_BYTES).is_damaged:
            found = read_contents(folder)
            assert found[b"messages"] == used.contents[b"messages"], "undetected"
            assert is_flip or found == used.contents, "undetected"
            return
        rules = {"at_risk": at_risk, "marks_can_change": is_flip}
        if salvages_first:
            verify(used, folder, salvage(folder), has_backup=False, **rules)
        result = salvage(folder, backup=used.backup, is_repair=True)
        verify(used, folder, result, has_backup=True, **rules)


@pytest.mark.parametrize("seed", seeds(1, 40))
def test_random_damage_loses_no_more_than_its_page(seed, tmp_path):
    used = create_used_log(tmp_path / "used", seed)
    rng = random.Random(seed)
    with closing(PageFile(used.folder / "data.mdb")) as file:
        meta = file.metas[0]
        roots = [meta.catalog, meta.free_list, *file.read_catalog(meta).values()]
        pages = [0, 1, *(tree.root for tree in roots if tree.entries)]
        pages += rng.sample(range(file.page_count), 14)
    for page in pages:
        kind = rng.choice(["blank", "noise", "flip", "header", "truncate"])
        bit = rng.randrange(8 * (152 if page < 2 else 24))
        print(f"page {page}: {kind}, bit {bit}")  # noqa: T201

        def damage(path, page=page, kind=kind, bit=bit):
            if kind != "header":
                return damage_file(path, kind, seed + page, page=page)
            content = bytearray(path.read_bytes())
            content[page * PAGE_BYTES + bit // 8] ^= 1 << bit % 8
            return path.write_bytes(content)

        at_risk = None if kind == "truncate" else keys_on(used.folder, page)
        try_damage(used, tmp_path / "log", damage, at_risk, is_flip=kind == "flip")


def test_a_backup_replaces_a_missing_file_without_what_was_deleted(used, folder):
    assert used.backed_up[b"messages"].keys() - used.contents[b"messages"].keys()
    try_damage(used, folder, Path.unlink, None, is_flip=False)


def test_a_bad_branch_loses_nothing(used, folder):
    (folder / "tombstones").unlink()
    damage_file(folder / "data.mdb", "noise", page=find_page(folder))
    assert not salvage(folder).gaps.by_table
    assert read_contents(folder) == used.contents


def test_a_read_error_counts_as_a_bad_page(used, folder, monkeypatch):
    page, pread = find_page(folder, leaf=0), os.pread

    def fail(descriptor, size, offset):
        if offset == page * PAGE_BYTES:
            raise OSError(errno.EIO, "Input/output error")
        return pread(descriptor, size, offset)

    with monkeypatch.context() as patch:
        patch.setattr(os, "pread", fail)
        assert inspect_log(folder, MAP_BYTES).is_broken
        result = stage_salvage(folder, SalvageOptions(MAP_BYTES))
    install_salvage(folder)
    verify(used, folder, result, at_risk=keys_on(used.folder, page), has_backup=False)


@pytest.mark.parametrize("keep", [True, False])
def test_the_operator_decides_on_copies_that_may_be_deleted(used, folder, keep):
    shutil.rmtree(folder)
    with pytest.raises(UncertainCopiesError):
        salvage(folder, backup=used.backup)
    assert not any(folder.iterdir())
    erased, *others = used.backed_up[b"messages"]
    result = salvage(
        folder, backup=used.backup, keep_uncertain=keep, deletions=Deletions(keys={erased})
    )
    assert list(read_contents(folder)[b"messages"]) == (others if keep else [])
    assert result.gaps.messages


def test_an_account_that_was_purged_meanwhile_stays_purged(used, folder):
    (folder / "data.mdb").unlink()
    salvage(folder)
    salvage(folder, backup=used.backup, deletions=Deletions(authors=frozenset({1, 2})))
    found = read_contents(folder)[b"messages"]
    assert {decode_record(stored[5:]).author_id for stored in found.values()} == {3, 4}


@pytest.mark.parametrize(("claimer", "author"), [(None, 1), (77, 77), (88, 88)])
def test_a_message_from_the_backup_belongs_to_its_current_claimant(
    used, folder, tmp_path, claimer, author
):
    def fill(backup, claimer):
        shutil.rmtree(folder)
        deletions = Deletions(claimers={1: claimer})
        salvage(folder, backup=backup, keep_uncertain=True, deletions=deletions)
        found = read_contents(folder)[b"messages"]
        return {decode_record(stored[5:]).author_id for stored in found.values()}

    assert fill(used.backup, 77) == {77, 2, 3, 4}
    claimed = shutil.copy(folder / "data.mdb", tmp_path / "claimed.mdb")
    assert fill(claimed, claimer) == {author, 2, 3, 4}


@pytest.mark.low_thresholds
def test_a_purged_imported_author_stays_purged_after_a_claim(used, folder, tmp_path):
    shutil.rmtree(folder)
    salvage(folder, backup=used.backup, keep_uncertain=True, deletions=Deletions(claimers={1: 77}))
    claimed = shutil.copy(folder / "data.mdb", tmp_path / "claimed.mdb")
    shutil.rmtree(folder)
    salvage(folder, backup=claimed, keep_uncertain=True, deletions=Deletions(authors={1}))
    found = read_contents(folder)[b"messages"]
    assert {decode_record(stored[5:]).author_id for stored in found.values()} == {2, 3, 4}


def test_a_full_disk_changes_nothing(folder, monkeypatch):
    before = sorted(folder.iterdir())
    with pytest.raises(StorageOpenError, match="map_size_bytes"):
        stage_salvage(folder, SalvageOptions(1 << 16))
    monkeypatch.setattr(rewrite, "free_bytes", lambda path: 0)
    with pytest.raises(StorageFullError):
        salvage(folder)
    assert sorted(folder.iterdir()) == before


def test_the_log_of_an_early_version_is_sound(tmp_path):
    stored = gzip.decompress((GOLDEN_FORMATS / "log-6742cc8.mdb.gz").read_bytes())
    (tmp_path / "data.mdb").write_bytes(stored)
    with closing(PageFile(tmp_path / "data.mdb")) as file:
        scan = LogScan(file)
        scan.run()
        assert scan.probe()
    assert salvage(tmp_path).messages == 9


async def test_an_open_log_is_salvaged_and_shows_its_gap(used, folder, tmp_path):
    keys = sorted(blank_first_leaf(folder))
    damaged = (folder / "data.mdb").stat().st_ino
    channel, first = message_key.unpack(keys[0])
    log = open_log(folder)
    try:
        assert (await log.inspect()).is_broken
        await log.salvage(tmp_path / "originals", 5_000, Deletions())
        assert (tmp_path / "originals/messages/data.mdb").stat().st_ino == damaged
        await log.compact(0)
        assert log.gaps(channel) == [(first, message_key.unpack(keys[-1])[1])]
        assert log.is_lost(channel, first)
        assert log.last_row() == 5_000
        survivor = decode_record((await log.page(channel, 1, after=0))[0]).id
        await commit(log, LogEntry(EntryKind.DELETE, channel, survivor))
        assert not log.is_lost(channel, survivor)
        assert (await log.inspect()).problems == [
            f"Messages that are missing because of damaged pages: {len(keys)}."
        ]
    finally:
        await log.close()
    assert has_unrepaired_gaps(folder / "data.mdb")
    assert salvage(folder, is_repair=True).gaps.missing == len(keys)
    assert not has_unrepaired_gaps(folder / "data.mdb")


@pytest.mark.parametrize("kind", ["truncate", "delete", "noise", "unreadable"])
async def test_tombstones_catch_up_with_the_journal(used, folder, kind):
    deleted = [each.key for each in tombstones.read_tombstones(folder) if each.kind == 2]
    damage_file(folder / "tombstones", kind, page=0)
    await open_log(folder).close()
    history = History(folder)
    assert all(map(history.is_deleted, deleted)) == history.is_complete_after(0)
    assert kind == "noise" or history.is_complete_after(0)


def blank_journal_end(folder):
    """Blank the journal's last page, and every other copy of its first row."""
    first_row = min(keys_on(folder, find_page(folder, b"journal", leaf=-1)))
    with closing(PageFile(folder / "data.mdb")) as file:
        for number, leaf in list(file.iter_leaves(bytearray(file.page_count))):
            if first_row in dict(leaf.rows):
                damage_file(folder / "data.mdb", "blank", page=number)


@pytest.mark.parametrize("ending", ["a deletion", "a crash"])
async def test_a_start_before_the_repair_forgets_no_tombstones(used, folder, tmp_path, ending):
    log = open_log(folder)
    channel, id = message_key.unpack(max(used.contents[b"messages"]))
    record = encode_record(replace(decode_record(log.get(channel, id)), id=id + 1))
    await commit(log, LogEntry(EntryKind.DELETE, channel, id))
    if ending == "a crash":
        await commit(log, LogEntry(EntryKind.CREATE, channel, id + 1, record))
    before_checkpoint = (folder / "tombstones").read_bytes()
    await log.close()
    (folder / "tombstones").write_bytes(before_checkpoint)
    blank_first_leaf(folder)
    blank_journal_end(folder)
    direct = shutil.copytree(folder, tmp_path / "direct")
    restored = salvage(direct, backup=used.backup).restored
    assert restored

    salvage(folder)
    await open_log(folder).close()
    assert salvage(folder, backup=used.backup).restored == restored
    assert read_contents(folder) == read_contents(direct)


async def test_truncated_tombstones_do_not_cover_lost_journal_rows(used, folder):
    os.truncate(folder / "tombstones", 32)
    blank_first_leaf(folder)
    blank_journal_end(folder)
    salvage(folder)
    await open_log(folder).close()
    with pytest.raises(UncertainCopiesError):
        salvage(folder, backup=used.backup)


def test_new_logs_have_the_format_that_a_salvage_reads(tmp_path):
    program = (
        "import sys, pathlib; from hearth.store.messages import rewrite, tables;"
        "from hearth.store.messages.salvage.draft import DraftLog;"
        "creators = tables.LogTables, rewrite.open_target, DraftLog;"
        "[create(pathlib.Path(path), 1 << 20) for create, path in zip(creators, sys.argv[1:])]"
    )
    folders = [tmp_path / name for name in ("first start", "compaction", "salvage")]
    for folder in folders:
        folder.mkdir()
    env = os.environ | {"LMDB_DEFAULT_LIB_VERSION": "1"}
    subprocess.run([sys.executable, "-c", program, *folders], env=env, check=True)
    for folder in folders:
        with closing(PageFile(folder / "data.mdb")) as file:
            assert file.metas, folder


async def test_a_log_in_a_newer_lmdb_format_still_opens(tmp_path):
    lmdb.open(str(tmp_path), lib_version=1).close()
    log = open_log(tmp_path)
    assert log.last_row() == 0
    await log.close()


async def test_trimmed_tombstones_prove_nothing_about_older_backups(folder, monkeypatch):
    monkeypatch.setattr(tombstones, "MAX_FILE_BYTES", 1024)
    await open_log(folder).close()
    history = History(folder)
    assert (folder / "tombstones").stat().st_size == 512
    assert not history.is_complete_after(100)
    assert history.is_complete_after(history.last_row - 1)


async def test_a_lost_message_can_be_deleted_for_good(used, folder):
    key = min(blank_first_leaf(folder))
    salvage(folder)
    log = open_log(folder)
    await commit(log, LogEntry(EntryKind.DELETE, *message_key.unpack(key)))
    assert not log.is_lost(*message_key.unpack(key))
    await log.close()
    salvage(folder, backup=used.folder / "data.mdb")
    assert used.contents[b"messages"].keys() - read_contents(folder)[b"messages"].keys() == {key}


async def trim_journal(folder):
    log = open_log(folder)
    await log.trim(log.last_row() - 5)
    await log.close()


async def test_the_last_transaction_needs_no_old_tombstones(used, folder):
    await trim_journal(folder)
    (folder / "tombstones").unlink()
    log = open_log(folder)
    channel, id = message_key.unpack(max(used.contents[b"messages"]))
    record = encode_record(replace(decode_record(log.get(channel, id)), id=id + 1))
    await commit(log, LogEntry(EntryKind.CREATE, channel, id + 1, record))
    await log.close()
    with closing(PageFile(folder / "data.mdb")) as file:
        damage_file(folder / "data.mdb", "blank", page=file.metas[0].catalog.root)
    assert salvage(folder).messages == len(used.contents[b"messages"]) + 1


@pytest.mark.low_thresholds
async def test_truncated_tombstones_prove_nothing(used, folder):
    await trim_journal(folder)
    os.truncate(folder / "tombstones", 32)
    blank_first_leaf(folder)
    with pytest.raises(UncertainCopiesError):
        salvage(folder, backup=used.backup)


async def test_a_backup_from_an_abandoned_timeline_revives_nothing(used, folder):
    shutil.copy(used.backup, folder / "data.mdb")
    key = min(used.backed_up[b"messages"].keys() & used.contents[b"messages"].keys())
    log = open_log(folder)
    await commit(log, LogEntry(EntryKind.DELETE, *message_key.unpack(key)))
    await log.close()
    (folder / "data.mdb").unlink()
    assert salvage(folder, backup=used.folder / "data.mdb").restored
    assert key not in read_contents(folder)[b"messages"]


def test_gaps_outlast_damage_to_their_own_page(used, folder):
    keys = blank_first_leaf(folder)
    salvage(folder)
    damage_file(folder / "data.mdb", "blank", page=find_page(folder, b"meta"))
    assert salvage(folder).gaps.missing == len(keys)


async def test_a_repair_finishes_the_sweeps_that_passed_over_a_gap(used, folder):
    whole = shutil.copy(folder / "data.mdb", folder.parent)
    (folder / "data.mdb").unlink()
    salvage(folder)
    banned, expired = CHANNELS[0], CHANNELS[2]
    sweeps = {
        banned: [MessageSweep(channel_id=banned, author_id=1)],
        expired: [MessageSweep(channel_id=expired, keeps_pins=True)],
    }
    salvage(folder, backup=Path(whole), deletions=Deletions(sweeps=sweeps))
    messages = {
        key: decode_record(stored[5:]) for key, stored in used.contents[b"messages"].items()
    }
    swept = {
        key for key, each in messages.items() if (each.channel_id, each.author_id) == (banned, 1)
    }
    old = {key for key, each in messages.items() if each.channel_id == expired}
    assert old & used.contents[b"pins"].keys()
    swept |= old - used.contents[b"pins"].keys()
    assert read_contents(folder)[b"messages"].keys() == messages.keys() - swept
    log = open_log(folder)
    (row,) = await log.journal(log.last_row() - 1, 1)
    await log.close()
    assert {*row.entries} == {(EntryKind.DELETE, *message_key.unpack(key)) for key in swept}
    assert all(map(History(folder).is_deleted, swept))


async def test_an_open_log_revives_no_swept_message_from_a_free_page(used, folder, tmp_path):
    log = open_log(folder)
    key = min(used.contents[b"messages"])
    channel, id = message_key.unpack(key)
    record = decode_record(log.get(channel, id))
    await commit(
        log, LogEntry(EntryKind.CREATE, channel, id + 1, encode_record(replace(record, id=id + 1)))
    )
    await log.close()
    damage_file(folder / "data.mdb", "blank", page=find_page(folder, leaf=0))
    unswept = shutil.copytree(folder, tmp_path / "unswept")
    salvage(unswept)
    assert key in read_contents(unswept)[b"messages"]
    log = open_log(folder)
    try:
        sweep = MessageSweep(channel_id=channel, author_id=record.author_id)
        await log.salvage(tmp_path / "originals", 0, Deletions(sweeps={channel: [sweep]}))
        assert log.get(channel, id) is None
        assert tombstones.was_deleted(folder, key)
    finally:
        await log.close()


def test_the_operator_decides_on_old_gaps_once_their_sweeps_may_be_lost(used, folder):
    blank_first_leaf(folder)
    deletions = Deletions(may_lack_sweeps=True)
    stage_salvage(folder, SalvageOptions(MAP_BYTES, backup=used.backup, deletions=deletions))
    salvage(folder)
    with pytest.raises(UncertainCopiesError):
        salvage(folder, backup=used.backup, deletions=deletions)


async def test_a_channel_that_is_purged_during_a_gap_stays_empty(used, folder):
    channel = min(blank_first_leaf(folder))[:8]
    salvage(folder)
    log = open_log(folder)
    await log.purge(int.from_bytes(channel))
    await log.close()
    assert not salvage(folder, backup=used.backup).restored
    assert read_purged_channels(folder) == {int.from_bytes(channel), CHANNELS[1]}


async def test_a_channel_that_an_import_has_filled_again_is_not_purged(used, folder):
    log = open_log(folder)
    record = decode_record(log.get(*message_key.unpack(min(used.contents[b"messages"]))))
    imported = encode_record(replace(record, channel_id=CHANNELS[1]))
    await commit(log, LogEntry(EntryKind.IMPORT, CHANNELS[1], record.id, imported))
    await log.close()
    assert read_purged_channels(folder) == set()
    damage_file(folder / "data.mdb", "blank", page=find_page(folder, b"newest"))
    assert read_purged_channels(folder) == set()


async def test_a_restored_message_is_not_a_deleted_one(used, folder):
    key = min(used.contents[b"messages"])
    place = message_key.unpack(key)
    log = open_log(folder)
    record = log.get(*place)
    await commit(log, LogEntry(EntryKind.DELETE, *place))
    await commit(log, LogEntry(EntryKind.RESTORE, *place, record))
    await log.close()
    backup = Path(shutil.copy(folder / "data.mdb", folder.parent))
    (folder / "data.mdb").unlink()
    salvage(folder, backup=backup)
    assert key in read_contents(folder)[b"messages"]


@pytest.mark.parametrize("kind", [EntryKind.DELETE, EntryKind.UPDATE])
async def test_a_lost_meta_page_does_not_undo_the_last_change(used, folder, kind):
    key = min(used.contents[b"messages"])
    place = message_key.unpack(key)
    log = open_log(folder)
    edited = encode_record(replace(decode_record(log.get(*place)), content="x", edited_at_ms=9999))
    await commit(log, LogEntry(kind, *place, edited if kind is EntryKind.UPDATE else None))
    await log.close()
    expected = read_contents(folder)[b"messages"]
    with closing(PageFile(folder / "data.mdb")) as file:
        damage_file(folder / "data.mdb", "blank", page=file.metas[0].txn_id % 2)
    salvage(folder, backup=used.backup)
    assert read_contents(folder)[b"messages"] == expected


def test_a_pointer_beyond_the_file_loses_nothing(used, folder):
    """As in Mithril-mine/libmdbx#234."""
    content = bytearray((folder / "data.mdb").read_bytes())
    start = find_page(folder) * PAGE_BYTES
    node = int.from_bytes(content[start + 16 : start + 18], "little")
    content[start + node + 3] ^= 0x80
    (folder / "data.mdb").write_bytes(content)
    assert inspect_log(folder, MAP_BYTES).is_broken
    assert not salvage(folder).gaps.by_table
    assert read_contents(folder) == used.contents
