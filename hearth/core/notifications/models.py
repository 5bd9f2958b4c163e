"""A user's notification preferences, and the reasons for sent and unsent notifications."""

from collections.abc import Iterable
from datetime import tzinfo
from functools import lru_cache
from typing import Annotated, Literal

import msgspec
from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.notifications.push.errors import delivery_error_name
from hearth.core.serialization import Form, Snowflake, timestamp
from hearth.core.users.settings import NotificationSettings, UserSetting
from hearth.core.validation import FormProblem
from hearth.core.wire_names import wire_name

PREFERENCES_SETTING_KIND = 16
"""The kind of `UserSetting` with notification preferences. Kinds below it belong to Discord."""

MAX_KEYWORDS = 50
MAX_ALLOWED_USERS = 100
"""Maximum number of users who may notify during quiet hours."""

MAX_QUIET_PERIODS = 21
"""Maximum number of periods of quiet hours: three for each day of the week."""

MAX_DELAY_S = 3600
"""Maximum delay of a notification in seconds."""

MAX_DECISIONS = 50
"""Decisions that are kept for each user."""

WAIT_EXPIRY_MS = 2 * 3_600_000
"""When a pending decision expires. Failed notifications are retried for about an hour."""

TimeOfDay = Annotated[str, Meta(pattern=r"^([01][0-9]|2[0-3]):[0-5][0-9]\Z")]
Weekday = Annotated[int, Meta(ge=0, le=6)]
DigestFrequency = Literal["hourly", "daily", "never"]
DecisionResult = Literal["sent", "waiting", "digest", "never", "failed"]


class QuietHours(Struct, frozen=True, kw_only=True):
    """A period without notifications that begins on these days; 0 is Monday.

    If `end` is not after `start`, the period ends on the next day.
    """

    days: Annotated[tuple[Weekday, ...], Meta(min_length=1, max_length=7)]
    start: TimeOfDay
    end: TimeOfDay


class NotificationPreferences(Struct, frozen=True, kw_only=True):
    """A user's notification preferences. New fields need a default, for stored ones."""

    keywords: tuple[str, ...] = ()
    delay_s: int = 60
    quiet_hours: tuple[QuietHours, ...] = ()
    time_zone: str = "UTC"
    allowed_user_ids: tuple[int, ...] = ()
    show_text: bool = True
    mail: DigestFrequency = "hourly"
    automatic_time_zone: bool = True
    """Whether clients set `time_zone` to that of the device in use."""


DEFAULT_PREFERENCES = NotificationPreferences()

_decode_preferences = msgspec.json.Decoder(NotificationPreferences).decode


def parse_preferences(data: bytes | None) -> NotificationPreferences:
    """Parse stored preferences, or return the defaults."""
    return DEFAULT_PREFERENCES if data is None else _decode_preferences(data)


def preferences_row(user_id: int, preferences: NotificationPreferences) -> UserSetting:
    """Return preferences as they are stored."""
    return UserSetting(
        user_id=user_id, kind=PREFERENCES_SETTING_KIND, data=msgspec.json.encode(preferences)
    )


class Decision(Struct, frozen=True, gc=False, array_like=True, kw_only=True):
    """Why a user was or was not notified of a message. It contains no message text.

    Instances are shared between users. `until_ms` is the end of a delay, mute or quiet hours. `way`
    is the transport name. `detail` is a human-readable failure message.
    """

    message_id: int
    channel_id: int
    guild_id: int
    at_ms: int
    result: DecisionResult
    rule: str
    until_ms: int | None = None
    way: str = ""
    detail: str = ""


@wire_name("Decisions")
class StoredDecisions(Struct, frozen=True, gc=False, kw_only=True):
    """A user's recent decisions, encoded in `data` as MessagePack, oldest first."""

    user_id: int
    data: bytes


class RecipientSettings(Struct, frozen=True, gc=False, kw_only=True):
    """All settings that affect a user's notifications. `settings` is by guild ID, or 0 for DMs.

    `do_not_disturb` is the saved status that the user's clients set at startup.
    """

    settings: dict[int, NotificationSettings] = {}
    blocked: frozenset[int] = frozenset()
    preferences: NotificationPreferences = DEFAULT_PREFERENCES
    do_not_disturb: bool = False
    locale: str = "en-US"


