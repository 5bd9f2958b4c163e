"""Snapshot fingerprints, which let two processes compare an aggregate without sending it."""

from collections.abc import Iterator, Mapping
from functools import cache
from hashlib import sha256
from typing import get_args

import msgspec
from msgspec import Struct

from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.partial import summarize

STORED_TABLES = (
    *("channels", "roles", "members", "recipients", "integrations", "automod_rules"),
    *("emojis", "stickers", "sounds", "scheduled_events", "webhooks", "role_menus"),
)
"""The snapshot tables that are stored before they are published, apart from threads."""

_ALGORITHM_VERSION = 2
"""Increment this if `fingerprint` changes its output for the same fields."""

_encode = msgspec.msgpack.Encoder().encode


def stored_parts(snapshot: Snapshot) -> list[object]:
    """Return everything stored in a fixed order. Counters of threads are left out."""
    threads = {
        i: (thread.channel, _sorted_by_id(thread.members)) for i, thread in snapshot.threads.items()
    }
    return [
        snapshot.guild,
        _sorted_by_id(threads),
        *(_stored_table(snapshot, table) for table in STORED_TABLES),
    ]


def _stored_table(snapshot: Snapshot, name: str) -> object:
    if name == "members" and snapshot.summary is not None:
        return snapshot.summary  # It is the same in a partial replica.
    return _sorted_by_id(getattr(snapshot, name))


def _sorted_by_id(table: Mapping[int, object]) -> list[object]:
    return [table[entity_id] for entity_id in sorted(table)]


def fingerprint(snapshot: Snapshot) -> bytes:
    """Return a hash of `stored_parts`."""
    return sha256(_encode(stored_parts(snapshot))).digest()[:16]


def full_fingerprint(snapshot: Snapshot, *, is_summarized: bool) -> bytes:
    """Return a full replica's fingerprint, for a leader with or without a summary."""
    summary = summarize(snapshot.members.values()) if is_summarized else None
    return fingerprint(msgspec.structs.replace(snapshot, summary=summary))


@cache
def fingerprint_format() -> bytes:
    """Return a value that two versions share only if their fingerprints can be compared."""
    kinds = {field.name: field.type for field in msgspec.structs.fields(Snapshot)}
    names = [[*_field_names(kinds[part])] for part in ("guild", "threads", *STORED_TABLES)]
    return sha256(_encode((_ALGORITHM_VERSION, names))).digest()[:8]


def _field_names(kind: object) -> Iterator[str]:
    """Yield the names of all fields within a type."""
    for inner in get_args(kind):
        yield from _field_names(inner)
    if isinstance(kind, type) and issubclass(kind, Struct):
        for field in msgspec.structs.fields(kind):
            yield field.encode_name
            yield from _field_names(field.type)
