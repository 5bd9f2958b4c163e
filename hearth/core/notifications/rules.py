"""Decides whether a user is notified of a message: now, later, in a digest, or never.

`decide` is pure, so the same message can be reevaluated when its notification is due. The rules
apply in this order:

1. access, blocked users, and messages that were already read
2. mutes, levels and suppressed mentions: does the user want to know?
3. do not disturb, quiet hours, presence and the delay: is this a good time?
"""

from collections.abc import Iterable
from datetime import UTC, datetime, time, timedelta
from functools import lru_cache
from typing import Final, Literal, NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.messages.models import Message, MessageFlag
from hearth.core.notifications.models import (
    DEFAULT_PREFERENCES,
    NotificationPreferences,
    QuietHours,
    find_time_zone,
)
from hearth.core.text.markdown import MarkdownToken, parse, visible_text
from hearth.core.text.message_parts import message_parts
from hearth.core.text.words import PHRASE_BREAK, index_terms, signed_term, signed_words, tokenize
from hearth.core.users.settings import INHERIT, ChannelOverride, NotificationSettings

ACTIVE_WINDOW_MS: Final = 5 * 60_000
"""Idle time after which a user no longer counts as active."""

READ_GRACE_MS: Final = 5000
"""How long a notification waits for the read mark of a client that may show the message."""

CONFIRMATION_TIMEOUT_S: Final = 2.5
"""How long a client has to confirm a notification. The push must still arrive within 5 seconds."""

ALL_MESSAGES, ONLY_MENTIONS, NOTHING = 0, 1, 2
"""Notification levels for a channel or guild."""

When = Literal["now", "later", "digest", "never"]

URGENT_RULES: Final = frozenset({"call", "dm", "mention", "reply", "role_mention", "keyword"})
"""Rules that skip the delay when the user is away."""


class NotificationVerdict(NamedTuple):
    """When to notify, and the rule that decided. `until_ms` is the end of a delay or a mute."""

    when: When
    rule: str
    until_ms: int | None = None


class NotifiablePost(Struct, frozen=True, gc=False, kw_only=True):
    """The parts of a message that affect notifications, shared by all recipients.

    `guild_id` is 0 in DMs. `channel_ancestry` lists the channel, its parent and the parent's
    category, where present. `text` comes from `keyword_text`.
    """

    id: int
    channel_id: int
    guild_id: int
    author_id: int
    at_ms: int
    channel_ancestry: tuple[int, ...]
    default_level: int = ALL_MESSAGES
    users: frozenset[int] = frozenset()
    roles: frozenset[int] = frozenset()
    everyone: bool = False
    replied_to: int = 0
    text: str = ""
    keyword_users: frozenset[int] | None = None
    """The members with a keyword in the text, if an index has been asked."""
    silent: bool = False
    """Whether the author asked for no notifications."""
    call: bool = False

    @property
    def aggregate_id(self) -> int:
        """The ID of the guild or DM."""
        return self.guild_id or self.channel_id

    @property
    def has_mentions(self) -> bool:
        """Whether the message mentions anyone."""
        return bool(self.users or self.roles or self.everyone)

    def may_have_keyword(self, user_id: int) -> bool:
        """Return whether to search the text for a user's keywords."""
        return self.keyword_users is None or user_id in self.keyword_users

    @property
    def opens_thread(self) -> bool:
        """Whether this message starts a forum post, and so notifies the forum's readers."""
        return self.id == self.channel_id


class NotificationRecipient(Struct, kw_only=True):
    """A user's current state with respect to one message's channel.

    `settings` are for the guild or for DMs. `active_ms` is the user's last activity, or 0 if they
    have no client or only idle ones.
    """

    user_id: int
    roles: tuple[int, ...] = ()
    settings: NotificationSettings | None = None
    preferences: NotificationPreferences = DEFAULT_PREFERENCES
    blocked: frozenset[int] = frozenset()
    may_read: bool = True
    do_not_disturb: bool = False
    active_ms: int = 0
    read_id: int = 0
    """The last message that the user has read in the channel."""
    follows: bool = True
    """False in a thread that the user has not joined."""