PERSISTENT_RULES = frozenset(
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
"""Rules that apply to every message. Only the latest such decision per channel is kept."""


def merge_decisions(old: Iterable[Decision], new: Iterable[Decision]) -> list[Decision]:
    """Merge a user's decisions, and return the most recent ones, oldest first.

    Each message keeps only its latest decision. Pending notifications are never dropped, but stop
    being pending once a later message in the channel is sent, fails or is read.
    """
    last: dict[int, Decision] = {}
    for decision in (*old, *new):
        last.pop(decision.message_id, None)
        last[decision.message_id] = decision
    merged: list[Decision] = []
    seen: set[tuple[int, str]] = set()
    done: dict[int, int] = {}
    now_ms = max((decision.at_ms for decision in last.values()), default=0)
    for decision in reversed(last.values()):
        if decision.result in ("sent", "failed") or decision.rule == "read":
            done[decision.channel_id] = max(decision.message_id, done.get(decision.channel_id, 0))
        is_waiting = decision.result == "waiting"
        if is_waiting and decision.message_id < done.get(decision.channel_id, 0):
            continue
        key = decision.channel_id, decision.rule
        if decision.rule in PERSISTENT_RULES and decision.result == "never":
            if key in seen:
                continue
            seen.add(key)
        is_waiting = is_waiting and (decision.until_ms or decision.at_ms) > now_ms - WAIT_EXPIRY_MS
        if len(merged) < MAX_DECISIONS or is_waiting:
            merged.append(decision)
    merged.reverse()
    return merged


# Responses


class PreferencesObject(Struct, gc=False, kw_only=True):
    """A user's notification preferences."""

    keywords: list[str]
    delay_s: int
    quiet_hours: list[QuietHours]
    time_zone: str
    allowed_user_ids: list[str]
    show_text: bool
    mail: DigestFrequency
    automatic_time_zone: bool


def preferences_object(preferences: NotificationPreferences) -> PreferencesObject:
    """Serialize preferences for their owner."""
    return PreferencesObject(
        keywords=list(preferences.keywords),
        delay_s=preferences.delay_s,
        quiet_hours=list(preferences.quiet_hours),
        time_zone=preferences.time_zone,
        allowed_user_ids=[str(user_id) for user_id in preferences.allowed_user_ids],
        show_text=preferences.show_text,
        mail=preferences.mail,
        automatic_time_zone=preferences.automatic_time_zone,
    )


class DecisionObject(Struct, gc=False, kw_only=True):
    """A notification decision. `rule` is a stable identifier, and `until` is when it expires.

    `detail` is a failure message, and `detail_name` is its key, which clients can translate.
    """

    message_id: str
    channel_id: str
    guild_id: str | None
    at: str
    result: DecisionResult
    way: str | None
    rule: str
    until: str | UnsetType = UNSET
    detail: str | UnsetType = UNSET
    detail_name: str | UnsetType = UNSET


def decision_object(decision: Decision) -> DecisionObject:
    """Serialize a decision."""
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
        detail_name=delivery_error_name(decision.detail) or UNSET,
    )


# Requests

Keyword = Annotated[str, Meta(min_length=1, max_length=64)]


class PreferencesPatch(Form, kw_only=True):
    """Body of update_notification_preferences. Fields that are omitted do not change."""

    keywords: Annotated[list[Keyword], Meta(max_length=MAX_KEYWORDS)] | UnsetType = UNSET
    delay_s: Annotated[int, Meta(ge=0, le=MAX_DELAY_S)] | UnsetType = UNSET
    quiet_hours: Annotated[list[QuietHours], Meta(max_length=MAX_QUIET_PERIODS)] | UnsetType = UNSET
    time_zone: Annotated[str, Meta(min_length=1, max_length=64)] | UnsetType = UNSET
    allowed_user_ids: Annotated[list[Snowflake], Meta(max_length=MAX_ALLOWED_USERS)] | UnsetType = (
        UNSET
    )
    show_text: bool | UnsetType = UNSET
    mail: DigestFrequency | UnsetType = UNSET
    automatic_time_zone: bool | UnsetType = UNSET
    """Defaults to false if `time_zone` is given, so that a chosen zone stays."""

    def problems(self) -> Iterable[FormProblem]:
        """Check the time zone, and that each keyword has a letter or digit."""
        if self.time_zone is not UNSET and find_time_zone(self.time_zone) is None:
            yield ("time_zone",), "TIME_ZONE_INVALID", "Not a time zone such as Europe/Berlin"
        for i, keyword in enumerate(self.keywords or ()):
            if not any(letter.isalnum() for letter in keyword):
                yield ("keywords", i), "KEYWORD_INVALID", "Must have a letter or a digit"


@lru_cache(1024)
def find_time_zone(name: str) -> tzinfo | None:
    """Return a time zone by its name, or None if this machine does not know it."""
    from zoneinfo import ZoneInfo

    try:
        return ZoneInfo(name)
    except (KeyError, ValueError, OSError):
        return None
