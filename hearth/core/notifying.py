"""Decides whether a person is notified of a message: now, later, in a digest, or never.

`decide` is pure, so the same message can be looked at again when its notification is due. The rules
apply in this order:

1. access, blocked people, and messages that are read already
2. mutes, levels and suppressed mentions: does the person want to know?
3. do not disturb, quiet hours, presence and the delay: is this the moment?
"""

from collections.abc import Iterable
from datetime import UTC, datetime, time, timedelta
from functools import lru_cache
from typing import Final, Literal, NamedTuple

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.models.messages import Message, MessageFlag
from hearth.core.models.notifying import STANDARD, Preferences, QuietHours, zone
from hearth.core.models.settings import INHERIT, ChannelOverride, NotificationSettings
from hearth.core.text.markdown import Token, parse, visible_text
from hearth.core.text.parts import message_parts
from hearth.core.text.words import GAP, findable_words, words

ACTIVE_MS: Final = 5 * 60_000
"""Time after which a person who does nothing no longer counts as present."""

ALL_MESSAGES, ONLY_MENTIONS, NOTHING = 0, 1, 2
"""The levels of a channel or guild."""

When = Literal["now", "later", "digest", "never"]

URGENT: Final = frozenset({"call", "dm", "mention", "reply", "role_mention", "keyword"})
"""Reasons that need no delay if the person is away."""


class Verdict(NamedTuple):
    """When to notify, and the rule that decided. `until_ms` is the end of a delay or a mute."""

    when: When
    rule: str
    until_ms: int | None = None


class Post(Struct, frozen=True, gc=False, kw_only=True):
    """A message as far as notifications depend on it. All its readers share this object.

    `guild_id` is 0 in private channels. `places` are the channel and, if it has one, its parent and
    the parent's category. `text` comes from `keyword_text`.
    """

    id: int
    channel_id: int
    guild_id: int
    author_id: int
    at_ms: int
    places: tuple[int, ...]
    default_level: int = ALL_MESSAGES
    users: frozenset[int] = frozenset()
    roles: frozenset[int] = frozenset()
    everyone: bool = False
    replied_to: int = 0
    text: str = ""
    silent: bool = False
    """Whether the author asked for no notifications."""
    call: bool = False

    @property
    def names(self) -> bool:
        """Whether the message mentions anybody."""
        return bool(self.users or self.roles or self.everyone)

    @property
    def opens_thread(self) -> bool:
        """Whether this is the first message of a forum's post, which is news for the forum."""
        return self.id == self.channel_id


class Reader(Struct, kw_only=True):
    """A person at one moment, in the place of one message.

    `settings` are those of the guild or of private channels. `active_ms` is the last time at which
    the person did something, 0 without an open client. An idle client does not count as open.
    """

    user_id: int
    roles: tuple[int, ...] = ()
    settings: NotificationSettings | None = None
    preferences: Preferences = STANDARD
    blocked: frozenset[int] = frozenset()
    may_read: bool = True
    do_not_disturb: bool = False
    active_ms: int = 0
    read_id: int = 0
    """The last message that the person has read in the channel."""
    follows: bool = True
    """False in a thread that the person has not joined."""


