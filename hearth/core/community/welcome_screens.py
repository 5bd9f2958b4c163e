"""Request and response models for the welcome screen and the new member guide."""

from collections.abc import Container
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.community.models import RecommendedChannel, WelcomeSettings
from hearth.core.guilds.models import Snapshot
from hearth.core.serialization import Snowflake

Title = Annotated[str, Meta(min_length=1, max_length=100)]
EmojiName = Annotated[str, Meta(max_length=100)]


class SettingsEmojiObject(Struct, gc=False, kw_only=True):
    """The emoji beside an answer or a channel. Without one, `id` and `name` are null."""

    id: str | None
    name: str | None
    animated: bool = False


def settings_emoji_object(
    snapshot: Snapshot, emoji_id: int | None, name: str | None
) -> SettingsEmojiObject:
    """Return a Unicode emoji, or one of the guild if that still exists."""
    emoji = snapshot.emojis.get(emoji_id or 0)
    if emoji is None:
        return SettingsEmojiObject(id=None, name=name)
    return SettingsEmojiObject(id=str(emoji.id), name=emoji.name, animated=emoji.animated)


# The welcome screen


class WelcomeChannelForm(Struct, kw_only=True):
    """A channel of the welcome screen in a request."""

    channel_id: Snowflake
    description: Annotated[str, Meta(min_length=1, max_length=50)]
    emoji_id: Snowflake | None = None
    emoji_name: EmojiName | None = None


class WelcomeScreenPatch(Struct, kw_only=True):
    """Request body for update_guild_welcome_screen."""

    description: Annotated[str, Meta(max_length=140)] | UnsetType | None = UNSET
    welcome_channels: Annotated[list[WelcomeChannelForm], Meta(max_length=5)] | UnsetType | None = (
        UNSET
    )
    enabled: bool | None = None


class WelcomeChannelObject(Struct, gc=False, kw_only=True):
    """A channel of the welcome screen in responses."""

    channel_id: str
    description: str
    emoji_id: str | None
    emoji_name: str | None


class WelcomeScreenObject(Struct, gc=False, kw_only=True):
    """A welcome screen in responses."""

    description: str | None
    welcome_channels: list[WelcomeChannelObject]


def welcome_screen_object(
    welcome: WelcomeSettings, snapshot: Snapshot, channels: Container[int]
) -> WelcomeScreenObject:
    """Return the welcome screen with only these `channels`."""

    def render(each: RecommendedChannel) -> WelcomeChannelObject:
        emoji = settings_emoji_object(snapshot, each.emoji_id, each.emoji_name)
        return WelcomeChannelObject(
            channel_id=str(each.channel_id),
            description=each.description,
            emoji_id=emoji.id,
            emoji_name=emoji.name,
        )

    visible = [render(channel) for channel in welcome.channels if channel.channel_id in channels]
    return WelcomeScreenObject(description=welcome.description, welcome_channels=visible)


# The guide


class EmojiForm(Struct, kw_only=True):
    """An emoji in the guide."""

    id: Snowflake | None = None
    name: EmojiName | None = None


class GuideEntryForm(Struct, kw_only=True):
    """A first step or a resource in a request. `action_type` 1 asks to write in the channel."""

    channel_id: Snowflake
    title: Annotated[str, Meta(min_length=1, max_length=60)]
    description: Annotated[str, Meta(max_length=200)] | None = None
    emoji: EmojiForm | None = None
    action_type: Literal[0, 1] | None = None


class GreetingForm(Struct, kw_only=True):
    """The guide's greeting in a request. The caller becomes its author."""

    message: Annotated[str, Meta(max_length=300)]


class GuidePut(Struct, kw_only=True):
    """Request body for put_guild_new_member_welcome. Omitted fields are unchanged."""

    enabled: bool | None = None
    welcome_message: GreetingForm | None = None
    new_member_actions: Annotated[list[GuideEntryForm], Meta(max_length=5)] | None = None
    resource_channels: Annotated[list[GuideEntryForm], Meta(max_length=7)] | None = None


class GuideEntryObject(Struct, gc=False, kw_only=True):
    """A first step or a resource in responses. Only first steps have `action_type`."""

    channel_id: str
    title: str
    description: str
    emoji: SettingsEmojiObject | UnsetType = UNSET
    action_type: int | UnsetType = UNSET


class GreetingObject(Struct, gc=False, kw_only=True):
    """The guide's greeting in responses."""

    author_ids: list[str]
    message: str


class GuideObject(Struct, gc=False, kw_only=True):
    """The guide for new members in responses."""

    guild_id: str
    enabled: bool
    welcome_message: GreetingObject
    new_member_actions: list[GuideEntryObject]
    resource_channels: list[GuideEntryObject]


def guide_object(
    welcome: WelcomeSettings, snapshot: Snapshot, channels: Container[int]
) -> GuideObject:
    """Return the guide with only these `channels`."""

    def render(entries: tuple[RecommendedChannel, ...], *, steps: bool) -> list[GuideEntryObject]:
        rendered: list[GuideEntryObject] = []
        for entry in entries:
            emoji = settings_emoji_object(snapshot, entry.emoji_id, entry.emoji_name)
            if entry.channel_id in channels:
                rendered.append(
                    GuideEntryObject(
                        channel_id=str(entry.channel_id),
                        title=entry.title,
                        description=entry.description,
                        emoji=UNSET if emoji.name is None else emoji,
                        action_type=int(entry.talk) if steps else UNSET,
                    )
                )
        return rendered

    authors = [str(guide_author_id) for guide_author_id in welcome.guide_author_ids]
    return GuideObject(
        guild_id=str(welcome.guild_id),
        enabled=welcome.guide_enabled,
        welcome_message=GreetingObject(author_ids=authors, message=welcome.guide_message),
        new_member_actions=render(welcome.first_steps, steps=True),
        resource_channels=render(welcome.resources, steps=False),
    )
