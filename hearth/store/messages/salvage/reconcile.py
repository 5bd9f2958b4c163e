"""Makes the tallies, marks and journal of a salvaged log agree with its messages."""

from collections.abc import Iterator
from itertools import groupby

from hearth.core.batches import batched
from hearth.core.messages.log import EntryKind
from hearth.store.messages.gaps import MAX_KEY, KeyRanges, LogGaps
from hearth.store.messages.journal import encode_journal_row
from hearth.store.messages.marks import mark_prefix
from hearth.store.messages.salvage.draft import DraftLog
from hearth.store.messages.tables import message_key

MAX_EMPTY_ROWS = 200_000
"""Lost journal rows to replace. Consumers are rarely this far behind."""

_ENTRIES_PER_ROW = 1_000

_KEY_BYTES = message_key.size
_NUMBER_BYTES = 8


def find_wrong_tallies(draft: DraftLog) -> Iterator[tuple[bytes, int]]:
    """Yield the key and the true count of each tally that is wrong or missing."""
    for prefix, marks in groupby(draft.iter_rows(b"marks"), lambda row: row[0][:-_NUMBER_BYTES]):
        key = prefix[:_KEY_BYTES] + prefix[_KEY_BYTES + 1 :]
        count = sum(1 for _ in marks)
        tally = draft.get(b"tallies", key)
        if tally is None or int.from_bytes(tally[:_NUMBER_BYTES]) != count:
            yield key, count
    for key, _ in draft.iter_rows(b"tallies"):
        prefix = mark_prefix(key[:_KEY_BYTES], key[_KEY_BYTES:])
        if not draft.next_key(b"marks", prefix).startswith(prefix):
            yield key, 0


def correct_tallies(draft: DraftLog, lost: KeyRanges) -> None:
    """Recount the tallies, and create those in the `lost` ranges anew."""
    for key, count in find_wrong_tallies(draft):
        tally = draft.get(b"tallies", key)
        if not count:
            draft.delete(b"tallies", key)
        elif tally is not None or key in lost:
            order_and_label = tally[_NUMBER_BYTES:] if tally else bytes(_NUMBER_BYTES)
            draft.put(b"tallies", key, count.to_bytes(_NUMBER_BYTES) + order_and_label)
        else:  # The damage has changed a name.
            prefix = mark_prefix(key[:_KEY_BYTES], key[_KEY_BYTES:])
            for _ in range(count):
                draft.delete(b"marks", draft.next_key(b"marks", prefix))


def delete_orphans(draft: DraftLog, gaps: LogGaps) -> None:
    """Delete the pins and marks of absent messages, unless a backup may yet bring those back."""
    ranges = KeyRanges(gaps.messages)
    for table in (b"pins", b"tallies", b"marks"):
        for key, _ in draft.iter_rows(table):
            message = key[:_KEY_BYTES]
            if draft.get(b"messages", message) is None and message not in ranges:
                draft.delete(table, key)


def correct_journal(draft: DraftLog, gaps: LogGaps, last_row: int) -> None:
    """Drop the entries that the messages contradict, and fill the journal up to `last_row`."""
    ranges = KeyRanges(gaps.messages)
    deleted: set[tuple[int, int]] = set()
    absent: set[tuple[int, int]] = set()
    for row in draft.iter_journal():
        for kind, channel_id, id in row.entries:
            if kind == EntryKind.DELETE:
                deleted.add((channel_id, id))
                continue
            deleted.discard((channel_id, id))
            key = message_key.pack(channel_id, id)
            if draft.get(b"messages", key) is None and key not in ranges:
                absent.add((channel_id, id))
    present = {each for each in deleted if draft.get(b"messages", message_key.pack(*each))}
    purged = {int.from_bytes(key) for key, _ in draft.iter_rows(b"purged")}
    wrong = present | {each for each in absent - deleted if each[0] not in purged}
    for row in draft.iter_journal() if wrong else ():
        entries = [entry for entry in row.entries if entry[1:] not in wrong]
        if len(entries) < len(row.entries):
            draft.put(b"journal", row.n.to_bytes(_NUMBER_BYTES), encode_journal_row(entries))
    _fill_journal(draft, last_row)


def append_deletions(draft: DraftLog, keys: list[bytes], last_row: int) -> None:
    """Add journal rows, from which the consumers delete these messages' files and copies."""
    for row, batch in enumerate(batched(keys, _ENTRIES_PER_ROW), last_row + 1):
        entries = [(int(EntryKind.DELETE), *message_key.unpack(key)) for key in batch]
        draft.put(b"journal", row.to_bytes(_NUMBER_BYTES), encode_journal_row(entries))


def _fill_journal(draft: DraftLog, last_row: int) -> None:
    """Put empty rows in place of lost ones, so that every consumer's cursor stays valid."""
    first_key = draft.next_key(b"journal", b"")
    first_row = max(last_row - MAX_EMPTY_ROWS, 1)
    if first_key != MAX_KEY:
        lost = last_row + 1 - int.from_bytes(first_key) - draft.count(b"journal")
        if not lost:
            return
        if lost <= MAX_EMPTY_ROWS:
            first_row = int.from_bytes(first_key)
    while (key := draft.next_key(b"journal", b"")) < first_row.to_bytes(_NUMBER_BYTES):
        draft.delete(b"journal", key)
    for row in range(first_row, last_row + 1):
        draft.add(b"journal", [(row.to_bytes(_NUMBER_BYTES), encode_journal_row(()))])
