"""Request and response models for the onboarding (Discord reference, "Guild onboarding object")."""

from collections.abc import Container
from typing import Annotated, Literal

from msgspec import Meta, Struct

from hearth.core.community.models import OnboardingPrompt, PromptOption, WelcomeSettings
from hearth.core.community.welcome_screens import (
    EmojiName,
    SettingsEmojiObject,
    Title,
    settings_emoji_object,
)
from hearth.core.guilds.models import Snapshot
from hearth.core.serialization import Snowflake

Ids = Annotated[list[Snowflake], Meta(max_length=50)]


class OptionForm(Struct, kw_only=True):
    """An answer in a request. An unknown `id` stands for a new answer."""

    title: Annotated[str, Meta(min_length=1, max_length=50)]
    id: Snowflake | None = None
    description: Annotated[str, Meta(max_length=100)] | None = None
    emoji_id: Snowflake | None = None
    emoji_name: EmojiName | None = None
    emoji_animated: bool | None = None
    role_ids: Ids | None = None
    channel_ids: Ids | None = None


class PromptForm(Struct, kw_only=True):
    """A question in a request. An unknown `id` stands for a new question."""

    title: Title
    options: Annotated[list[OptionForm], Meta(min_length=1, max_length=50)]
    id: Snowflake | None = None
    single_select: bool | None = None
    required: bool | None = None
    in_onboarding: bool | None = None
    type: Literal[0, 1] | None = None


class OnboardingPut(Struct, kw_only=True):
    """Request body for put_guilds_onboarding. Omitted fields are unchanged."""

    prompts: Annotated[list[PromptForm], Meta(max_length=15)] | None = None
    enabled: bool | None = None
    default_channel_ids: Annotated[list[Snowflake], Meta(max_length=500)] | None = None
    mode: Literal[0, 1] | None = None


class OptionObject(Struct, gc=False, kw_only=True):
    """An answer in responses."""

    id: str
    title: str
    description: str
    emoji: SettingsEmojiObject
    role_ids: list[str]
    channel_ids: list[str]


class PromptObject(Struct, gc=False, kw_only=True):
    """A question in responses."""

    id: str
    title: str
    options: list[OptionObject]
    single_select: bool
    required: bool
    in_onboarding: bool
    type: int


class OnboardingObject(Struct, gc=False, kw_only=True):
    """A guild's onboarding in responses."""

    guild_id: str
    prompts: list[PromptObject]
    default_channel_ids: list[str]
    enabled: bool
    mode: int


class AnswersPut(Struct, kw_only=True):
    """Request body for put_onboarding_responses: the IDs of all chosen answers."""

    onboarding_responses: Annotated[list[Snowflake], Meta(max_length=750)]


class AnswersObject(Struct, gc=False, kw_only=True):
    """The answers that a member chose."""

    onboarding_responses: list[str]


def onboarding_object(
    welcome: WelcomeSettings, snapshot: Snapshot, channels: Container[int]
) -> OnboardingObject:
    """Return the onboarding with the roles that still exist, and with only these `channels`."""

    def option(each: PromptOption) -> OptionObject:
        return OptionObject(
            id=str(each.id),
            title=each.title,
            description=each.description,
            emoji=settings_emoji_object(snapshot, each.emoji_id, each.emoji_name),
            role_ids=[str(i) for i in each.role_ids if i in snapshot.roles],
            channel_ids=[str(i) for i in each.channel_ids if i in channels],
        )

    def prompt(each: OnboardingPrompt) -> PromptObject:
        return PromptObject(
            id=str(each.id),
            title=each.title,
            options=[option(choice) for choice in each.options],
            single_select=each.single_select,
            required=each.required,
            in_onboarding=each.in_onboarding,
            type=each.type,
        )

    return OnboardingObject(
        guild_id=str(welcome.guild_id),
        prompts=[prompt(item) for item in welcome.prompts],
        default_channel_ids=[str(i) for i in welcome.default_channel_ids if i in channels],
        enabled=welcome.onboarding_enabled,
        mode=welcome.onboarding_mode,
    )
