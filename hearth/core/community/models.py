"""Stored models for welcome screens, onboarding, screening and special invites."""

from typing import Literal

from msgspec import Struct

from hearth.core.wire_names import wire_name

FieldType = Literal["TERMS", "TEXT_INPUT", "PARAGRAPH", "MULTIPLE_CHOICE"]

STARTED, SUBMITTED, REJECTED, APPROVED = "STARTED", "SUBMITTED", "REJECTED", "APPROVED"
"""The states of a join request."""

SCREENING_FEATURE = "MEMBER_VERIFICATION_GATE_ENABLED"
MANUAL_APPROVAL_FEATURE = "MEMBER_VERIFICATION_MANUAL_APPROVAL"
ONBOARDING_FEATURE = "GUILD_ONBOARDING"
WELCOME_SCREEN_FEATURE = "WELCOME_SCREEN_ENABLED"
GUIDE_FEATURE = "GUILD_SERVER_GUIDE"
"""Guild features that enable each part of the welcome flow."""


class RecommendedChannel(Struct, frozen=True, gc=False, kw_only=True):
    """A channel on the welcome screen or in the guide. `talk` prompts the member to post there."""

    channel_id: int
    title: str = ""
    description: str = ""
    emoji_id: int | None = None
    emoji_name: str | None = None
    talk: bool = False


class FormField(Struct, frozen=True, gc=False, kw_only=True):
    """The rules (`values`) or one question. In a join request, the field has a `response`."""

    field_type: FieldType
    label: str
    description: str = ""
    required: bool = True
    placeholder: str = ""
    values: tuple[str, ...] = ()
    choices: tuple[str, ...] = ()
    response: bool | int | str | None = None


class PromptOption(Struct, frozen=True, gc=False, kw_only=True):
    """An answer in the onboarding, with the roles that it gives and the channels it suggests."""

    id: int
    title: str
    description: str = ""
    emoji_id: int | None = None
    emoji_name: str | None = None
    role_ids: tuple[int, ...] = ()
    channel_ids: tuple[int, ...] = ()


class OnboardingPrompt(Struct, frozen=True, gc=False, kw_only=True):
    """An onboarding question. Unless `in_onboarding` is set, it is offered only after joining."""

    id: int
    title: str
    options: tuple[PromptOption, ...]
    single_select: bool = False
    required: bool = False
    in_onboarding: bool = True
    type: int = 0


@wire_name("Welcome")
class WelcomeSettings(Struct, frozen=True, gc=False, kw_only=True):
    """A guild's welcome screen, screening form, onboarding and guide.

    Referenced channels, roles and emojis may have been deleted. Guild features enable the welcome
    screen and the form.
    """

    guild_id: int
    description: str | None = None
    channels: tuple[RecommendedChannel, ...] = ()
    form_description: str | None = None
    form_fields: tuple[FormField, ...] = ()
    form_changed_at_ms: int | None = None
    onboarding_enabled: bool = False
    onboarding_mode: int = 0
    prompts: tuple[OnboardingPrompt, ...] = ()
    default_channel_ids: tuple[int, ...] = ()
    guide_enabled: bool = False
    guide_message: str = ""
    guide_author_ids: tuple[int, ...] = ()
    first_steps: tuple[RecommendedChannel, ...] = ()
    resources: tuple[RecommendedChannel, ...] = ()

    @property
    def has_questions(self) -> bool:
        """Whether the form asks more than to accept rules, so that a moderator must read it."""
        return any(field.field_type != "TERMS" for field in self.form_fields)


class OnboardingAnswers(Struct, frozen=True, gc=False, kw_only=True):
    """The options of the onboarding that a member chose."""

    guild_id: int
    user_id: int
    option_ids: tuple[int, ...]


class JoinRequest(Struct, frozen=True, gc=False, kw_only=True):
    """A user's request to join a guild. `role_ids` are those that the invite gives."""

    id: int
    guild_id: int
    user_id: int
    status: str = STARTED
    responses: tuple[FormField, ...] = ()
    invite_code: str | None = None
    inviter_id: int | None = None
    role_ids: tuple[int, ...] = ()
    reviewer_id: int | None = None
    reviewed_at_ms: int | None = None
    rejection_reason: str | None = None


@wire_name("VanityAddress")
class VanityUrl(Struct, frozen=True, gc=False, kw_only=True):
    """A guild's custom invite code, which is also stored on the guild."""

    guild_id: int
    code: str
    uses: int = 0


class InviteTargets(Struct, frozen=True, gc=False, kw_only=True):
    """The only users who can use an invite."""

    code: str
    user_ids: tuple[int, ...]
    created_at_ms: int
