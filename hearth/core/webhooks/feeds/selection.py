"""Decides which entries of a feed are new, and which of those to post.

Sites regenerate IDs, move links and edit titles, so no single field identifies an entry. Its
fingerprint has a hash for each pair of four fields, and one known pair makes it a known entry.
"""

import json
import re
from collections import Counter
from collections.abc import Sequence
from hashlib import blake2b
from itertools import chain, combinations

from msgspec import Struct

from hearth.core.webhooks.feeds.models import FeedEntry

MAX_POSTS_PER_CHECK = 5

MAX_REMEMBERED_ENTRIES = 1000

RECENT_MS = 86_400_000
"""Younger entries wait for the next check if there are too many. Older ones are skipped."""

_HASH_BYTES = 4
_HASHES_PER_ENTRY = 7

_ORIGIN = re.compile(r"^https?://(www\.)?")
_TRACKING = re.compile(
    r"[?&#](utm_\w+|at_\w+|mc_\w+|\w*clid|ref|ref_src|source|src|cmp|ito|xtor)=[^&#]*",
    re.IGNORECASE,
)


class Selection(Struct, frozen=True):
    """The entries to post, oldest first, and the hashes to remember afterward."""

    posts: list[FeedEntry]
    seen: bytes
    has_backlog: bool = False


def make_fingerprint(id: str, url: str, title: str, summary: str, date_ms: int | None) -> bytes:
    """Return the fingerprint of an entry. Changing this makes all stored ones useless."""
    address = _canonicalize(url)
    # A missing field borrows another one's value, so that no pair is equal just by being empty.
    title = title or summary or address
    id = _canonicalize(id) or address or title
    path = address.partition("/")[2] or id  # It survives a move to another domain.
    date = str(date_ms or summary or title)
    fields = ("id", id), ("path", path), ("title", title), ("date", date)
    keys = [fields, *combinations(fields, 2)]
    return b"".join(
        blake2b(json.dumps(key).encode(), digest_size=_HASH_BYTES).digest() for key in keys
    )


def _canonicalize(url: str) -> str:
    return _TRACKING.sub("", _ORIGIN.sub("", url)).replace("&", "?").rstrip("/")


def select_entries(
    entries: Sequence[FeedEntry], seen: bytes, succeeded_at_ms: int | None, wall_ms: int
) -> Selection:
    """Compare a feed, newest entry first, with earlier checks. The first check posts nothing."""
    hashes = {entry.fingerprint: _split(entry.fingerprint) for entry in entries}
    uses = Counter(hash for each in hashes.values() for hash in each)
    # A pair that several entries share, such as a podcast's link and title, identifies none.
    identifying = {hash for hash in _split(seen) if uses[hash] == 1}
    known = {entry for entry in entries if identifying.intersection(hashes[entry.fingerprint])}
    posts: list[FeedEntry] = []
    backlog: list[FeedEntry] = []
    if succeeded_at_ms is not None:
        # An old entry moves into view when a newer one is deleted, or the feed gets longer.
        dates = [entry.published_ms for entry in known if entry.published_ms]
        oldest_ms = min([*dates, succeeded_at_ms - RECENT_MS, wall_ms - RECENT_MS])
        unknown = (entry for entry in entries if entry not in known)
        new = [entry for entry in unknown if (entry.published_ms or oldest_ms) >= oldest_ms]
        recent = [entry for entry in new if (entry.published_ms or 0) > wall_ms - RECENT_MS]
        posts = new[:MAX_POSTS_PER_CHECK]
        # Without a known entry, the site may have rewritten everything, including the dates.
        # After a long gap, such as a pause or a restored backup, catching up would be a flood.
        if known and succeeded_at_ms > wall_ms - RECENT_MS and len(recent) > MAX_POSTS_PER_CHECK:
            posts = recent[-MAX_POSTS_PER_CHECK:]
            backlog = recent[:-MAX_POSTS_PER_CHECK]
    for entry in backlog:
        del hashes[entry.fingerprint]
    kept = dict.fromkeys(chain(*hashes.values(), _split(seen)))
    limit = MAX_REMEMBERED_ENTRIES * _HASHES_PER_ENTRY
    return Selection(posts[::-1], b"".join([*kept][:limit]), bool(backlog))


def _split(hashes: bytes) -> list[bytes]:
    return [hashes[i : i + _HASH_BYTES] for i in range(0, len(hashes), _HASH_BYTES)]
