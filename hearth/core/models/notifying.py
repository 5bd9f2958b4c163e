"""A person's notification preferences, and the reasons for sent and unsent notifications."""

from collections.abc import Iterable
from functools import lru_cache
from typing import Annotated, Literal
from zoneinfo import ZoneInfo

import msgspec
from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.models.settings import NotificationSettings, Setting
from hearth.core.push_faults import fault_name
from hearth.core.wire import Form, Problem, Snowflake, timestamp
from hearth.core.wire_names import wire_name

PREFERENCES = 16
"""The kind of `Setting` with notification preferences. Kinds below it belong to Discord."""

MOST_KEYWORDS = 50
MOST_ALLOWED = 100
"""Maximum people who may notify during quiet hours."""

MOST_HOURS = 21
"""Maximum periods of quiet hours: three for each day of the week."""

MOST_DELAY_S = 3600
"""Maximum delay of a notification in seconds."""

MOST_DECISIONS = 50
"""Decisions that are kept for each person."""

LAPSED_MS = 2 * 3_600_000
"""Time after which a wait has lapsed. Failed notifications are tried for about an hour."""

Clock = Annotated[str, Meta(pattern=r"^([01][0-9]|2[0-3]):[0-5][0-9]\Z")]
Day = Annotated[int, Meta(ge=0, le=6)]
Digest = Literal["hourly", "daily", "never"]
Result = Literal["sent", "waiting", "digest", "never", "failed"]


class QuietHours(Struct, frozen=True, kw_only=True):
    """A period without notifications that begins on these days; 0 is Monday.

    If `end` is not after `start`, the period ends on the next day.
    """

    days: Annotated[tuple[Day, ...], Meta(min_length=1, max_length=7)]
    start: Clock
    end: Clock


class Preferences(Struct, frozen=True, kw_only=True):
    """A person's notification preferences. New fields need a default, for stored ones."""

    keywords: tuple[str, ...] = ()
    delay_s: int = 60
    quiet_hours: tuple[QuietHours, ...] = ()
    time_zone: str = "UTC"
    allowed_user_ids: tuple[int, ...] = ()
    show_text: bool = True
    mail: Digest = "hourly"


STANDARD = Preferences()
"""The preferences of a person who has changed nothing."""

_read = msgspec.json.Decoder(Preferences).decode


def preferences_of(data: bytes | None) -> Preferences:
    """Return stored preferences, or the standard ones."""
    return STANDARD if data is None else _read(data)


def preferences_row(user_id: int, preferences: Preferences) -> Setting:
    """Return preferences as they are stored."""
    return Setting(user_id=user_id, kind=PREFERENCES, data=msgspec.json.encode(preferences))


class Decision(Struct, frozen=True, gc=False, array_like=True, kw_only=True):
    """Why a person was notified of a message, or was not. It has no text.

    Many people share one object. `until_ms` is the end of a delay, a mute or quiet hours. `way` is
    the way that the notification took. `detail` explains a failure in a sentence.
    """

    message_id: int
    channel_id: int
    guild_id: int
    at_ms: int
    result: Result
    rule: str
    until_ms: int | None = None
    way: str = ""
    detail: str = ""


@wire_name("Decisions")
class Decisions(Struct, frozen=True, gc=False, kw_only=True):
    """A person's last decisions as they are stored: `data` is their MessagePack, oldest first."""

    user_id: int
    data: bytes


class Wishes(Struct, frozen=True, gc=False, kw_only=True):
    """The wishes of one person. `settings` are by guild ID, with 0 for private channels.

    `do_not_disturb` is the status that the person's clients set at their start.
    """

    settings: dict[int, NotificationSettings] = {}
    blocked: frozenset[int] = frozenset()
    preferences: Preferences = STANDARD
    do_not_disturb: bool = False
    locale: str = "en-US"


LASTING = frozenset(
    {
        "channel_muted",
        "category_muted",
        "community_muted",
        "dms_muted",
        "level_mentions",
        "level_nothing",
        "push_off",
        "thread_not_joined",
    }
)
"""Rules that hold for message after message. Only the last decision of each channel is kept."""


