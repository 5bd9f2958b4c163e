"""The rules of notifications: who reads where, with which settings, and what is decided and why."""

from datetime import UTC, datetime
from typing import Any

import pytest

from hearth.core.notifications.models import NotificationPreferences, QuietHours
from hearth.core.notifications.rules import (
    ACTIVE_WINDOW_MS,
    NotifiablePost,
    NotificationRecipient,
    decide,
    fold_words,
    quiet_until,
)
from hearth.core.users.settings import ChannelOverride, NotificationSettings

ANN, BOB, CAT = 1, 2, 3
GUILD, CATEGORY, CHANNEL, THREAD, MODS = 10, 11, 12, 13, 14

NOW = int(datetime(2026, 12, 16, 22, 30, tzinfo=UTC).timestamp() * 1000)  # A Wednesday.
MINUTE = 60_000
LATER = NOW + 30 * MINUTE
NIGHT = (QuietHours(days=(0, 1, 2, 3, 4), start="22:00", end="07:00"),)


def here(**more: Any) -> NotifiablePost:
    """Return a message of bob in a guild's channel, one second old."""
    common: dict[str, Any] = {
        "id": 500, "channel_id": CHANNEL, "guild_id": GUILD, "author_id": BOB, "at_ms": NOW - 1000,
        "channel_ancestry": (CHANNEL, CATEGORY),
    }  # fmt: skip
    return NotifiablePost(**common | more)


def dm(**more: Any) -> NotifiablePost:
    """Return a message of bob in a DM."""
    return here(guild_id=0, channel_ancestry=(CHANNEL,), **more)


def settings(*overrides: ChannelOverride, **more: Any) -> NotificationSettings:
    """Return ann's settings of the guild, or of DMs."""
    return NotificationSettings(user_id=ANN, guild_id=GUILD, overrides=overrides, **more)


def on(place: int, **more: Any) -> NotificationSettings:
    """Return ann's settings with one for a channel or category."""
    return settings(ChannelOverride(channel_id=place, **more))


def own(**more: Any) -> dict[str, Any]:
    """Return ann's preferences as a field of the reader."""
    return {"preferences": NotificationPreferences(**more)}


MENTION = {"users": frozenset({ANN})}
REPLY = {"users": frozenset({ANN}), "replied_to": ANN}
EVERYONE = {"everyone": True}
ROLE = {"roles": frozenset({MODS})}
MOD = {"roles": (MODS,)}
ONLY_MENTIONS = {"default_level": 1}
HERE = {"active_ms": NOW - 20_000}

