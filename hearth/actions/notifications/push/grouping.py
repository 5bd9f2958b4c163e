"""Groups notifications by channel, so that a new one replaces the one a device is showing."""

from collections.abc import Callable, Iterable, Mapping, Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.i18n.texts import Translations
from hearth.core.notifications.formatting import (
    BURST_TAG,
    ChannelLocation,
    MessageExcerpt,
    NotificationKind,
    build_burst_notification,
    build_channel_notification,
    call_tag,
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

MAX_TRACKED_MESSAGES = 20
"""The newest messages of a group, which its notification can fall back to."""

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
    message_ids: tuple[int, ...] = ()
    kind: NotificationKind = "message"
    shown_id: int = 0
    """The message in the last notification that was delivered under the group's own tag."""
    shown_edited_ms: int | None = None
    edits: int = 0
    """How often that message's edits have replaced the notification."""


class NotificationGrouper:
    """Tracks notification groups by user and channel."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._groups: dict[int, dict[int, NotificationGroup]] = {}
        self._bursts: dict[int, NotificationGroup] = {}
        self._users: dict[int, dict[int, set[int]]] = {}
        """The users with a group, by guild or DM and then by channel."""

    def groups_of(self, user_id: int) -> Mapping[int, NotificationGroup]:
        """Return a user's groups by channel."""
        return self._groups.get(user_id, {})

    def burst_of(self, user_id: int) -> NotificationGroup | None:
        """Return the state of a user's notification for many channels, if there is one."""
        return self._bursts.get(user_id)

    def users_by_channel(self, aggregate_id: int) -> dict[int, set[int]]:
        """Return the users who have a group in each channel of a guild or DM."""
        return self._users.get(aggregate_id, {})

    def _open(self, user_id: int, guild_id: int, channel_id: int) -> NotificationGroup:
        """Return a channel's group, which is created if necessary."""
        groups = self._groups.setdefault(user_id, {})
        if channel_id not in groups:
            now_ms = self._runtime.wall_ms()
            groups[channel_id] = NotificationGroup(guild_id=guild_id, sent_ms=now_ms)
            channels = self._users.setdefault(guild_id or channel_id, {})
            channels.setdefault(channel_id, set()).add(user_id)
        return groups[channel_id]

    def _remove(self, user_id: int, channel_id: int) -> None:
        groups = self._groups[user_id]
        aggregate_id = groups.pop(channel_id).guild_id or channel_id
        if not groups:
            del self._groups[user_id]
        channels = self._users[aggregate_id]
        channels[channel_id].discard(user_id)
        if not channels[channel_id]:
            del channels[channel_id]
        if not channels:
            del self._users[aggregate_id]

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
        message_ids: Sequence[int],
        kind: NotificationKind,
        count: int,
        texts: Translations,
        *,
        text: bool,
    ) -> NotificationRenderer:
        """Add `count` messages to a channel's group, and return its notification renderer.

        `message_ids` are the newest of them, in order.
        """
        now_ms = self._runtime.wall_ms()
        group = self._open(user_id, location.guild_id, location.channel_id)
        groups = self._groups[user_id]
        known_ids = sorted({*group.message_ids, *message_ids})
        group.message_ids = tuple(known_ids[-MAX_TRACKED_MESSAGES:])
        group.kind, group.edits = kind, 0
        group.count += count
        group.send_count += 1
        group.urgent += count if kind != "message" else 0
        group.last_id, group.sent_ms = message_ids[-1], now_ms
        badge = self.badge_count(user_id)
        recent = [
            group
            for group in groups.values()
            if group.guild_id and now_ms - group.sent_ms < BURST_WINDOW_MS
        ]
        if location.guild_id and len(recent) > BURST_CHANNELS:
            burst = self._bursts.setdefault(user_id, NotificationGroup(guild_id=0))
            burst.sent_ms, burst.kind = now_ms, kind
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
        group = self._open(user_id, guild_id=0, channel_id=channel_id)
        group.last_id = max(group.last_id, message_id)
        _add_tag(group, tag)

    def retain(self, user_id: int, channel_id: int, message_ids: Sequence[int]) -> Sequence[str]:
        """Drop all other tracked messages from a group, and return the tags to dismiss."""
        group = self._groups[user_id][channel_id]
        group.count = max(group.count - len(group.message_ids), 0) + len(message_ids)
        group.urgent = min(group.urgent, group.count)
        group.message_ids = tuple(message_ids)
        has_call = call_tag(channel_id) in group.tags
        if message_ids:
            if not has_call:
                group.last_id = message_ids[-1]
            return ()
        if has_call:  # A missed call stays until it is read.
            group.tags, group.count, group.urgent = (call_tag(channel_id),), 0, 0
            return (channel_tag(channel_id),) if group.shown_id else ()
        tags, delivered = self.mark_read(user_id, channel_id, group.last_id) or ((), False)
        return tags if delivered else ()

    def render_burst_without_text(self, user_id: int, texts: Translations) -> Notification:
        """Return a silent burst notification that only counts. The burst must have a group."""
        groups = {id: each for id, each in self._groups[user_id].items() if BURST_TAG in each.tags}
        channel_id, newest = max(groups.items(), key=lambda item: item[1].last_id)
        notification = build_burst_notification(
            ChannelLocation(guild_id=newest.guild_id, channel_id=channel_id),
            MessageExcerpt(message_id=newest.last_id, at_ms=newest.sent_ms, author="", text=""),
            self._bursts[user_id].kind,
            sum(group.count for group in groups.values()),
            len({group.guild_id for group in groups.values()}),
            texts,
            text=False,
            silent=True,
            badge=self.badge_count(user_id),
        )
        # It quotes no message, so none can outdate it.
        return replace(notification, message_id=0)

    def mark_delivered(
        self, user_id: int, notification: Notification, edited_ms: int | None
    ) -> None:
        """Record that a device shows a notification, for all channels that share it."""
        tag, shown = notification.tag, None
        if tag == BURST_TAG:
            shown = self._bursts.get(user_id)
        elif tag == channel_tag(notification.channel_id):
            shown = self.groups_of(user_id).get(notification.channel_id)
        if shown is not None:
            shown.shown_id, shown.shown_edited_ms = notification.message_id, edited_ms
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
        group = self.groups_of(user_id).get(channel_id)
        if group is None or message_id < group.last_id:
            return None
        self._remove(user_id, channel_id)
        tags = group.tags
        if BURST_TAG in tags:
            if self.has_unread(user_id, BURST_TAG):
                tags = tuple(tag for tag in tags if tag != BURST_TAG)
            else:
                self._bursts.pop(user_id, None)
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
                self._remove(user_id, channel_id)
            if not groups:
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