def merged(old: Iterable[Decision], new: Iterable[Decision]) -> list[Decision]:
    """Return a person's last decisions, oldest first.

    A message has one decision, the latest. Notifications that still wait are never dropped. A
    message waits no longer once a later one of its channel is sent, has failed or was read.
    """
    last: dict[int, Decision] = {}
    for each in (*old, *new):
        last.pop(each.message_id, None)
        last[each.message_id] = each
    kept: list[Decision] = []
    seen: set[tuple[int, str]] = set()
    done: dict[int, int] = {}
    now_ms = max((each.at_ms for each in last.values()), default=0)
    for each in reversed(last.values()):
        if each.result in ("sent", "failed") or each.rule == "read":
            done[each.channel_id] = max(each.message_id, done.get(each.channel_id, 0))
        waits = each.result == "waiting"
        if waits and each.message_id < done.get(each.channel_id, 0):
            continue
        place = each.channel_id, each.rule
        if each.rule in LASTING and each.result == "never":
            if place in seen:
                continue
            seen.add(place)
        waits = waits and (each.until_ms or each.at_ms) > now_ms - LAPSED_MS
        if len(kept) < MOST_DECISIONS or waits:
            kept.append(each)
    kept.reverse()
    return kept


# Replies


class PreferencesObject(Struct, gc=False, kw_only=True):
    """A person's notification preferences."""

    keywords: list[str]
    delay_s: int
    quiet_hours: list[QuietHours]
    time_zone: str
    allowed_user_ids: list[str]
    show_text: bool
    mail: Digest


def preferences_object(own: Preferences) -> PreferencesObject:
    """Return preferences as their owner sees them."""
    return PreferencesObject(
        keywords=list(own.keywords),
        delay_s=own.delay_s,
        quiet_hours=list(own.quiet_hours),
        time_zone=own.time_zone,
        allowed_user_ids=[str(user_id) for user_id in own.allowed_user_ids],
        show_text=own.show_text,
        mail=own.mail,
    )


class DecisionObject(Struct, gc=False, kw_only=True):
    """A decision about one message. `rule` is a stable name; `until` is the end of its effect.

    `detail` is a sentence about a failure. `detail_name` is its short name, from which clients can
    make a text in another language.
    """

    message_id: str
    channel_id: str
    guild_id: str | None
    at: str
    result: Result
    way: str | None
    rule: str
    until: str | UnsetType = UNSET
    detail: str | UnsetType = UNSET
    detail_name: str | UnsetType = UNSET


def decision_object(decision: Decision) -> DecisionObject:
    """Return a decision as its person sees it."""
    until = decision.until_ms
    return DecisionObject(
        message_id=str(decision.message_id),
        channel_id=str(decision.channel_id),
        guild_id=str(decision.guild_id) if decision.guild_id else None,
        at=timestamp(decision.at_ms),
        result=decision.result,
        way=decision.way or None,
        rule=decision.rule,
        until=UNSET if until is None else timestamp(until),
        detail=decision.detail or UNSET,
        detail_name=fault_name(decision.detail) or UNSET,
    )


# Requests

Keyword = Annotated[str, Meta(min_length=1, max_length=64)]


class PreferencesPatch(Form, kw_only=True):
    """Body of update_notification_preferences. Fields that are left out do not change."""

    keywords: Annotated[list[Keyword], Meta(max_length=MOST_KEYWORDS)] | UnsetType = UNSET
    delay_s: Annotated[int, Meta(ge=0, le=MOST_DELAY_S)] | UnsetType = UNSET
    quiet_hours: Annotated[list[QuietHours], Meta(max_length=MOST_HOURS)] | UnsetType = UNSET
    time_zone: Annotated[str, Meta(min_length=1, max_length=64)] | UnsetType = UNSET
    allowed_user_ids: Annotated[list[Snowflake], Meta(max_length=MOST_ALLOWED)] | UnsetType = UNSET
    show_text: bool | UnsetType = UNSET
    mail: Digest | UnsetType = UNSET

    def problems(self) -> Iterable[Problem]:
        """Check the time zone, and that each keyword has a letter or digit."""
        if self.time_zone is not UNSET and zone(self.time_zone) is None:
            yield ("time_zone",), "TIME_ZONE_INVALID", "Not a time zone such as Europe/Berlin"
        for i, keyword in enumerate(self.keywords or ()):
            if not any(letter.isalnum() for letter in keyword):
                yield ("keywords", i), "KEYWORD_INVALID", "Must have a letter or a digit"


@lru_cache(1024)
def zone(name: str) -> ZoneInfo | None:
    """Return a time zone by its name, or None if this machine does not know it."""
    try:
        return ZoneInfo(name)
    except (KeyError, ValueError, OSError):
        return None
