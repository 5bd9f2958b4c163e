"""Integrity checks for a keyspace, which can run while leaders write."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from itertools import chain

from hearth.core.messages.log import EntryKind
from hearth.store.cassandra.bulk.content import Content, MessageKey
from hearth.store.cassandra.bulk.requests import select_each
from hearth.store.cassandra.bulk.scan import (
    last_rows,
    read_heads,
    read_messages,
    read_states,
    scan_journals,
    scan_keys,
    settled_rows,
    wait_until_settled,
)
from hearth.store.cassandra.connection import CassandraConnection
from hearth.store.cassandra.fencing import PartitionRow
from hearth.store.cassandra.mutations import in_lists
from hearth.store.cassandra.tables import SEGMENT_BITS, author_bucket, slot_of
from hearth.store.messages.check import check_record
from hearth.store.messages.tables import message_key

_CHANNEL_TIME = "SELECT WRITETIME(used) FROM {}.channels WHERE channel_id = ?"
_ROW_TIME = "SELECT WRITETIME(changes) FROM {}.journal WHERE part = ? AND segment = ? AND n = ?"
_LOCATIONS = "SELECT channel_id, id FROM {}.locations WHERE slot IN ? AND id IN ?"
_AUTHORS = (
    "SELECT user_id, is_mark, shard, bucket FROM {}.authors"
    " WHERE user_id IN ? AND is_mark = false AND shard = ? AND bucket = ?"
)
_AUTHORED = (
    "SELECT user_id, channel_id, id FROM {}.authored WHERE user_id IN ? AND is_mark = false"
    " AND shard = ? AND bucket = ? AND channel_id = ? AND id IN ?"
)


def check_keyspace(
    connection: CassandraConnection, tail_rows: int
) -> tuple[list[str], list[MessageKey]]:
    """Return a message for each problem, and the keys of unreadable messages.

    A write in flight looks like damage, so a problem counts only if a second pass finds it too.
    """
    suspects = {*_Pass(connection, read_states(connection)).run(tail_rows)}
    if not suspects:
        return [], []
    partitions = {partition for partition, _, _ in suspects}

    def read_suspects() -> dict[int, PartitionRow]:
        return {part: row for part, row in read_states(connection).items() if part in partitions}

    wait_until_settled(connection, read_suspects())
    second = _Pass(connection, read_suspects()).run(tail_rows)
    problems = [problem for problem in second if problem in suspects]
    return sorted(text for _, text, _ in problems), [key for _, _, key in problems if key]


_Problem = tuple[int, str, MessageKey | None]
"""A partition, what is wrong in it, and the message that this makes unreadable."""


class _Pass:
    """One scan of some partitions."""

    def __init__(
        self,
        connection: CassandraConnection,
        states: Mapping[int, PartitionRow],
    ) -> None:
        self._connection, self._states = connection, states
        self._heads = read_heads(connection, states)
        self._expected: dict[MessageKey, tuple[int, int]] = {}
        """The partition and row of each message that exists according to the journal."""
        self._deleted: set[MessageKey] = set()

    def run(self, tail_rows: int) -> Iterator[_Problem]:
        yield from self._check_journals(tail_rows)
        yield from self._check_channels()
        yield from self._check_unlisted()

    def _check_journals(self, tail_rows: int) -> Iterator[_Problem]:
        states, ends = self._states, last_rows(self._states)
        share = -(-tail_rows // max(sum(map(bool, ends.values())), 1))
        after = {
            part: max(row.checkpoint.trimmed, ends[part] - share) for part, row in states.items()
        }
        missing = {
            (partition, n)
            for partition, last in settled_rows(states).items()
            for n in range(after[partition] + 1, last + 1)
        }
        for partition, row in scan_journals(self._connection, after, ends):
            missing.discard((partition, row.n))
            for kind, channel_id, id in row.entries:
                if kind == EntryKind.DELETE:
                    self._expected.pop((channel_id, id), None)
                    self._deleted.add((channel_id, id))
                else:
                    self._expected[channel_id, id] = partition, row.n
                    self._deleted.discard((channel_id, id))
        for partition, n in missing:
            yield partition, f"Journal row {n} of partition {partition} cannot be read.", None

    def _check_channels(self) -> Iterator[_Problem]:
        heads, counts, newest = self._heads, Counter[int](), dict[int, int]()
        pinned = {(channel_id, id) for channel_id, head in heads.items() for _, id in head.pins}
        for keys in scan_keys(self._connection, heads):
            found = read_messages(self._connection, keys)
            pinned.difference_update(keys)
            for key in keys:
                channel_id, id = key
                counts[heads[channel_id].partition] += 1
                newest[channel_id] = max(id, newest.get(channel_id, 0))
                self._expected.pop(key, None)
                yield from self._check_message(key, found.get(key))
            yield from self._check_locations([*found])
            yield from self._check_authors(found)
        for key in pinned:
            yield heads[key[0]].partition, f"{_describe(key)} does not exist, but is pinned.", None
        # Totals can be compared only where nothing was written during the scan.
        current = read_states(self._connection)
        idle = {
            part for part, row in self._states.items() if row == current[part] and not row.batch
        }
        for channel_id, head in heads.items():
            if head.partition in idle and head.last_id != (last_id := newest.get(channel_id)):
                text = f"Channel {channel_id} ends with message {last_id}"
                yield head.partition, f"{text}, but its table says {head.last_id}.", None
        for part in idle:
            if counts[part] != (total := current[part].checkpoint.count):
                text = (
                    f"Partition {part} has {counts[part]} messages, but its checkpoint says"
                    f" {total}."
                )
                yield part, text, None

    def _check_message(self, key: MessageKey, content: Content | None) -> Iterator[_Problem]:
        partition = self._heads[key[0]].partition
        if content is None:
            yield partition, f"{_describe(key)} is lost, but its channel lists it.", key
            return
        for text in check_record(message_key.pack(*key), content.value):
            yield partition, text, key
        if key in self._deleted:
            yield partition, f"{_describe(key)} exists, but the journal deleted it.", None
        if content.recount() != content:
            marks = Counter(name for name, _, _ in content.marks)
            tallies = Counter({tally.name: tally.count for tally in content.tallies})
            for name in {name for name, _ in marks.items() ^ tallies.items()}:
                text = f"has {marks[name]} marks {name!r}, but its tally says {tallies[name]}"
                yield partition, f"{_describe(key)} {text}.", None

    def _check_locations(self, keys: list[MessageKey]) -> Iterator[_Problem]:
        queries = [([*{*map(slot_of, ids)}], ids) for ids in in_lists([id for _, id in keys])]
        for key in {*keys}.difference(*select_each(self._connection, _LOCATIONS, queries)):
            text = f"{_describe(key)} is missing from the index of message IDs."
            yield self._heads[key[0]].partition, text, None

    def _check_authors(self, messages: Mapping[MessageKey, Content]) -> Iterator[_Problem]:
        """Report messages that their author's export or purge would miss."""
        buckets = {
            key: author_bucket(message.author_id, *key, is_mark=False)
            for key, content in messages.items()
            if (message := content.decode(key)) is not None
        }
        groups = defaultdict[tuple[int, int, int], list[int]](list)
        for (channel_id, id), (_, _, shard, number) in buckets.items():
            groups[shard, number, channel_id].append(id)
        queries = [
            ([*{buckets[channel_id, id][0] for id in some}], shard, number, channel_id, some)
            for (shard, number, channel_id), ids in groups.items()
            for some in in_lists(ids)
        ]
        authored = {*chain(*select_each(self._connection, _AUTHORED, queries))}
        listed = {*chain(*select_each(self._connection, _AUTHORS, (q[:3] for q in queries)))}
        for key, bucket in buckets.items():
            if bucket not in listed or (bucket[0], *key) not in authored:
                text = f"{_describe(key)} is missing from its author's index."
                yield self._heads[key[0]].partition, text, None

    def _check_unlisted(self) -> Iterator[_Problem]:
        """Report messages that only the journal has, unless their channel was purged since."""
        channels = [*{(channel_id,) for channel_id, _ in self._expected}]
        rows = [*{(part, n >> SEGMENT_BITS, n) for part, n in self._expected.values()}]
        times = {
            key: found[0][0] if found else 0
            for cql, keys in ((_CHANNEL_TIME, channels), (_ROW_TIME, rows))
            for key, found in zip(keys, select_each(self._connection, cql, keys), strict=True)
        }
        for key, (partition, n) in self._expected.items():
            head = self._heads.get(key[0])
            # A purge starts with the newest messages, and ends by writing to `channels`.
            if head is None or key[1] > (head.last_id or 0):
                continue
            if times[partition, n >> SEGMENT_BITS, n] > times[key[0],]:
                yield partition, f"{_describe(key)} is lost, but the journal has it.", None


def _describe(key: MessageKey) -> str:
    return f"Message {key[1]} of channel {key[0]}"
