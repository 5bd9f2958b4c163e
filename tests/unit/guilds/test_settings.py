"""Each plain setting is in every Struct, and survives requests, templates and exports."""

from typing import Any

import msgspec
import pytest
from msgspec import Struct, inspect
from msgspec.structs import replace

from hearth.core.community.template_conversion import guild_form_from_template, serialize_guild
from hearth.core.community.templates import TemplateChannel, TemplateGuild, TemplateUse
from hearth.core.guilds.channels import (
    CHANNEL_SETTINGS,
    Channel,
    ChannelFields,
    ChannelObject,
    channel_object,
)
from hearth.core.guilds.forms import GuildCreate, GuildPatch
from hearth.core.guilds.models import GUILD_SETTINGS, Guild, GuildObject, Snapshot, guild_object
from hearth.core.guilds.settings import Setting, field_defaults, requested_values, value_type
from hearth.core.imports import export_serializers
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild
from hearth.core.imports.sanitize import LossTracker
from hearth.core.imports.structure import StructureBuilder, convert_guild
from hearth.core.messages.limits import ContentLimits

GUILD = Guild(id=1, name="Kiln", owner_id=2)

each_channel_setting = pytest.mark.parametrize("setting", CHANNEL_SETTINGS, ids=lambda s: s.name)
each_guild_setting = pytest.mark.parametrize("setting", GUILD_SETTINGS, ids=lambda s: s.name)


def require_field(setting: Setting, struct: type[Struct], option: str | None = None) -> None:
    """Assert that a Struct has the setting, unless the setting's `option` is false."""
    where = f"{struct.__name__} in {struct.__module__.replace('.', '/')}.py"
    has_field = setting.name in struct.__struct_fields__
    if option is None or getattr(setting, option):
        alternative = f", or declare it with {option}=False" if option else ""
        assert has_field, f"Add `{setting.name}` to {where}{alternative}."
    else:
        assert not has_field, f"Remove `{setting.name}` from {where}, or drop {option}=False."


@pytest.fixture(scope="module", autouse=True)
def declared_fields() -> None:
    """Name a missing field first, because it would fail every test with an AttributeError."""
    for setting in CHANNEL_SETTINGS:
        for struct in (Channel, ChannelFields, ChannelObject):
            require_field(setting, struct)
        require_field(setting, TemplateChannel, "in_templates")
        require_field(setting, ForeignChannel, "in_exports")
    for setting in GUILD_SETTINGS:
        for struct in (Guild, GuildPatch, GuildObject):
            require_field(setting, struct)
        require_field(setting, TemplateGuild, "in_templates")
        require_field(setting, GuildCreate, "in_templates")
        require_field(setting, ForeignGuild, "in_exports")


def sample_value(setting: Setting, form: type[Struct], stored: type[Struct]) -> Any:
    """Return a valid value other than the default."""
    match value_type(form, setting.name):
        case inspect.LiteralType(values=choices):
            candidates = [*reversed(choices)]
        case inspect.IntType(ge=minimum):
            candidates = [(minimum or 0) + 1, (minimum or 0) + 2]
        case inspect.StrType(pattern=str()):
            candidates = ["https://bugs.example/{number}"]
        case inspect.StrType():
            candidates = ["x"]
        case _:
            candidates = [True, False]
    return next(value for value in candidates if value != field_defaults(stored)[setting.name])


def snapshot_of(guild: Guild, *channels: Channel) -> Snapshot:
    by_id = {channel.id: channel for channel in channels}
    return Snapshot(guild=guild, channels=by_id, roles={}, members={}, users={}, presences={})


def through_template(snapshot: Snapshot) -> GuildCreate:
    content = serialize_guild(snapshot, lambda _: True)
    return guild_form_from_template(content, TemplateUse(name="Copy"))


def through_export(snapshot: Snapshot) -> ForeignGuild:
    exported = msgspec.json.encode(export_serializers.serialize_guild(snapshot, {}))
    return msgspec.json.decode(exported, type=ForeignGuild)


def import_channel(foreign: ForeignChannel) -> Channel:
    builder = StructureBuilder(snapshot_of(GUILD), (), 99, LossTracker(), ContentLimits())
    return builder.build_channels([foreign], opened=True)[0]


@each_channel_setting
def test_a_channel_setting_is_shown_and_copied(setting: Setting) -> None:
    name, value = setting.name, sample_value(setting, ChannelFields, Channel)
    plain = Channel(id=3, guild_id=GUILD.id, type=min(setting.types or {0}), name="talk")
    channel = replace(plain, **{name: value})
    assert getattr(channel_object(channel), name) == value, f"Set `{name}` in channel_object."
    snapshot = snapshot_of(GUILD, channel)
    if setting.in_templates:
        [form] = through_template(snapshot).channels or ()
        assert getattr(form, name) == value
    if setting.in_exports:
        assert getattr(import_channel(through_export(snapshot).channels[0]), name) == value


@each_guild_setting
def test_a_guild_setting_is_shown_and_copied(setting: Setting) -> None:
    name, value = setting.name, sample_value(setting, GuildPatch, Guild)
    snapshot = snapshot_of(replace(GUILD, **{name: value}))
    assert getattr(guild_object(snapshot), name) == value, f"Set `{name}` in guild_object."
    if setting.in_templates:
        assert through_template(snapshot).values()[name] == value
    if setting.in_exports:
        assert getattr(convert_guild(through_export(snapshot), 2, LossTracker())[0], name) == value


def test_null_resets_a_setting() -> None:
    body = ChannelFields(link_previews=None, topic=None, nsfw=True)
    expected = {"link_previews": True, "topic": None, "nsfw": True}
    assert requested_values(CHANNEL_SETTINGS, body, Channel) == expected


def test_an_import_keeps_only_valid_settings_for_the_type() -> None:
    foreign = ForeignChannel(
        id=3,
        type=13,
        topic="x" * 2000,
        user_limit=10_001,
        video_quality_mode=3,
        voice_encryption="required",
    )
    stage = import_channel(foreign)
    assert (len(stage.topic or ""), stage.bitrate, stage.user_limit) == (1024, 64_000, 10_000)
    assert (stage.video_quality_mode, stage.voice_encryption) == (None, None)
