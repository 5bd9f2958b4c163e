"""Groups notifications by channel, so that a new one replaces the one a device is showing."""

from collections.abc import Callable, Iterable

from msgspec import Struct

from hearth.core.i18n.texts import Translations
from hearth.core.notifications.formatting import (
    BURST_TAG,
    ChannelLocation,
    MessageExcerpt,
    NotificationKind,
    build_burst_notification,
    build_channel_notification,
    channel_tag,
)
from hearth.core.notifications.push.ports import Notification
from hearth.runtime.runtime import Runtime

SOUND_INTERVAL_MS = 30_000
"""Minimum time between sounds for one channel."""

URGENT_INTERVAL_MS, MIN_INTERVAL_MS, MAX_INTERVAL_MS = 1_000, 15_000, 1_800_000
"""Minimum time between a channel's notifications: for mentions and DMs, and for other messages.

The latter doubles each time, up to the maximum, until the user reads the channel.
"""

ROUNDING_MS = 5_000
"""Due times are rounded up to this, so that many users share a batch."""

BURST_WINDOW_MS = 60_000
BURST_CHANNELS = 3
"""Guild channels that can notify separately within `BURST_WINDOW_MS` before being merged."""

KINDS_BY_URGENCY: tuple[NotificationKind, ...] = ("call", "dm", "mention", "message")
"""The kinds of notifications, most urgent first."""


NotificationRenderer = Callable[[MessageExcerpt], Notification]
"""Renders a notification from the current text of its newest message."""


class NotificationGroup(Struct, eq=False, kw_only=True):
    """The unread messages that one channel's notification represents."""

    guild_id: int
    last_id: int = 0
    count: int = 0
    urgent: int = 0
    """Mentions and DMs among them, for the badge."""
    send_count: int = 0
    sent_ms: int = 0
    sound_ms: int = 0
    tags: tuple[str, ...] = ()
    """The notifications that cover these messages: the channel's own, a burst, or both."""
    delivered: bool = False
    """Whether some device shows it."""


