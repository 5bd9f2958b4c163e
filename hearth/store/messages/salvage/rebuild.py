"""Copies a damaged log into a new file.

Rows come from three sources, in this order: the readable trees, leaf pages that no tree reaches,
and a backup. The last two fill only what the damage has cost. docs/develop/design/repair.md has
the reasoning.
"""

import time
from collections.abc import Callable, Iterator
from contextlib import closing
from math import inf
from pathlib import Path

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.ids import first_id
from hearth.core.imports.authors import reattribute
from hearth.core.messages.log import EntryKind
from hearth.core.messages.record import add_checksum, decode_record, encode_record, verify_checksum
from hearth.store.messages.gaps import (
    GAPS_KEY,
    MAX_KEY,
    Gap,
    KeyRanges,
    LogGaps,
    encode_gaps,
    read_gaps,
)
from hearth.store.messages.pages import PageFile, Row
from hearth.store.messages.salvage import reconcile
from hearth.store.messages.salvage.deletions import Deletions
from hearth.store.messages.salvage.draft import DraftLog
from hearth.store.messages.salvage.history import History
from hearth.store.messages.scan import ROW_TESTS, LogScan
from hearth.store.messages.swap import DATA_FILE
from hearth.store.messages.tables import MAX_UINT64, LogTables, message_key
from hearth.store.repair.report import UncertainCopiesError

MARK_TABLES = b"pins", b"marks", b"tallies"

_CONTENT_TABLES = b"messages", *MARK_TABLES

_ADDED_ROWS: dict[int, bytes] = {EntryKind.PIN: b"pins", EntryKind.MARK: b"marks"}
"""The table that gains a row with each of these journal entries."""


class SalvageOptions(Struct, frozen=True):
    """The inputs of a salvage, besides the log's own directory."""

    map_size_bytes: int
    min_row: int = 0
    """The furthest cursor of the journal's consumers."""
    backup: Path | None = None
    """A backup's data file."""
    keep_uncertain: bool | None = None
    """Whether to use copies that may be outdated. With None, they raise an error."""
    deletions: Deletions = Deletions()
    is_repair: bool = False


class SalvageResult(Struct, frozen=True):
    """How many messages the new log has, how many came from the backup, and what it lacks."""

    messages: int
    restored: int
    gaps: LogGaps


def rebuild_log(
    folder: Path, stage: Path, options: SalvageOptions, progress: Callable[[float], None]
) -> SalvageResult:
    """Write a sound log into `stage`. Raises `UncertainCopiesError`, OSError, lmdb.Error."""
    with (
        closing(PageFile(folder / DATA_FILE)) as file,
        closing(DraftLog(stage, options.map_size_bytes)) as draft,
    ):
        result = _Rebuild(folder, LogScan(file), draft, options).run(progress)
        draft.flush()
    LogTables(stage, options.map_size_bytes).env.close()  # This derives the channels' heads.
    return result