SITUATIONS: dict[str, tuple[NotifiablePost, dict[str, Any], str]] = {
    # The plain cases, without any settings
    "a message in a channel waits": (here(), {}, "later all_messages"),
    "a message whose delay is over": (here(at_ms=NOW - MINUTE), {}, "now all_messages"),
    "a message without a delay": (here(), own(delay_s=0), "now all_messages"),
    "a message with a longer delay": (
        here(at_ms=NOW - MINUTE),
        own(delay_s=90),
        "later all_messages",
    ),
    "a mention does not wait": (here(**MENTION), {}, "now mention"),
    "a reply does not wait": (here(**REPLY), {}, "now reply"),
    "a reply that does not ping": (here(replied_to=ANN), {}, "later all_messages"),
    "a mention of somebody else": (here(users=frozenset({CAT})), {}, "later all_messages"),
    "a direct message does not wait": (dm(), {}, "now dm"),
    "a mention in a group": (dm(**MENTION), {}, "now mention"),
    "a call": (dm(call=True), {}, "now call"),
    "everyone is mentioned": (here(**EVERYONE), {}, "later everyone_mention"),
    "everyone is mentioned, a minute ago": (
        here(at_ms=NOW - MINUTE, **EVERYONE),
        {},
        "now everyone_mention",
    ),
    "a role of the person": (here(**ROLE), MOD, "now role_mention"),
    "a role of others": (here(**ROLE), {}, "later all_messages"),
    # Access, blocked users, and messages that were read
    "a channel that is hidden": (here(), {"may_read": False}, "never no_access"),
    "a mention in a hidden channel": (here(**MENTION), {"may_read": False}, "never no_access"),
    "a blocked author": (here(), {"blocked": frozenset({BOB})}, "never blocked"),
    "a mention by a blocked author": (
        here(**MENTION),
        {"blocked": frozenset({BOB})},
        "never blocked",
    ),
    "a direct message of a blocked author": (dm(), {"blocked": frozenset({BOB})}, "never blocked"),
    "somebody else is blocked": (dm(), {"blocked": frozenset({CAT})}, "now dm"),
    "read on another device": (here(**MENTION), {"read_id": 500}, "never read"),
    "an earlier message was read": (here(**MENTION), {"read_id": 499}, "now mention"),
    # Levels: the channel before its category, before the guild, before the guild's default
    "the guild's default is mentions": (here(**ONLY_MENTIONS), {}, "never level_mentions"),
    "a mention where the default is mentions": (
        here(**ONLY_MENTIONS, **MENTION),
        {},
        "now mention",
    ),
    "a role where the default is mentions": (
        here(**ONLY_MENTIONS, **ROLE),
        MOD,
        "now role_mention",
    ),
    "everyone where the default is mentions": (
        here(**ONLY_MENTIONS, **EVERYONE),
        {},
        "later everyone_mention",
    ),
    "the person wants all messages": (
        here(**ONLY_MENTIONS),
        {"settings": settings(message_notifications=0)},
        "later all_messages",
    ),
    "the person wants mentions only": (
        here(),
        {"settings": settings(message_notifications=1)},
        "never level_mentions",
    ),
    "the person wants nothing": (
        here(),
        {"settings": settings(message_notifications=2)},
        "never level_nothing",
    ),
    "a mention for a person who wants nothing": (
        here(**MENTION),
        {"settings": settings(message_notifications=2)},
        "never level_nothing",
    ),
    "the channel differs from the guild": (
        here(**ONLY_MENTIONS),
        {"settings": on(CHANNEL, message_notifications=0)},
        "later all_messages",
    ),
    "the category differs from the guild": (
        here(),
        {"settings": on(CATEGORY, message_notifications=1)},
        "never level_mentions",
    ),
    "the channel differs from its category": (
        here(),
        {
            "settings": settings(
                ChannelOverride(channel_id=CATEGORY, message_notifications=2),
                ChannelOverride(channel_id=CHANNEL, message_notifications=0),
            )
        },
        "later all_messages",
    ),
    "a thread follows its channel": (
        here(channel_id=THREAD, channel_ancestry=(THREAD, CHANNEL, CATEGORY)),
        {"settings": on(CHANNEL, message_notifications=2)},
        "never level_nothing",
    ),
    "a group with mentions only": (
        dm(),
        {"settings": on(CHANNEL, message_notifications=1)},
        "never level_mentions",
    ),
    "a mention in a group with mentions only": (
        dm(**MENTION),
        {"settings": on(CHANNEL, message_notifications=1)},
        "now mention",
    ),
    # Mutes
    "a muted channel": (here(), {"settings": on(CHANNEL, muted=True)}, "never channel_muted"),
    "a mention in a muted channel": (
        here(**MENTION),
        {"settings": on(CHANNEL, muted=True)},
        "never channel_muted",
    ),
    "a channel that is muted for now": (
        here(),
        {"settings": on(CHANNEL, muted=True, mute_until_ms=LATER)},
        f"never channel_muted {LATER}",
    ),
    "a mute that has ended": (
        here(**MENTION),
        {"settings": on(CHANNEL, muted=True, mute_until_ms=NOW)},
        "now mention",
    ),
    "another channel is muted": (
        here(),
        {"settings": on(THREAD, muted=True)},
        "later all_messages",
    ),
    "a muted category": (here(), {"settings": on(CATEGORY, muted=True)}, "never category_muted"),
    "push turned off": (
        here(**MENTION),
        {"settings": settings(mobile_push=False)},
        "digest push_off",
    ),
    "a muted guild": (here(**MENTION), {"settings": settings(muted=True)}, "never community_muted"),
    "a guild that is muted for now": (
        here(),
        {"settings": settings(muted=True, mute_until_ms=LATER)},
        f"never community_muted {LATER}",
    ),
    "muted private channels": (dm(), {"settings": settings(muted=True)}, "never dms_muted"),
    "a muted conversation": (dm(), {"settings": on(CHANNEL, muted=True)}, "never channel_muted"),
    "a call in a muted conversation": (
        dm(call=True),
        {"settings": on(CHANNEL, muted=True)},
        "never channel_muted",
    ),
    # Suppressed mentions, silent messages and keywords
    "suppressed everyone, mentions only": (
        here(**ONLY_MENTIONS, **EVERYONE),
        {"settings": settings(suppress_everyone=True)},
        "never everyone_suppressed",
    ),
    "suppressed everyone, all messages": (
        here(**EVERYONE),
        {"settings": settings(suppress_everyone=True)},
        "later all_messages",
    ),
    "suppressed roles, mentions only": (
        here(**ONLY_MENTIONS, **ROLE),
        MOD | {"settings": settings(suppress_roles=True)},
        "never roles_suppressed",
    ),
    "suppressed roles and a mention": (
        here(**ROLE, **MENTION),
        MOD | {"settings": settings(suppress_roles=True)},
        "now mention",
    ),
    "suppressed everyone and a role": (
        here(**EVERYONE, **ROLE),
        MOD | {"settings": settings(suppress_everyone=True)},
        "now role_mention",
    ),
    "a silent message": (dm(silent=True), {}, "never silent_message"),
    "a silent mention": (here(silent=True, **MENTION), {}, "never silent_message"),
    "a keyword": (
        here(text=fold_words("The Release is out!"), **ONLY_MENTIONS),
        own(keywords=("release",)),
        "now keyword",
    ),
    "a keyword with a sign": (
        here(text=fold_words("ASP.NET Core")),
        own(keywords=(".NET core",)),
        "now keyword",
    ),
    "a keyword without its sign": (
        here(text=fold_words("plan c: net income in C#"), **ONLY_MENTIONS),
        own(keywords=("C++", ".NET")),
        "never level_mentions",
    ),
    "a keyword of two words": (
        here(text=fold_words("a code  REVIEW?")),
        own(keywords=("Code review",)),
        "now keyword",
    ),
    "a keyword inside a longer word": (
        here(text=fold_words("released"), **ONLY_MENTIONS),
        own(keywords=("release",)),
        "never level_mentions",
    ),
    "a keyword inside a link": (
        here(text=fold_words("https://a.org/release"), **ONLY_MENTIONS),
        own(keywords=("release",)),
        "never level_mentions",
    ),
    "a link as keyword, and a message without text": (
        here(text=fold_words(""), **ONLY_MENTIONS),
        own(keywords=("https://a.org/release",)),
        "never level_mentions",
    ),
    "a keyword in a muted channel": (
        here(text=" release "),
        own(keywords=("release",)) | {"settings": on(CHANNEL, muted=True)},
        "never channel_muted",
    ),
    # Presence on all devices
    "active on a device": (here(**MENTION), HERE, "never active"),
    "active, and a direct message": (dm(), HERE, "never active"),
    "active, and a call": (dm(call=True), HERE, "never active"),
    "an open client that nobody uses": (
        here(**MENTION),
        {"active_ms": NOW - ACTIVE_WINDOW_MS},
        "now mention",
    ),
    "active, but the channel is muted": (
        here(),
        HERE | {"settings": on(CHANNEL, muted=True)},
        "never channel_muted",
    ),
    # Do not disturb and quiet hours
    "do not disturb": (dm(), {"do_not_disturb": True}, "digest do_not_disturb"),
    "do not disturb in a muted channel": (
        here(),
        {"do_not_disturb": True, "settings": on(CHANNEL, muted=True)},
        "never channel_muted",
    ),
    "do not disturb, with a friend who may": (
        dm(),
        {"do_not_disturb": True} | own(allowed_user_ids=(BOB,)),
        "digest do_not_disturb",
    ),
    "quiet hours": (dm(), own(quiet_hours=NIGHT), f"digest quiet_hours {NOW + 510 * MINUTE}"),
    "quiet hours, but this person may": (
        dm(),
        own(quiet_hours=NIGHT, allowed_user_ids=(BOB,)),
        "now dm",
    ),
    "quiet hours elsewhere": (dm(), own(quiet_hours=NIGHT, time_zone="America/New_York"), "now dm"),
    "quiet hours, and nothing to say": (
        here(**ONLY_MENTIONS),
        own(quiet_hours=NIGHT),
        "never level_mentions",
    ),
    "a call in quiet hours": (
        dm(call=True),
        own(quiet_hours=NIGHT),
        f"digest quiet_hours {NOW + 510 * MINUTE}",
    ),
}