def decide(post: Post, reader: Reader, now_ms: int) -> Verdict:
    """Decide when to notify a person of a message, and say why."""
    if not reader.may_read:
        return _NO_ACCESS
    if post.author_id in reader.blocked:
        return _BLOCKED
    if reader.read_id >= post.id:
        return _READ
    wanted = _interest(post, reader, now_ms)
    if wanted.when == "never":
        return wanted
    if reader.do_not_disturb:
        return _DO_NOT_DISTURB
    own = reader.preferences
    if own.quiet_hours and post.author_id not in own.allowed_user_ids:
        quiet = quiet_until(own.quiet_hours, own.time_zone, now_ms // 60_000)
        if quiet is not None:
            return Verdict("digest", "quiet_hours", quiet)
    if reader.active_ms and now_ms - reader.active_ms < ACTIVE_MS:
        return _ACTIVE
    if reader.settings is not None and not reader.settings.mobile_push:
        return _PUSH_OFF
    if wanted.rule not in URGENT:
        due = post.at_ms + own.delay_s * 1000
        if now_ms < due:
            return Verdict("later", wanted.rule, due)
    return wanted


def _interest(post: Post, reader: Reader, now_ms: int) -> Verdict:
    """Return whether the person wants to know of a message at all: now or never."""
    settings, level = reader.settings, INHERIT
    if settings is not None:
        overrides = settings.overrides
        for i, place in enumerate(post.places if overrides else ()):
            override = _override(overrides, place)
            if override is None:
                continue
            if override.muted_at(now_ms):
                return Verdict("never", _MUTED[min(i, 1)], override.mute_until_ms)
            if level == INHERIT:
                level = override.message_notifications
        if settings.muted_at(now_ms):
            rule = "community_muted" if post.guild_id else "dms_muted"
            return Verdict("never", rule, settings.mute_until_ms)
        if level == INHERIT:
            level = settings.message_notifications
    if level == INHERIT:
        level = post.default_level
    if post.silent:
        return _SILENT
    if level == NOTHING:
        return _LEVEL_NOTHING
    return _reason(post, reader, mentions_only=level == ONLY_MENTIONS)


def _reason(post: Post, reader: Reader, *, mentions_only: bool) -> Verdict:
    """Return the strongest reason to notify, or the reason why there is none."""
    if post.call:
        return _CALL
    if reader.user_id in post.users:
        return _REPLY if post.replied_to == reader.user_id else _MENTION
    if not post.guild_id and not mentions_only:
        return _DM
    settings = reader.settings
    suppressed = None
    if post.roles and not post.roles.isdisjoint(reader.roles):
        if settings is None or not settings.suppress_roles:
            return _ROLE_MENTION
        suppressed = _ROLES_SUPPRESSED
    keywords = reader.preferences.keywords
    if keywords and any(_has(post.text, keyword) for keyword in keywords):
        return _KEYWORD
    if not reader.follows:
        return _NOT_JOINED
    if post.everyone:
        if settings is None or not settings.suppress_everyone:
            return _EVERYONE
        suppressed = suppressed or _EVERYONE_SUPPRESSED
    if not mentions_only:
        return _ALL
    return suppressed or _LEVEL_MENTIONS


def _override(overrides: Iterable[ChannelOverride], place: int) -> ChannelOverride | None:
    for each in overrides:
        if each.channel_id == place:
            return each
    return None


def keyword_text(message: Message) -> str:
    """Return the words of a message in which keywords are looked for."""
    if message.flags & MessageFlag.SUPPRESS_EMBEDS:
        message = replace(message, embeds=None)
    return GAP.join(folded(text) for kind, text in message_parts(message) if kind != "preview")


def folded(text: str) -> str:
    """Return the words of a text between spaces, so that `in` finds whole words only.

    Markup, letter case and accents do not count. URLs, mentions and custom emojis are left out.
    """
    return f" {' '.join(findable_words(_prose(text)))} "


def _prose(text: str) -> str:
    return visible_text(
        Token("break") if each.kind in ("url", "emoji") else each for each in parse(text)
    )


@lru_cache(4096)  # Keywords are few. Texts of messages must not stay in memory.
def _phrase(keyword: str) -> str:
    return f" {' '.join(words(_prose(keyword)))} "


def _has(text: str, keyword: str) -> bool:
    """Return whether a folded text has a keyword. A keyword that is only a link is never found."""
    phrase = _phrase(keyword)
    return not phrase.isspace() and phrase in text


@lru_cache(4096)
def quiet_until(hours: tuple[QuietHours, ...], time_zone: str, minute: int) -> int | None:
    """Return when the present quiet hours end in epoch milliseconds; None outside of them.

    `minute` is the time in minutes since 1970. Periods that touch or overlap count as one.
    """
    start = datetime.fromtimestamp(minute * 60, UTC)
    now = start
    for _ in range(2 * len(hours) + 1):
        ends = [end for each in hours if (end := _end(each, time_zone, now)) is not None]
        if not ends:
            break
        now = max(ends)
    return None if now == start else int(now.timestamp()) * 1000


def _end(hours: QuietHours, time_zone: str, now: datetime) -> datetime | None:
    """Return the end of a period that contains `now`, or None."""
    here = zone(time_zone) or UTC
    today = now.astimezone(here).date()
    first, last = time.fromisoformat(hours.start), time.fromisoformat(hours.end)
    for day in (today, today - timedelta(days=1)):
        if day.weekday() not in hours.days:
            continue
        over = day if first < last else day + timedelta(days=1)
        # Clocks can change within a period, so both ends are compared in UTC.
        begun = datetime.combine(day, first, here).astimezone(UTC)
        end = datetime.combine(over, last, here).astimezone(UTC)
        if begun <= now < end:
            return end
    return None


_NO_ACCESS: Final = Verdict("never", "no_access")
_BLOCKED: Final = Verdict("never", "blocked")
_READ: Final = Verdict("never", "read")
_SILENT: Final = Verdict("never", "silent_message")
_ACTIVE: Final = Verdict("never", "active")
_DO_NOT_DISTURB: Final = Verdict("digest", "do_not_disturb")
_PUSH_OFF: Final = Verdict("digest", "push_off")
_LEVEL_NOTHING: Final = Verdict("never", "level_nothing")
_LEVEL_MENTIONS: Final = Verdict("never", "level_mentions")
_NOT_JOINED: Final = Verdict("never", "thread_not_joined")
_ROLES_SUPPRESSED: Final = Verdict("never", "roles_suppressed")
_EVERYONE_SUPPRESSED: Final = Verdict("never", "everyone_suppressed")
_CALL: Final = Verdict("now", "call")
_DM: Final = Verdict("now", "dm")
_MENTION: Final = Verdict("now", "mention")
_REPLY: Final = Verdict("now", "reply")
_ROLE_MENTION: Final = Verdict("now", "role_mention")
_EVERYONE: Final = Verdict("now", "everyone_mention")
_KEYWORD: Final = Verdict("now", "keyword")
_ALL: Final = Verdict("now", "all_messages")
_MUTED: Final = ("channel_muted", "category_muted")