class NotificationGrouper:
    """Tracks notification groups by user and channel."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._groups: dict[int, dict[int, NotificationGroup]] = {}
        self._bursts: dict[int, NotificationGroup] = {}

    def next_allowed_ms(
        self, user_id: int, location: tuple[int, int], kinds: Iterable[NotificationKind]
    ) -> int:
        """Return when a channel may next notify a user, in epoch milliseconds.

        `location` is the guild ID (or 0) and the channel ID. Channels in a burst share one
        interval.
        """
        guild_id, channel_id = location
        now_ms = self._runtime.wall_ms()
        burst = self._bursts.get(user_id) if guild_id else None
        next_ms = 0 if burst is None else _round_up(_last_sent_ms(burst, now_ms) + MIN_INTERVAL_MS)
        group = self._groups.get(user_id, {}).get(channel_id)
        if group is not None and group.send_count:
            sent_ms = _last_sent_ms(group, now_ms)
            at_ms = sent_ms + URGENT_INTERVAL_MS
            if {*kinds} == {"message"}:
                gap_ms = min(MIN_INTERVAL_MS << min(group.send_count - 1, 10), MAX_INTERVAL_MS)
                at_ms = _round_up(sent_ms + gap_ms)
            next_ms = max(next_ms, at_ms)
        return next_ms

    def add_messages(
        self,
        user_id: int,
        location: ChannelLocation,
        last_id: int,
        kind: NotificationKind,
        count: int,
        texts: Translations,
        *,
        text: bool,
    ) -> NotificationRenderer:
        """Add `count` messages to a channel's group, and return its notification renderer."""
        now_ms = self._runtime.wall_ms()
        groups = self._groups.setdefault(user_id, {})
        group = groups.get(location.channel_id)
        if group is None:
            group = groups[location.channel_id] = NotificationGroup(guild_id=location.guild_id)
        group.count += count
        group.send_count += 1
        group.urgent += count if kind != "message" else 0
        group.last_id, group.sent_ms = last_id, now_ms
        badge = self.badge_count(user_id)
        recent = [
            group
            for group in groups.values()
            if group.guild_id and now_ms - group.sent_ms < BURST_WINDOW_MS
        ]
        if location.guild_id and len(recent) > BURST_CHANNELS:
            burst = self._bursts.setdefault(user_id, NotificationGroup(guild_id=0))
            burst.sent_ms = now_ms
            _add_tag(group, BURST_TAG)
            messages = sum(entry.count for entry in recent)
            guilds = len({entry.guild_id for entry in recent})
            silent = _throttle_sound(burst, now_ms)
            return lambda summary: build_burst_notification(
                location,
                summary,
                kind,
                messages,
                guilds,
                texts,
                text=text,
                silent=silent,
                badge=badge,
            )
        _add_tag(group, channel_tag(location.channel_id))
        silent, unread = _throttle_sound(group, now_ms), group.count
        return lambda summary: build_channel_notification(
            location, summary, kind, unread, texts, text=text, silent=silent, badge=badge
        )

    def track(self, user_id: int, channel_id: int, message_id: int, tag: str) -> None:
        """Have another notification of a DM dismissed once its message has been read."""
        empty = NotificationGroup(guild_id=0, sent_ms=self._runtime.wall_ms())
        group = self._groups.setdefault(user_id, {}).setdefault(channel_id, empty)
        group.last_id = max(group.last_id, message_id)
        _add_tag(group, tag)

    def mark_delivered(self, user_id: int, tag: str) -> None:
        """Record that a device shows a notification, for all channels that share it."""
        for group in self._groups.get(user_id, {}).values():
            if tag in group.tags:
                group.delivered = True

    def has_unread(self, user_id: int, tag: str) -> bool:
        """Return whether a notification still represents unread messages."""
        return any(tag in group.tags for group in self._groups.get(user_id, {}).values())

    def mark_read(
        self, user_id: int, channel_id: int, message_id: int
    ) -> tuple[tuple[str, ...], bool] | None:
        """Remove a channel's group once it has been read up to `message_id`.

        Return the tags that no other channel shares, and whether any device shows them. Return None
        if the group has newer messages.
        """
        groups = self._groups.get(user_id)
        group = None if groups is None else groups.get(channel_id)
        if groups is None or group is None or message_id < group.last_id:
            return None
        del groups[channel_id]
        tags = group.tags
        if BURST_TAG in tags:
            if self.has_unread(user_id, BURST_TAG):
                tags = tuple(tag for tag in tags if tag != BURST_TAG)
            else:
                self._bursts.pop(user_id, None)
        if not groups:
            del self._groups[user_id]
        return tags, group.delivered

    def badge_count(self, user_id: int) -> int:
        """Estimate a user's badge from the unread mentions and DMs that they were notified of."""
        return sum(group.urgent for group in self._groups.get(user_id, {}).values())

    def prune(self, since_ms: int) -> None:
        """Forget notifications that were sent before this time, or whose channel has moved."""
        for user_id, groups in list(self._groups.items()):
            for channel_id in [
                i
                for i, group in groups.items()
                if group.sent_ms < since_ms or not self._runtime.leads(group.guild_id or i)
            ]:
                del groups[channel_id]
            if not groups:
                del self._groups[user_id]
                self._bursts.pop(user_id, None)


def _add_tag(group: NotificationGroup, tag: str) -> None:
    if tag not in group.tags:
        group.tags = (*group.tags, tag)


def _round_up(at_ms: int) -> int:
    return -(-at_ms // ROUNDING_MS) * ROUNDING_MS


def _last_sent_ms(group: NotificationGroup, now_ms: int) -> int:
    """Return when a channel notified last, or 0 if the clock was set back since."""
    return group.sent_ms if group.sent_ms <= now_ms else 0


def _throttle_sound(group: NotificationGroup, now_ms: int) -> bool:
    """Return True if the group played a sound recently. Otherwise, record that it plays one now."""
    if 0 <= now_ms - group.sound_ms < SOUND_INTERVAL_MS:
        return True
    group.sound_ms = now_ms
    return False
