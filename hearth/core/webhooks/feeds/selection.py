"""Decides which entries of a feed are new, and which of those to post.

An unknown entry isn't always new: an old one moves into view when a newer one is deleted, when it
gets pinned, or when the feed grows. Its date and its position among the known entries tell which.
"""

from collections.abc import Sequence
from itertools import pairwise

from msgspec import Struct, msgpack

from hearth.core.webhooks.feeds.identity import (
    HASH_BYTES,
    match_entries,
    recover_signatures,
    split_hashes,
)
from hearth.core.webhooks.feeds.models import FeedEntry, Signature

MAX_POSTS_PER_CHECK = 5

MAX_REMEMBERED_ENTRIES = 1000

MAX_DOUBTFUL_ENTRIES = 3
"""Up to this many entries in an unusual place are news. More at once are an archive."""

MAX_UNPROVEN_BURST = 20
"""Without dates or known entries, a larger burst may be an old feed in a new form."""

DAY_MS = 86_400_000

MAX_BACKDATING_MS = 30 * DAY_MS

MAX_NEIGHBOR_GAP_MS = 90 * DAY_MS
"""A known entry that is so much older than a new one may be pinned, and says nothing about it."""

_MAX_TREND = 3
_HISTORY_PREFIX = b"history:"
"""Tells a `FeedHistory` from the concatenated fingerprints that earlier releases stored."""


class FeedHistory(Struct, kw_only=True):
    """The entries that a feed remembers between checks."""

    entries: list[Signature] = []
    """Those of the last check in feed order, followed by earlier ones."""
    listed_count: int = 0
    """How many entries the last check saw."""
    trend: int = 0
    """Positive if undated entries have lately appeared at the top, and negative for the bottom."""
    fingerprints: bytes = b""
    """The hashes that an earlier release stored."""


class Selection(Struct, frozen=True):
    """The entries to post, oldest first, and the encoded history to store afterward."""

    posts: list[FeedEntry]
    seen: bytes
    has_backlog: bool = False


def select_entries(
    entries: Sequence[FeedEntry], seen: bytes, succeeded_at_ms: int | None, wall_ms: int
) -> Selection:
    """Compare a feed with its earlier checks. The first check posts nothing."""
    if not entries:
        return Selection([], seen)
    checked_ms = min(succeeded_at_ms or wall_ms, wall_ms)
    listed = _drop_repeats(sorted(entries, key=lambda entry: entry.position))
    history = _load_history(seen, listed, checked_ms)
    signatures = [entry.signature for entry in listed]
    matches = match_entries(signatures, history.entries, history.listed_count)

    layout = _Layout(signatures, matches, history, checked_ms)
    new = [] if succeeded_at_ms is None else [listed[index] for index in layout.find_new()]
    seen_earlier = set(split_hashes(history.fingerprints))
    new = [entry for entry in new if entry.fingerprint[:HASH_BYTES] not in seen_earlier]

    is_proven = bool(matches) and all(entry.published_ms for entry in new)
    # After a long gap, such as a pause or a restored backup, catching up would be a flood.
    if checked_ms < wall_ms - DAY_MS or (len(new) > MAX_UNPROVEN_BURST and not is_proven):
        new = new[-MAX_POSTS_PER_CHECK:]
    posts, backlog = new[:MAX_POSTS_PER_CHECK], new[MAX_POSTS_PER_CHECK:]

    waiting = {entry.signature for entry in backlog}
    current = [signature for signature in signatures if signature not in waiting]
    matched = set(matches.values())
    earlier = [old for index, old in enumerate(history.entries) if index not in matched]
    kept = [*current, *earlier][:MAX_REMEMBERED_ENTRIES]
    after = FeedHistory(
        entries=kept,
        listed_count=len(current),
        trend=layout.measure_trend(),
        fingerprints=history.fingerprints if len(kept) < MAX_REMEMBERED_ENTRIES else b"",
    )
    return Selection(posts, _HISTORY_PREFIX + msgpack.encode(after), bool(backlog))


def _drop_repeats(entries: Sequence[FeedEntry]) -> list[FeedEntry]:
    """Keep the first copy of an entry that is listed twice, perhaps under two IDs."""
    firsts: dict[object, FeedEntry] = {}
    for entry in entries:
        signature = entry.signature
        firsts.setdefault(signature.content if signature.date_ms else signature, entry)
    return list(firsts.values())


def _load_history(seen: bytes, entries: Sequence[FeedEntry], checked_ms: int) -> FeedHistory:
    if seen.startswith(_HISTORY_PREFIX):
        return msgpack.decode(seen.removeprefix(_HISTORY_PREFIX), type=FeedHistory)
    signatures = recover_signatures(entries, seen, checked_ms)
    return FeedHistory(entries=signatures, listed_count=len(signatures), fingerprints=seen)