@pytest.mark.parametrize("name", SITUATIONS)
def test_a_situation_leads_to_its_decision(name: str):
    post, about, expected = SITUATIONS[name]
    verdict = decide(post, NotificationRecipient(user_id=ANN, **about), NOW)
    assert verdict[:2] == tuple(expected.split()[:2])
    ends = expected.split()[2:]
    if ends:
        assert verdict.until_ms == int(ends[0])


def test_the_table_is_complete():
    assert len(SITUATIONS) >= 60


def at(text: str) -> int:
    """Return a UTC time in minutes since 1970."""
    return int(datetime.fromisoformat(text).replace(tzinfo=UTC).timestamp()) // 60


@pytest.mark.parametrize(
    ("now", "end"),
    [
        ("2026-12-16 20:59", None),
        ("2026-12-16 21:00", "2026-12-17 06:00"),  # 22:00 in Berlin
        ("2026-12-17 05:59", "2026-12-17 06:00"),
        ("2026-12-17 06:00", None),
        ("2026-12-19 05:00", "2026-12-19 06:00"),  # Saturday morning belongs to Friday's period.
        ("2026-12-19 23:00", None),
        ("2026-03-27 22:00", "2026-03-28 06:00"),
        ("2026-07-01 20:00", "2026-07-02 05:00"),  # In summer, Berlin is two hours ahead.
    ],
)
def test_quiet_hours_follow_the_clocks_of_their_time_zone(now: str, end: str | None):
    found = quiet_until(NIGHT, "Europe/Berlin", at(now))
    assert found == (None if end is None else at(end) * 60_000)


def test_periods_that_touch_count_as_one():
    hours = (
        QuietHours(days=(2,), start="12:00", end="13:00"),
        QuietHours(days=(2,), start="13:00", end="14:30"),
    )
    assert quiet_until(hours, "UTC", at("2026-12-16 12:10")) == at("2026-12-16 14:30") * 60_000


def test_a_day_can_be_quiet_as_a_whole():
    hours = (QuietHours(days=(5, 6), start="00:00", end="00:00"),)
    assert quiet_until(hours, "UTC", at("2026-12-19 10:00")) == at("2026-12-21 00:00") * 60_000
    assert quiet_until(hours, "UTC", at("2026-12-21 00:00")) is None
