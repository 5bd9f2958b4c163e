"""An import keeps each restriction in Discord's responses, or names its loss."""

from typing import Any

import pytest

from hearth.core.guilds.models import Snapshot
from hearth.core.imports.restrictions import has_sensitive_media, report_member_restrictions
from hearth.core.imports.sanitize import LossTracker
from hearth.core.imports.structure import StructureBuilder, convert_guild
from hearth.core.messages.limits import ContentLimits
from hearth.net.outbound.discord.parsing import DISCORD_CDN_URL, DiscordParser

Json = dict[str, Any]

PARSER = DiscordParser(DISCORD_CDN_URL)
USER = {"id": "2", "username": "ann"}
SETTING, UNSUPPORTED = "settings_left_out", "restriction_unsupported"
LATER = "2030-01-01T00:00:00+00:00"


def named(losses: LossTracker) -> list[tuple[str, str]]:
    return [(loss.reason, loss.subject) for loss in losses.take()]


def convert(fields: Json) -> tuple[Snapshot, list[tuple[str, str]]]:
    """Import a guild with one channel and thread, whose fields are under those two keys."""
    channel = {"id": "20", "type": 0, "name": "talk", "permission_overwrites": []}
    thread = {"id": "21", "type": 11, "name": "side", "parent_id": "20", "thread_metadata": {}}
    raw = {"id": "10", "name": "Den"} | fields
    foreign = PARSER.parse_guild(raw, [channel | fields.get("channel", {})])
    losses = LossTracker()
    guild, everyone = convert_guild(foreign, 1, losses)
    snapshot = Snapshot(
        guild=guild, roles={10: everyone}, channels={}, members={}, users={}, presences={}
    )
    builder = StructureBuilder(snapshot, {99}, 1000, losses, ContentLimits())
    builder.build_roles(foreign.roles)
    snapshot.channels[20] = builder.build_channels(foreign.channels, opened=False)[0]
    builder.build_emojis(foreign.emojis)
    builder.build_threads([PARSER.parse_thread(thread | fields.get("thread", {}))], (), {})
    return snapshot, named(losses)


@pytest.mark.parametrize(
    ("fields", "loss"),
    [
        ({"mfa_level": 1}, (SETTING, "mfa_level")),
        *(
            ({"features": ["NEWS", name]}, (SETTING, name))
            for name in (
                "INVITES_DISABLED",
                "MEMBER_VERIFICATION_GATE_ENABLED",
                "MEMBER_VERIFICATION_MANUAL_APPROVAL",
                "GUILD_ONBOARDING",
            )
        ),
        *(
            ({"incidents_data": {name: LATER, "raid_detected_at": None}}, (SETTING, name))
            for name in ("invites_disabled_until", "dms_disabled_until")
        ),
        ({"explicit_content_filter": 1}, (UNSUPPORTED, "explicit_content_filter")),
        ({"verification_level": 4}, (UNSUPPORTED, "verification_level: phone")),
        ({"channel": {"flags": 1 << 21}}, ("channel_spoiler", "talk")),
        ({"thread": {"flags": 1 << 21}}, ("channel_spoiler", "side")),
        ({"channel": {"flags": 1 << 30 | 1}}, (UNSUPPORTED, f"#talk: flags {1 << 30}")),
        (
            {"channel": {"permission_overwrites": [{"id": "10", "type": 0, "deny": 1 << 60}]}},
            ("permission_unknown", "talk"),
        ),
        (
            {"roles": [{"id": "11", "name": "Linked", "tags": {"guild_connections": None}}]},
            ("role_of_bot", "Linked"),
        ),
        ({"emojis": [{"id": "12", "name": "vip", "roles": ["99"]}]}, (SETTING, ":vip: roles")),
    ],
)
def test_a_lost_restriction_is_named(fields: Json, loss: tuple[str, str]) -> None:
    assert convert(fields)[1] == [loss]


@pytest.mark.parametrize(("level", "is_gated"), [(0, False), (1, True), (2, False), (3, True)])
def test_the_age_restriction_of_a_guild_passes_to_its_channels(level: int, is_gated: bool) -> None:
    snapshot, losses = convert({"nsfw_level": level, "incidents_data": None})
    assert (snapshot.channels[20].nsfw, losses) == (is_gated, [])


def test_prunes_stay_limited_to_administrators() -> None:
    snapshot, losses = convert({"features": ["DISCOVERABLE", "PRUNE_REQUIRES_ADMIN"]})
    assert (snapshot.required_guild.features, losses) == (("IMPORTED", "PRUNE_REQUIRES_ADMIN"), [])


@pytest.mark.parametrize(
    ("fields", "subject"),
    [
        *(({name: True}, name) for name in ("mute", "deaf", "pending")),
        ({"flags": 1 << 4}, "guest"),
        *(({"flags": 1 << bit}, "quarantine") for bit in (7, 8, 10)),
    ],
)
def test_restricted_members_are_counted(fields: Json, subject: str) -> None:
    losses = LossTracker()
    members = [PARSER.parse_member({"user": USER} | each) for each in (fields, {"flags": 0b1111})]
    report_member_restrictions(members, losses)
    assert named(losses) == [("member_restrictions", subject)]


@pytest.mark.parametrize("part", ["attachments", "embeds"])
def test_flagged_media_is_recognized(part: str) -> None:
    def is_flagged(bit: int) -> bool:
        raw = {"id": "1", "author": USER, part: [{"id": "3", "flags": 1 << bit}]}
        return has_sensitive_media(PARSER.parse_message(raw, 9))

    assert [bit for bit in range(9) if is_flagged(bit)] == [4, 6, 7]