class _Layout:
    """Where a feed's unknown entries are among the known ones. Index 0 is the newest end."""

    def __init__(
        self,
        entries: Sequence[Signature],
        matches: dict[int, int],
        history: FeedHistory,
        checked_ms: int,
    ) -> None:
        self._history, self._checked_ms = history, checked_ms
        self._known = sorted(matches)
        self._old_indexes = [matches[index] for index in self._known]
        redated = sum(entries[i].date_ms != history.entries[matches[i]].date_ms for i in matches)
        # Some sites give every entry the time of the request or of their last build.
        has_false_dates = redated == len(matches) > 1
        self._dates = [0 if has_false_dates else entry.date_ms for entry in entries]
        self._is_shuffled = self._detect_shuffle()
        unknown = [index for index in range(len(entries)) if index not in matches]
        self._dated = [index for index in unknown if self._dates[index]]
        self._undated = [index for index in unknown if not self._dates[index]]
        self._appended = [i for i in self._undated if self._known and i > self._known[-1]]

    def find_new(self) -> list[int]:
        """Return the indexes of the new entries, oldest first."""
        new = [*self._find_appended(), *sorted(self._find_inserted(), reverse=True)]
        dated = sorted(self._find_dated(), key=lambda index: (self._dates[index], -index))
        return [*new, *dated]

    def measure_trend(self) -> int:
        """Return the next `FeedHistory.trend`."""
        trend = self._history.trend
        if self._known and len(self._appended) < len(self._undated):
            return min(trend + 1, _MAX_TREND)
        if 0 < len(self._appended) <= MAX_DOUBTFUL_ENTRIES:
            return max(trend - 1, -_MAX_TREND)
        return trend

    def _detect_shuffle(self) -> bool:
        """Return whether the known entries are neither in their last order nor sorted by date."""
        moves = sum(first > second for first, second in pairwise(self._old_indexes))
        dates = [self._dates[index] for index in self._known]
        sorted_count = sum(first > second for first, second in pairwise(dates))
        return moves > 1 and sorted_count < 0.6 * (len(dates) - 1)

    def _find_dated(self) -> list[int]:
        dates, checked_ms = self._dates, self._checked_ms
        # An entry from the future, such as an event, is no measure for the others.
        past = [old.date_ms for old in self._history.entries if 0 < old.date_ms <= checked_ms]
        latest_ms = max(past, default=0)
        past_known = [index for index in self._known if dates[index] <= checked_ms]
        latest_index = max(past_known, key=dates.__getitem__, default=len(dates))
        new: list[int] = []
        backdated: list[int] = []
        for index in self._dated:
            date_ms = dates[index]
            is_on_top, is_latest = index < latest_index, date_ms > latest_ms
            is_plausible = date_ms >= checked_ms - MAX_BACKDATING_MS
            if date_ms >= checked_ms:
                new.append(index)
            elif date_ms >= checked_ms - DAY_MS:
                # Caches, time zones and rankings deliver an entry some hours after its date.
                is_ahead = is_on_top and (bool(self._known) or date_ms == latest_ms)
                if is_latest or is_ahead or self._is_among_known(index) or self._is_ranked(index):
                    new.append(index)
            elif is_on_top and is_latest and past:
                (new if is_plausible else backdated).append(index)
            elif is_plausible and self._is_inserted(index, is_on_top=is_on_top):
                backdated.append(index)
        return new + backdated if len(backdated) <= MAX_DOUBTFUL_ENTRIES else new

    def _is_inserted(self, index: int, *, is_on_top: bool) -> bool:
        """Return whether an entry is in a place that earlier checks have seen without it."""
        if self._is_shuffled or not self._known:
            return False
        return is_on_top or self._is_among_known(index)

    def _is_among_known(self, index: int) -> bool:
        """Return whether earlier checks reached past an entry's date, and so would have seen it."""
        gaps_ms = (self._dates[index] - self._dates[i] for i in self._known if i > index)
        return any(0 <= gap_ms <= MAX_NEIGHBOR_GAP_MS for gap_ms in gaps_ms)

    def _is_ranked(self, index: int) -> bool:
        """Return whether an entry has pushed out another, in a feed that isn't sorted by date."""
        gaps_ms = (self._dates[index] - self._dates[i] for i in self._known)
        has_older_peer = any(0 < gap_ms <= DAY_MS for gap_ms in gaps_ms)
        return has_older_peer and len(self._dates) <= self._history.listed_count

    def _find_inserted(self) -> list[int]:
        """Return the undated entries above a known one, unless they look like an archive."""
        inserted = [index for index in self._undated if index not in self._appended]
        if len(inserted) <= MAX_DOUBTFUL_ENTRIES:
            return inserted
        if not self._known:
            return inserted if self._history.entries else []
        if self._is_shuffled:
            return []
        middle = self._known[len(self._known) // 2]
        return [index for index in inserted if index < middle]

    def _find_appended(self) -> list[int]:
        """Return the undated entries below all known ones, if the feed grows at that end."""
        trend = self._history.trend
        if trend < -1:
            return self._appended
        if trend > 0 or len(self._undated) > min(len(self._appended), MAX_DOUBTFUL_ENTRIES):
            return []
        # In such a feed, entries expire at the top. Any other gap pulls an old entry into view.
        count = self._history.listed_count
        is_intact = self._old_indexes == list(range(count - len(self._known), count))
        return self._appended if is_intact else []