def decide(
    post: NotifiablePost, recipient: NotificationRecipient, now_ms: int
) -> NotificationVerdict:
    """Decide when to notify a user of a message, and say why."""
    if not recipient.may_read:
        return _NO_ACCESS
    if post.author_id in recipient.blocked:
        return _BLOCKED
    if recipient.read_id >= post.id:
        return _READ
    verdict = _apply_settings(post, recipient, now_ms)
    if verdict.when == "never":
        return verdict
    if recipient.do_not_disturb:
        return _DO_NOT_DISTURB
    preferences = recipient.preferences
    if preferences.quiet_hours and post.author_id not in preferences.allowed_user_ids:
        quiet = quiet_until(preferences.quiet_hours, preferences.time_zone, now_ms // 60_000)
        if quiet is not None:
            return NotificationVerdict("digest", "quiet_hours", quiet)
    if recipient.active_ms and now_ms - recipient.active_ms < ACTIVE_WINDOW_MS:
        return _ACTIVE
    if recipient.settings is not None and not recipient.settings.mobile_push:
        return _PUSH_OFF
    if verdict.rule not in URGENT_RULES:
        due = post.at_ms + preferences.delay_s * 1000
        if now_ms < due:
            return NotificationVerdict("later", verdict.rule, due)
    return verdict


def _apply_settings(
    post: NotifiablePost, recipient: NotificationRecipient, now_ms: int
) -> NotificationVerdict:
    """Apply mutes and notification levels. The verdict is either now or never."""
    settings, level = recipient.settings, INHERIT
    if settings is not None:
        overrides = settings.overrides
        for i, channel_id in enumerate(post.channel_ancestry if overrides else ()):
            override = _find_override(overrides, channel_id)
            if override is None:
                continue
            if override.is_muted_at(now_ms):
                return NotificationVerdict("never", _MUTED[min(i, 1)], override.mute_until_ms)
            if level == INHERIT:
                level = override.message_notifications
        if settings.is_muted_at(now_ms):
            rule = "community_muted" if post.guild_id else "dms_muted"
            return NotificationVerdict("never", rule, settings.mute_until_ms)
        if level == INHERIT:
            level = settings.message_notifications
    if level == INHERIT:
        level = post.default_level
    if post.silent:
        return _SILENT
    if level == NOTHING:
        return _LEVEL_NOTHING
    return _strongest_reason(post, recipient, mentions_only=level == ONLY_MENTIONS)


def _strongest_reason(
    post: NotifiablePost, recipient: NotificationRecipient, *, mentions_only: bool
) -> NotificationVerdict:
    """Return the strongest reason to notify, or the reason why there is none."""
    if post.call:
        return _CALL
    if recipient.user_id in post.users:
        return _REPLY if post.replied_to == recipient.user_id else _MENTION
    if not post.guild_id and not mentions_only:
        return _DM
    settings = recipient.settings
    suppressed = None
    if post.roles and not post.roles.isdisjoint(recipient.roles):
        if settings is None or not settings.suppress_roles:
            return _ROLE_MENTION
        suppressed = _ROLES_SUPPRESSED
    keywords = recipient.preferences.keywords if post.may_have_keyword(recipient.user_id) else ()
    if keywords and any(has_keyword(post.text, keyword) for keyword in keywords):
        return _KEYWORD
    if not recipient.follows:
        return _NOT_JOINED
    if post.everyone:
        if settings is None or not settings.suppress_everyone:
            return _EVERYONE
        suppressed = suppressed or _EVERYONE_SUPPRESSED
    if not mentions_only:
        return _ALL
    return suppressed or _LEVEL_MENTIONS


def _find_override(overrides: Iterable[ChannelOverride], channel_id: int) -> ChannelOverride | None:
    for override in overrides:
        if override.channel_id == channel_id:
            return override
    return None


def keyword_text(message: Message) -> str:
    """Return the normalized message text for keyword matching."""
    if message.flags & MessageFlag.SUPPRESS_EMBEDS:
        message = replace(message, embeds=None)
    return PHRASE_BREAK.join(
        fold_words(text) for kind, text in message_parts(message) if kind != "preview"
    )


def fold_words(text: str) -> str:
    """Return the words of a text between spaces, so that `in` finds whole words only.

    Markup, letter case and accents do not count. URLs, mentions and custom emojis are omitted.
    """
    return f" {' '.join(index_terms(_strip_markup(text)))} "


def _strip_markup(text: str) -> str:
    return visible_text(
        MarkdownToken("break") if node.kind in ("url", "emoji") else node for node in parse(text)
    )


@lru_cache(4096)  # Cache only keywords. Message text must not stay in memory.
def fold_keyword(keyword: str) -> tuple[str, tuple[str, ...]]:
    """Return a keyword's phrase, and its words with a sign, such as ".NET"."""
    text = _strip_markup(keyword)
    signed = tuple(f" {signed_term(word)} " for word in signed_words(text))
    return f" {' '.join(tokenize(text))} ", signed


def has_keyword(text: str, keyword: str) -> bool:
    """Return whether a folded text has a keyword. A keyword that is only a link is never found."""
    phrase, signed = fold_keyword(keyword)
    return not phrase.isspace() and phrase in text and all(word in text for word in signed)


@lru_cache(4096)
def quiet_until(hours: tuple[QuietHours, ...], time_zone: str, minute: int) -> int | None:
    """Return when the current quiet hours end in epoch milliseconds; None outside of them.

    `minute` is the time in minutes since 1970. Periods that touch or overlap count as one.
    """
    start = datetime.fromtimestamp(minute * 60, UTC)
    now = start
    for _ in range(2 * len(hours) + 1):
        ends = [
            end for hour in hours if (end := _quiet_period_end(hour, time_zone, now)) is not None
        ]
        if not ends:
            break
        now = max(ends)
    return None if now == start else int(now.timestamp()) * 1000


def _quiet_period_end(hours: QuietHours, time_zone: str, now: datetime) -> datetime | None:
    """Return the end of a period that contains `now`, or None."""
    tz = find_time_zone(time_zone) or UTC
    today = now.astimezone(tz).date()
    first, last = time.fromisoformat(hours.start), time.fromisoformat(hours.end)
    for day in (today, today - timedelta(days=1)):
        if day.weekday() not in hours.days:
            continue
        end_day = day if first < last else day + timedelta(days=1)
        # Clocks can change within a period, so both ends are compared in UTC.
        start = datetime.combine(day, first, tz).astimezone(UTC)
        end = datetime.combine(end_day, last, tz).astimezone(UTC)
        if start <= now < end:
            return end
    return None


_NO_ACCESS: Final = NotificationVerdict("never", "no_access")
_BLOCKED: Final = NotificationVerdict("never", "blocked")
_READ: Final = NotificationVerdict("never", "read")
_SILENT: Final = NotificationVerdict("never", "silent_message")
_ACTIVE: Final = NotificationVerdict("never", "active")
_DO_NOT_DISTURB: Final = NotificationVerdict("digest", "do_not_disturb")
_PUSH_OFF: Final = NotificationVerdict("digest", "push_off")
_LEVEL_NOTHING: Final = NotificationVerdict("never", "level_nothing")
_LEVEL_MENTIONS: Final = NotificationVerdict("never", "level_mentions")
_NOT_JOINED: Final = NotificationVerdict("never", "thread_not_joined")
_ROLES_SUPPRESSED: Final = NotificationVerdict("never", "roles_suppressed")
_EVERYONE_SUPPRESSED: Final = NotificationVerdict("never", "everyone_suppressed")
_CALL: Final = NotificationVerdict("now", "call")
_DM: Final = NotificationVerdict("now", "dm")
_MENTION: Final = NotificationVerdict("now", "mention")
_REPLY: Final = NotificationVerdict("now", "reply")
_ROLE_MENTION: Final = NotificationVerdict("now", "role_mention")
_EVERYONE: Final = NotificationVerdict("now", "everyone_mention")
_KEYWORD: Final = NotificationVerdict("now", "keyword")
_ALL: Final = NotificationVerdict("now", "all_messages")
_MUTED: Final = ("channel_muted", "category_muted")
