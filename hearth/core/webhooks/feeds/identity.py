"""Recognizes a feed's entries among those of earlier checks.

Sites regenerate IDs, move links, edit texts and repeat titles, so no single field identifies an
entry. A value that several entries share counts for nothing, and a remembered entry can stand for
only one current entry.
"""

import json
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from hashlib import blake2b
from itertools import combinations

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.webhooks.feeds.models import FeedEntry, IdKind, Signature

HASH_BYTES = 4

_FIELDS = ("id", "link", "title", "text", "date_ms")
_FINGERPRINT_PAIRS = list(combinations(("id", "link", "title", "date_ms"), 2))

_ORIGIN = re.compile(r"^https?://(www\.)?")
_TRACKING = re.compile(
    r"[?&#](utm_\w+|at_\w+|mc_\w+|\w*clid|ref|ref_src|source|src|cmp|ito|xtor)=[^&#]*",
    re.IGNORECASE,
)

_Value = tuple[str, int]
"""A field's name and value."""


class _Comparison(Struct, kw_only=True):
    """How a current entry, at `index`, relates to a remembered one, at `old_index`."""

    index: int
    old_index: int
    equal: set[str]
    changed: set[str]
    distinctive: set[str]
    """The equal fields whose value no other entry has."""
    is_later: bool
    """Whether it may have happened again: its date is later, or without dates, its text differs."""


def make_signature(id: str, url: str, title: str, text: str, date_ms: int | None) -> Signature:
    """Return the signature of an entry. Changing this makes all stored ones useless."""
    id, address = _canonicalize(id), _canonicalize(url)
    id_kind = IdKind.LINK if id == address else IdKind.OWN
    return Signature(
        id=_hash_number(id or address),
        id_kind=id_kind if id else IdKind.MISSING,
        link=_hash_number(address.partition("/")[2] or address),  # A path survives a new domain.
        title=_hash_number(title),
        text=_hash_number(text),
        date_ms=date_ms or 0,
    )


def make_fingerprint(id: str, url: str, title: str, summary: str, date_ms: int | None) -> bytes:
    """Return the nonce for an entry's post: a hash of four fields, and one of each pair of them.

    Earlier releases remembered entries by these hashes alone, so they must not change.
    """
    address = _canonicalize(url)
    # A missing field borrows another one's value, so that no pair is equal just by being empty.
    title = title or summary or address
    id = _canonicalize(id) or address or title
    path = address.partition("/")[2] or id
    date = str(date_ms or summary or title)
    fields = ("id", id), ("path", path), ("title", title), ("date", date)
    return b"".join(_hash(json.dumps(key)) for key in [fields, *combinations(fields, 2)])


def split_hashes(hashes: bytes) -> list[bytes]:
    """Return the hashes in one or more fingerprints."""
    return [hashes[i : i + HASH_BYTES] for i in range(0, len(hashes), HASH_BYTES)]


def recover_signatures(entries: Sequence[FeedEntry], hashes: bytes, at_ms: int) -> list[Signature]:
    """Return what an earlier release's hashes tell about the entries that it saw at `at_ms`."""
    remembered = set(split_hashes(hashes))
    uses = Counter(hash for entry in entries for hash in split_hashes(entry.fingerprint))
    signatures: list[Signature] = []
    for entry in entries:
        new = entry.signature
        whole, *pair_hashes = split_hashes(entry.fingerprint)
        if whole in remembered:
            signatures.append(new)
            continue
        equal = set[str]()
        for pair, hash in zip(_FINGERPRINT_PAIRS, pair_hashes, strict=True):
            if hash in remembered and uses[hash] == 1:
                equal.update(pair)
        if "date_ms" in equal:
            equal.add("text")  # It took the place of a missing date.
        if equal:
            # A negative hash equals no other.
            unknown = {name: -getattr(new, name) for name in _FIELDS if name not in equal}
            if unknown.get("date_ms"):
                unknown["date_ms"] = at_ms
            signatures.append(replace(new, **unknown))
    return signatures


