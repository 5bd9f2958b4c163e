"""Detects spam and mention floods from a message and its recent history."""

import re
from collections import deque
from collections.abc import Iterable

from msgspec import Struct

from hearth.core.ids import created_ms
from hearth.core.messages.mentions import mention_targets
from hearth.core.moderation.automod.submission import Submission

WINDOW_MS = 30_000
"""The window in which earlier messages count as repeats or as part of a mention raid."""

NEW_ACCOUNT_AGE_MS = 24 * 3_600_000
"""Age below which an account or a membership is new."""

MAX_TRACKED_MESSAGES = 2000
"""Maximum number of recent messages tracked per guild."""

SHORT_TEXT_LENGTH = 10
"""Text up to this length, such as "good night", may be posted in several channels."""

SPAM_THRESHOLD = 100
"""The score at which a message counts as spam."""

SIGNAL_SCORES = {
    "repeated": 100,
    "many_channels": 100,
    "new_link": 50,
    "invite": 50,
    "everyone": 50,
}

RAID_AUTHORS, RAID_MENTIONS = 3, 20
"""A mention raid: at least this many new members, who mention this many users and roles."""

_EVERYONE = frozenset(("everyone", "here"))
_EVERYONE_WORD = re.compile(r"@(?:everyone|here)(?![\w-]|\.\w)", re.ASCII)
"""Excludes handles and email addresses that only begin like the mention."""
_INVITE = re.compile(r"(?:/invite|discord\.gg)/([A-Za-z0-9-]{2,40})", re.IGNORECASE)


class AutomodPost(Struct, frozen=True, gc=False, kw_only=True):
    """Text submitted by a member. An `edit` never counts as a repeat."""

    submission: Submission
    author_id: int
    joined_at_ms: int
    channel_id: int
    wall_ms: int
    edit: bool = False
    invites_elsewhere: bool = False


def find_invite_codes(submission: Submission) -> list[str]:
    """Return the codes of the first few distinct invite links."""
    texts = (
        variant.text
        for variant in submission.variants
        if not variant.source and "/" in variant.text
    )
    return [*dict.fromkeys(code for text in texts for code in _INVITE.findall(text))][:3]


def _find_mentions(post: AutomodPost) -> set[str]:
    return {target for part in post.submission.parts for target in mention_targets(part.text)}


def _addresses_everyone(text: str) -> bool:
    return bool(_EVERYONE_WORD.search(text) and _EVERYONE & mention_targets(text))


def spam_score(signals: Iterable[str]) -> int:
    """Return the total score of these signals."""
    return sum(SIGNAL_SCORES.get(signal, 0) for signal in signals)


class SpamDetector:
    """Tracks a guild's recent messages as hashes and counts, never as text."""

    def __init__(self) -> None:
        self._order: deque[tuple[int, int]] = deque()
        """The time of each message, and the hash of its author and text."""
        self._channels: dict[int, deque[int]] = {}
        """The channels of the messages with each hash."""
        self._mentions: deque[tuple[int, int, int]] = deque(maxlen=100)
        """Time, author and number of mentions, for messages of new members."""

    def check_spam(self, post: AutomodPost) -> tuple[str, ...]:
        """Record a post, and return its spam signals if they reach the threshold."""
        folded = post.submission.prose
        channels = deque[int]() if post.edit or not folded else self._record(post, folded)
        linked = "http://" in folded or "https://" in folded
        signals = {
            "repeated": len(channels) >= 5,
            "many_channels": len(folded) > SHORT_TEXT_LENGTH and len(set(channels)) >= 3,
            "new_link": linked and post.wall_ms - created_ms(post.author_id) < NEW_ACCOUNT_AGE_MS,
            "invite": post.invites_elsewhere,
            "everyone": any(_addresses_everyone(part.text) for part in post.submission.parts),
        }
        signal_names = tuple(name for name, present in signals.items() if present)
        return signal_names if spam_score(signal_names) >= SPAM_THRESHOLD else ()

    def _record(self, post: AutomodPost, folded: str) -> deque[int]:
        """Return the channels in which the author has just sent this text, this one included."""
        order = self._order
        # Posts lie in the future after the clock is set back.
        while order and (
            abs(post.wall_ms - order[0][0]) >= WINDOW_MS or len(order) >= MAX_TRACKED_MESSAGES
        ):
            _, old = order.popleft()
            self._channels[old].popleft()
            if not self._channels[old]:
                del self._channels[old]
        key = hash((post.author_id, folded))
        order.append((post.wall_ms, key))
        channels = self._channels.setdefault(key, deque())
        channels.append(post.channel_id)
        return channels

    def check_mentions(self, post: AutomodPost, limit: int, *, raids: bool) -> tuple[str, ...]:
        """Record a post, and return a signal if it has too many mentions or is part of a raid."""
        count = len(_find_mentions(post) - _EVERYONE)
        if count > limit:
            return ("mentions",)
        if not (count and raids) or post.wall_ms - post.joined_at_ms >= NEW_ACCOUNT_AGE_MS:
            return ()
        self._mentions.append((post.wall_ms, post.author_id, count))
        recent = [entry for entry in self._mentions if abs(post.wall_ms - entry[0]) < WINDOW_MS]
        authors, total = {entry[1] for entry in recent}, sum(entry[2] for entry in recent)
        return ("mention_raid",) if len(authors) >= RAID_AUTHORS and total >= RAID_MENTIONS else ()
