"""Sample onboarding data, in which no field has its default."""

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.community.models import (
    REJECTED,
    FormField,
    InviteTargets,
    JoinRequest,
    OnboardingAnswers,
    OnboardingPrompt,
    PromptOption,
    RecommendedChannel,
    VanityUrl,
    WelcomeSettings,
)
from hearth.core.community.role_menus.models import MenuOption, RoleMenu
from hearth.core.messages.reactions import ReactionEmoji
from hearth.store.metadata import SqlMetadataStore

GUILD, CHANNEL, ROLE, ANN, BOB = 1000, 1002, 1003, 100, 101

_sign = RecommendedChannel(
    channel_id=CHANNEL, title="Hi", description="Say hi", emoji_name="👋", talk=True
)
_field = FormField(field_type="PARAGRAPH", label="Why?")
welcome = WelcomeSettings(
    guild_id=GUILD,
    description="Hello",
    channels=(_sign,),
    form_description="Read this",
    form_fields=(_field,),
    form_changed_at_ms=1_760_000_000_003,
    onboarding_enabled=True,
    onboarding_mode=1,
    prompts=(OnboardingPrompt(id=1, title="Tea?", options=(PromptOption(id=2, title="Yes"),)),),
    default_channel_ids=(CHANNEL,),
    guide_enabled=True,
    guide_message="Look around",
    guide_author_ids=(ANN,),
    first_steps=(_sign,),
    resources=(_sign,),
)
answers = OnboardingAnswers(guild_id=GUILD, user_id=BOB, option_ids=(2,))
request = JoinRequest(
    id=940,
    guild_id=GUILD,
    user_id=BOB,
    status=REJECTED,
    responses=(replace(_field, response="Tea"),),
    invite_code="aB3",
    inviter_id=ANN,
    role_ids=(ROLE,),
    reviewer_id=ANN,
    reviewed_at_ms=1_760_000_000_004,
    rejection_reason="Full",
)
vanity = VanityUrl(guild_id=GUILD, code="den", uses=3)
targets = InviteTargets(code="aB3", user_ids=(BOB,), created_at_ms=1_760_000_000_005)
menu = RoleMenu(
    id=941,
    guild_id=GUILD,
    channel_id=CHANNEL,
    author_id=ANN,
    has_buttons=True,
    single_select=True,
    options=(MenuOption(role_id=ROLE, emoji=ReactionEmoji(7, "tea", True), label="Tea"),),
)

WELCOMES: list[Struct] = [menu, targets, vanity, request, answers, welcome]
CHANGED_WELCOMES: list[Struct] = [
    replace(menu, options=()),
    replace(targets, user_ids=(ANN,)),
    replace(vanity, code="cave"),
    replace(request, rejection_reason=None),
    replace(answers, option_ids=()),
    replace(welcome, prompts=()),
]


async def stored_welcomes(directory: SqlMetadataStore) -> list[Struct | None]:
    """Return the records of `WELCOMES` that still exist."""
    guild = await directory.guild(GUILD)
    return [
        guild and guild.role_menus.get(menu.id),
        await directory.welcome_settings(GUILD),
        await directory.onboarding_answers(GUILD, BOB),
        await directory.join_request(GUILD, request.id),
        await directory.vanity_url("den") or await directory.vanity_url("cave"),
        await directory.invite_targets("aB3"),
    ]