def match_entries(
    current: Sequence[Signature], remembered: Sequence[Signature], listed_count: int
) -> dict[int, int]:
    """Map the index of each known entry to its remembered one. Both lists are in feed order.

    The first `listed_count` remembered entries were in the feed at the last check.
    """
    matches: dict[int, int] = {}
    doubts: dict[int, _Comparison] = {}
    taken = set[int]()
    is_slot = len(current) == len(remembered) == 1
    # The closest matches go first, so that a look-alike can't take the place of the real entry.
    for pair in sorted(_compare(current, remembered), key=lambda p: (len(p.changed), p.old_index)):
        if pair.index in matches or pair.old_index in taken:
            continue
        is_listed = pair.old_index < listed_count
        if _is_link_reused(pair, current[pair.index], is_slot=is_slot, is_listed=is_listed):
            continue
        if _is_same(pair):
            matches[pair.index] = pair.old_index
            taken.add(pair.old_index)
        elif _is_similar(pair):
            doubts.setdefault(pair.index, pair)

    # The rest of the feed decides whether a similar entry is the old one or a repeated event.
    similar = [p for p in doubts.values() if p.index not in matches and p.old_index not in taken]
    is_regenerated = sum(p.old_index < listed_count for p in similar) > max(len(matches), 1)
    last_kept = max((index for index in taken if index < listed_count), default=-1)
    last_known = max(matches, default=len(current))
    for pair in similar:
        # Entries expire from the end, so one that left before an older one has been replaced.
        is_replaced = pair.old_index < last_kept and _is_revision(pair)
        is_back_in_view = pair.index > last_known and pair.changed == {"id"}
        if pair.old_index not in taken and (is_regenerated or is_replaced or is_back_in_view):
            matches[pair.index] = pair.old_index
            taken.add(pair.old_index)
    return matches


def _is_link_reused(pair: _Comparison, entry: Signature, *, is_slot: bool, is_listed: bool) -> bool:
    """Return whether a page has new content, such as a daily deal or a second live stream.

    `is_slot` means that the feed has only ever had one entry, so its ID may be a constant.
    """
    if (entry.date_ms and not pair.is_later) or pair.changed.isdisjoint(("title", "text")):
        return False
    if is_slot:
        return entry.id_kind != IdKind.OWN or pair.changed >= {"title", "text"}
    return entry.id_kind == IdKind.MISSING and not is_listed and pair.changed >= {"text", "date_ms"}


def _is_same(pair: _Comparison) -> bool:
    """Return whether the fields alone show that two entries are one."""
    if not pair.changed:
        return True
    # If a site gives all entries one ID, the link takes its place.
    if "id" in pair.distinctive or ("id" in pair.equal and "link" in pair.distinctive):
        has_new_words = not pair.changed.isdisjoint(("title", "text"))
        has_moved = not pair.changed.isdisjoint(("link", "date_ms"))
        return len(pair.distinctive) > 1 or not (has_new_words and has_moved)
    if pair.is_later or pair.changed >= {"id", "title", "text"}:
        return False
    if "date_ms" in pair.equal:
        return pair.changed == {"id"} or bool(pair.distinctive - {"date_ms"})
    return len(pair.distinctive) > 1 or (pair.changed == {"id"} and "link" in pair.distinctive)


def _is_similar(pair: _Comparison) -> bool:
    if "text" in pair.changed:
        return pair.distinctive >= {"link", "title"}
    return not pair.distinctive.isdisjoint(("link", "title", "text"))


def _is_revision(pair: _Comparison) -> bool:
    """Return whether an entry that has replaced a similar one tells nothing new."""
    if "text" in pair.changed:
        return "date_ms" not in pair.changed and pair.index >= pair.old_index
    return "link" in pair.distinctive or not pair.is_later


def _compare(
    current: Sequence[Signature], remembered: Sequence[Signature]
) -> Iterator[_Comparison]:
    """Compare the entries that have a distinctive value in common, or everything but the ID."""
    common = _find_common_values(current) | _find_common_values(remembered)
    old_indexes: dict[object, int] = {}
    for old_index, old in enumerate(remembered):
        for key in _list_keys(old, common):
            old_indexes.setdefault(key, old_index)
    for index, new in enumerate(current):
        candidates = {old_indexes[key] for key in _list_keys(new, common) if key in old_indexes}
        values = _list_values(new)
        for old_index in candidates:
            old = remembered[old_index]
            equal = {name for name, value in values if value == getattr(old, name)}
            changed = {name for name, _ in values if getattr(old, name)} - equal
            if new.date_ms and old.date_ms:
                is_later = new.date_ms > old.date_ms
            else:
                is_later = "text" in changed or (bool(changed) and ("link", new.link) in common)
            yield _Comparison(
                index=index,
                old_index=old_index,
                equal=equal,
                changed=changed,
                distinctive={name for name, _ in values - common} & equal,
                is_later=is_later,
            )


def _list_keys(entry: Signature, common: set[_Value]) -> list[object]:
    return [entry, entry.content, *_list_values(entry) - common]


def _list_values(entry: Signature) -> set[_Value]:
    return {(name, value) for name in _FIELDS if (value := getattr(entry, name))}


def _find_common_values(entries: Sequence[Signature]) -> set[_Value]:
    uses = Counter(value for entry in entries for value in _list_values(entry))
    return {value for value, count in uses.items() if count > 1}


def _canonicalize(url: str) -> str:
    return _TRACKING.sub("", _ORIGIN.sub("", url)).replace("&", "?").rstrip("/")


def _hash(text: str) -> bytes:
    return blake2b(text.encode(errors="replace"), digest_size=HASH_BYTES).digest()


def _hash_number(text: str) -> int:
    return int.from_bytes(_hash(text)) if text else 0