class _Rebuild:
    """The steps of one salvage."""

    def __init__(
        self, folder: Path, scan: LogScan, draft: DraftLog, options: SalvageOptions
    ) -> None:
        self._scan = scan
        self._draft = draft
        self._options = options
        self._history = History(folder)
        self._earlier = read_gaps(folder / DATA_FILE)
        self._holes = scan.holes
        self._erased = set(options.deletions.keys)
        self._unannounced: set[bytes] = set()
        """Erased messages whose deletion the journal's consumers have not seen."""
        self._counts = {table: tree.entries for table, tree in scan.trees.items()}
        """How many rows each table had, where that is known."""
        self._tree_row = 0
        """The journal row of the transaction that the trees belong to."""
        self._recent: set[bytes] = set()
        """Messages that later transactions have changed."""
        self._lost: set[bytes] = set()
        """Messages that are known to have existed in the holes."""
        self._backup_row: int | None = None
        """Set if the backup has supplied all that it could have had."""
        self._backup_max_id = 0
        self._restored = 0
        self._has_new_holes = False

    def run(self, progress: Callable[[float], None]) -> SalvageResult:
        draft = self._draft
        self._scan.read_free_list()
        self._copy_trees(lambda share: progress(0.4 * share))
        self._read_history()
        if not self._scan.is_newest:
            self._follow_later_rows()
        self._copy_loose_pages()
        lost_tallies = KeyRanges(self._holes[b"tallies"])
        self._settle_holes()
        progress(0.55)
        if self._options.backup is not None:
            self._copy_backup(self._options.backup)
        progress(0.8)
        gaps = self._find_gaps()
        reconcile.correct_tallies(draft, lost_tallies)
        reconcile.delete_orphans(draft, gaps)
        last_row = max(self._history.last_row, self._options.min_row, 1)
        reconcile.correct_journal(draft, gaps, last_row)
        reconcile.append_deletions(draft, sorted(self._unannounced), last_row)
        if gaps.by_table:
            draft.put(b"meta", GAPS_KEY, encode_gaps(gaps))
        progress(1.0)
        return SalvageResult(draft.count(b"messages"), self._restored, gaps)

    def _copy_trees(self, progress: Callable[[float], None]) -> None:
        pages = 0
        for table in ROW_TESTS:
            for rows in self._scan.iter_rows(table):
                pages += 1
                progress(pages / self._scan.file.page_count)
                if table == b"journal" and rows:
                    self._tree_row = int.from_bytes(rows[-1][0])
                if table == b"newest" and self._lacks_journal_end():
                    heads_row = int.from_bytes(dict(rows).get(b"row", b""))
                    self._tree_row = max(self._tree_row, heads_row)
                if table == b"meta":
                    rows = [row for row in rows if row[0] not in (b"format", GAPS_KEY)]
                if table != b"newest":
                    self._draft.add(table, rows, append=True)

    def _lacks_journal_end(self) -> bool:
        return any(hole.high == MAX_KEY for hole in self._holes[b"journal"])

    def _lacks_rows(self, table: bytes) -> bool:
        """Return whether the new table may have fewer rows than the old one had."""
        if table not in self._counts:
            return bool(self._holes[table])
        return self._draft.count(table) != self._counts[table]

    def _iter_loose_pages(self, tables: list[bytes]) -> Iterator[tuple[bytes, list[Row], bool]]:
        """Yield each unread leaf page of these tables: table, rows, and whether it is in use."""
        for number, leaf in self._scan.file.iter_leaves(self._scan.used_leaves) if tables else ():
            for table, is_valid in ROW_TESTS.items():
                if rows := [row for row in leaf.rows if is_valid(*row)]:
                    if table in tables:
                        yield table, rows, self._scan.is_live(number)
                    break

    def _read_history(self) -> None:
        scan, draft, history = self._scan, self._draft, self._history
        ranges = list(self._holes[b"journal"])
        if not scan.is_newest:
            ranges.append(Gap((self._tree_row + 1).to_bytes(8), MAX_KEY))
        wanted = KeyRanges(ranges)
        # Journal rows never change, so any copy will do.
        for table, rows, _ in self._iter_loose_pages([b"journal"] if ranges else []):
            draft.add(table, [row for row in rows if row[0] in wanted])
        knows_end = scan.is_newest and not (self._lacks_journal_end() and self._holes[b"newest"])
        history.add_journal(draft.iter_journal(), self._tree_row if knows_end else None)
        for channel, _ in draft.iter_rows(b"purged"):
            # An import can have filled the channel again.
            if not draft.next_key(b"messages", channel).startswith(channel):
                history.purged.setdefault(channel, MAX_UINT64)
        draft.add(b"purged", [(channel, b"") for channel in history.purged])

    def _follow_later_rows(self) -> None:
        """Bring the trees of an older transaction up to date: what has changed becomes a hole."""
        self._counts.clear()
        for table in _CONTENT_TABLES:
            for key, value in self._draft.iter_rows(table):
                if not self._history.is_current(table, key, value, self._tree_row):
                    self._draft.delete(table, key)
                    if table == b"messages":
                        self._holes[table].append(Gap(key, key + b"\0"))
            if table in _ADDED_ROWS.values() and not self._holes[table]:
                self._counts[table] = self._draft.count(table)
        for row in self._draft.iter_journal() if self._scan.trees else ():
            for kind, *message in row.entries if row.n > self._tree_row else ():
                key = message_key.pack(*message)
                self._holes[b"messages"].append(Gap(key, key + b"\0"))
                self._recent.add(key)
                if kind in _ADDED_ROWS:
                    self._add_mark_holes(key)
                    if _ADDED_ROWS[kind] in self._counts:
                        self._counts[_ADDED_ROWS[kind]] += 1

    def _add_mark_holes(self, message: bytes) -> None:
        for table in MARK_TABLES:
            self._holes[table].append(Gap(message, message + b"\xff"))

    def _copy_loose_pages(self) -> None:
        """Copy the pages under a damaged branch, then earlier copies of damaged pages."""
        tables = [table for table in (*_CONTENT_TABLES, b"nonces") if self._lacks_rows(table)]
        for table, rows, is_live in self._iter_loose_pages(tables):
            if is_live:
                self._draft.add(table, rows)
        wanted = {each: KeyRanges(self._holes[each]) for each in tables if self._lacks_rows(each)}
        is_certain = self._history.covers_free_pages()
        if not is_certain and self._scan.knows_free_pages:
            return  # All the other pages are outdated, so they are not worth a question.
        for table, rows, _ in self._iter_loose_pages([*wanted]):
            copies = [row for row in rows if row[0] in wanted[table]]
            recent = [row for row in copies if row[0][: message_key.size] in self._recent]
            self._add_copies(table, recent, 0, is_certain=True)
            self._add_copies(table, copies, 0, is_certain=is_certain)

    def _add_copies(self, table: bytes, rows: list[Row], as_of: int, *, is_certain: bool) -> int:
        """Add older copies of missing rows, unless they have changed since journal row `as_of`."""
        rows = [row for row in rows if self._draft.get(table, row[0]) is None]
        if table == b"messages":
            rows = [row for row in rows if not self._is_erased(*row)]
        current = [row for row in rows if self._history.is_current(table, *row, as_of)]
        if table == b"messages":
            current = [row for row in current if not self._history.contradicts(*row)]
        if not is_certain and not self._options.keep_uncertain:
            if current and self._options.keep_uncertain is None and table != b"nonces":
                raise UncertainCopiesError("missing messages or reactions")
            return 0
        if table == b"messages" and self._options.deletions.claimers:
            current = [(key, self._apply_claims(key, stored)) for key, stored in current]
        added = self._draft.add(table, current)
        if table == b"messages":
            self._note_losses([key for key, _ in rows], as_of)
        return added

    def _apply_claims(self, key: bytes, stored: bytes) -> bytes:
        """Catch up on the claims that were made or reversed while a message was in a gap."""
        message = decode_record(verify_checksum(key, stored))
        claimers = self._options.deletions.claimers
        # Other mentions stay as they are, because they may name another guild's authors.
        ids = {message.author_id, *(move.author_id for move in message.moves or ())}
        current = reattribute(message, {id: claimers[id] for id in ids if id in claimers})
        return stored if current == message else add_checksum(key, encode_record(current))

    def _is_erased(self, key: bytes, stored: bytes) -> bool:
        is_pinned = self._draft.get(b"pins", key) is not None
        deletions = self._options.deletions
        if key not in self._erased and deletions.covers(key, stored, is_pinned=is_pinned):
            self._erased.add(key)
            if not self._history.is_deleted(key):
                self._unannounced.add(key)
        return key in self._erased

    def _note_losses(self, keys: list[bytes], as_of: int) -> None:
        for key in keys:
            is_absent = self._draft.get(b"messages", key) is None
            if is_absent and key not in self._erased and not self._history.is_deleted(key, as_of):
                self._lost.add(key)

    def _settle_holes(self) -> None:
        """Forget the holes that are filled, and add those that other evidence shows."""
        now_id = first_id(int(time.time() * 1000) + 1)
        for table in _CONTENT_TABLES:
            holes = KeyRanges(self._holes[table] if self._lacks_rows(table) else ())
            self._holes[table] = [replace(hole, max_id=now_id) for hole in holes]
        last_row = max(self._history.last_row, self._options.min_row)
        is_behind = max(self._tree_row, self._history.last_readable_row) < last_row
        if self._scan.trees and not self._scan.is_newest and is_behind:
            for table in _CONTENT_TABLES:  # The last transaction has left no trace.
                self._holes[table].append(Gap(b"", MAX_KEY, self._history.last_id + 1, now_id))
        known = KeyRanges(self._holes[b"tallies"])
        for key, count in reconcile.find_wrong_tallies(self._draft):
            tally = self._draft.get(b"tallies", key)
            if (key not in known) if tally is None else (count < int.from_bytes(tally[:8])):
                self._add_mark_holes(key[: message_key.size])
        if self._holes[b"meta"]:  # It had the earlier gaps, which the journal may still show.
            self._earlier = LogGaps(missing=None)
            for row in self._draft.iter_journal():
                self._note_losses([message_key.pack(*each[1:]) for each in row.entries], 0)
            self._holes[b"messages"] += [Gap(key, key + b"\0") for key in self._lost]
        self._has_new_holes = any(self._holes[table] for table in _CONTENT_TABLES)
        for table, gaps in self._earlier.by_table.items():
            self._holes[table] += gaps

    def _copy_backup(self, path: Path) -> None:
        with closing(PageFile(path)) as file:
            backup = LogScan(file)
            row, is_ancestor = self._locate_backup(backup)
            is_certain = is_ancestor and self._history.is_complete_after(row)
            if self._earlier.messages and self._options.deletions.may_lack_sweeps:
                is_certain = False
            as_of = row if is_ancestor else 0
            is_whole = is_certain or bool(self._options.keep_uncertain)
            own_gaps = read_gaps(path).by_table
            for table in (*MARK_TABLES, b"messages"):  # A pin can protect its message.
                wanted = KeyRanges(self._holes[table])
                for rows in backup.iter_rows(table) if self._holes[table] else ():
                    copies = [each for each in rows if each[0] in wanted]
                    added = (
                        self._add_copies(table, copies, as_of, is_certain=is_certain)
                        if copies
                        else 0
                    )
                    if table == b"messages":
                        self._restored += added
                if any(map(wanted.overlaps, [*backup.holes[table], *own_gaps.get(table, ())])):
                    is_whole = False
            if is_whole and is_ancestor:
                self._backup_row = row
                heads = (each for rows in backup.iter_rows(b"newest") for each in rows)
                ids = (int.from_bytes(value) for key, value in heads if key != b"row")
                self._backup_max_id = max(ids, default=0)

    def _locate_backup(self, backup: LogScan) -> tuple[int, bool]:
        """Return a backup's last journal row, and whether this log can have grown from it.

        A restore or a move between backends numbers the journal differently.
        """
        last: Row = b"\0", b""
        for rows in backup.iter_rows(b"journal"):
            last = rows[-1] if rows else last
        row = int.from_bytes(last[0])
        own = self._draft.get(b"journal", last[0])
        if self._history.journal_start < row:
            return row, own == last[1]
        self._history.last_row = max(self._history.last_row, row)
        return row, True

    def _find_gaps(self) -> LogGaps:
        missing = self._count_missing()
        by_table = {b"messages": self._find_message_gaps(missing)}
        if self._holes[b"pins"] or self._holes[b"marks"]:
            by_table |= self._find_mark_gaps()
        by_table = {table: gaps for table, gaps in by_table.items() if gaps}
        counts = [gap.count for gap in by_table.get(b"messages", ())]
        if all(counts):
            missing = sum(counts)
        needs_repair = self._has_new_holes or self._earlier.needs_repair
        found_at = time.time() if self._has_new_holes else self._earlier.found_at
        return LogGaps(by_table, missing, needs_repair and not self._options.is_repair, found_at)

    def _count_missing(self) -> int | None:
        if not self._scan.is_newest or self._earlier.missing is None or not self._scan.trees:
            return None
        expected = self._scan.trees[b"messages"].entries + self._earlier.missing
        return max(expected - self._draft.count(b"messages"), 0)

    def _find_message_gaps(self, missing: int | None) -> list[Gap]:
        """Narrow the holes down to the messages that they have cost, as far as that is known."""
        holes = self._holes[b"messages"]
        ranges = KeyRanges(holes)
        for row in self._draft.iter_journal() if holes else ():
            keys = (message_key.pack(*each[1:]) for each in row.entries)
            self._note_losses([key for key in keys if key in ranges], row.n - 1)
        self._note_losses([hole.low for hole in holes if hole.is_one_key], 0)
        lost = sorted(key for key in self._lost if self._draft.get(b"messages", key) is None)
        backup_row = -inf if self._backup_row is None else self._backup_row
        if len(lost) == missing or self._history.journal_start <= backup_row:
            return self._group_losses(lost)
        vague: list[Gap] = []
        for hole in holes:
            if hole.is_one_key:
                continue
            narrowed = replace(hole, min_id=max(hole.min_id, self._backup_max_id + 1), count=0)
            if hole.first()[0] != hole.last()[0] or narrowed.ids_in(hole.first()[0]):
                vague.append(narrowed)
        covered = LogGaps({b"messages": vague})
        return sorted([*vague, *self._group_losses([key for key in lost if not covered.has(key)])])

    def _group_losses(self, keys: list[bytes]) -> list[Gap]:
        """Return one gap for each run of lost messages in a channel."""
        gaps: list[Gap] = []
        for key in keys:
            is_same_channel = bool(gaps) and gaps[-1].low[:8] == key[:8]
            if is_same_channel and self._draft.next_key(b"messages", gaps[-1].low) > key:
                gaps[-1] = Gap(gaps[-1].low, key + b"\0", count=gaps[-1].count + 1)
            else:
                gaps.append(Gap(key, key + b"\0", count=1))
        return gaps

    def _find_mark_gaps(self) -> dict[bytes, list[Gap]]:
        """Return the holes among pins and marks, unless the backup has filled them all."""
        holes = {table: list(KeyRanges(self._holes[table])) for table in MARK_TABLES}
        if self._backup_row is None or self._history.journal_start > self._backup_row:
            return holes
        wanted = {kind: KeyRanges(holes[table]) for kind, table in _ADDED_ROWS.items()}
        for row in self._draft.iter_journal():
            for kind, *message in row.entries if row.n > self._backup_row else ():
                key = message_key.pack(*message)
                if kind in wanted and wanted[kind].overlaps(Gap(key, key + b"\xff")):
                    return holes
        return {}
