"""Onboarding: prompts whose answers assign roles and suggest channels."""

from collections.abc import Iterator

from msgspec.structs import replace

from hearth.actions.community.welcome_settings import (
    FieldPath,
    WelcomeValidator,
    listable_channel_ids,
    load_welcome_settings,
    save_welcome_settings,
)
from hearth.core.community.models import (
    ONBOARDING_FEATURE,
    OnboardingAnswers,
    OnboardingPrompt,
    PromptOption,
    WelcomeSettings,
)
from hearth.core.community.onboarding import (
    AnswersObject,
    AnswersPut,
    OnboardingObject,
    OnboardingPut,
    PromptForm,
    onboarding_object,
)
from hearth.core.community.role_menus.assignable import (
    find_role_problem,
    role_form_problem,
    self_assignable_roles,
)
from hearth.core.errors import ONBOARDING_EMPTY, ApiError, invalid_form
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildMemberUpdate
from hearth.core.guilds.members import COMPLETED_ONBOARDING, STARTED_ONBOARDING, Member
from hearth.core.operations import operation
from hearth.core.patch import diff_fields
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.validation import FormProblem
from hearth.runtime.scopes import AuditDraft, GuildScope


@operation("GET", "/guilds/{guild_id}/onboarding")
async def get_guilds_onboarding(scope: GuildScope) -> OnboardingObject:
    """Return the onboarding settings. While disabled, they are empty without MANAGE_GUILD."""
    welcome = await load_welcome_settings(scope)
    if not welcome.onboarding_enabled and not scope.has_permission(P.MANAGE_GUILD):
        welcome = WelcomeSettings(guild_id=scope.guild.id)
    return onboarding_object(welcome, scope.snapshot, listable_channel_ids(scope))


@operation(
    "PUT", "/guilds/{guild_id}/onboarding", needs=P.MANAGE_GUILD | P.MANAGE_ROLES, lock="call"
)
async def put_guilds_onboarding(scope: GuildScope, body: OnboardingPut) -> OnboardingObject:
    """Update onboarding. The caller can offer only roles below their own highest role."""
    before = after = await load_welcome_settings(scope)
    validator = WelcomeValidator(scope)
    if body.prompts is not None:
        after = replace(after, prompts=_build_prompts(scope, validator, before, body.prompts))
    if body.default_channel_ids is not None:
        channel_ids = validator.check_channels(("default_channel_ids",), body.default_channel_ids)
        after = replace(after, default_channel_ids=channel_ids)
    if body.mode is not None:
        after = replace(after, onboarding_mode=body.mode)
    if body.enabled is not None:
        after = replace(after, onboarding_enabled=body.enabled)
    validator.problems += _role_problems(scope, before, after)
    validator.raise_if_invalid()
    if after.onboarding_enabled and not after.prompts and not after.default_channel_ids:
        raise ApiError(ONBOARDING_EMPTY)
    snapshot = scope.snapshot
    old, new = (onboarding_object(state, snapshot, snapshot.channels) for state in (before, after))
    audit = AuditDraft(
        AuditAction.ONBOARDING_UPDATE, None, diff_fields(old, new, body.__struct_fields__)
    )
    await save_welcome_settings(scope, after, {ONBOARDING_FEATURE: after.onboarding_enabled}, audit)
    return new


@operation("GET", "/guilds/{guild_id}/onboarding-responses", extension=True)
async def get_onboarding_responses(scope: GuildScope) -> AnswersObject:
    """Return the answers that the caller chose."""
    member = scope.require_human()
    chosen = await _load_chosen_options(scope, member)
    options = _available_options(await load_welcome_settings(scope))
    return AnswersObject(
        onboarding_responses=[str(option_id) for option_id in chosen if option_id in options]
    )


@operation(
    "PUT",
    "/guilds/{guild_id}/onboarding-responses",
    lock="call",
    rate=Rate(10, per=60),
    extension=True,
)
async def put_onboarding_responses(scope: GuildScope, body: AnswersPut) -> AnswersObject:
    """Save the caller's onboarding answers, and add or remove the matching roles."""
    member, welcome = scope.require_human(), await load_welcome_settings(scope)
    chosen = tuple(dict.fromkeys(body.onboarding_responses))
    if problems := list(_answer_problems(welcome, chosen)):
        raise invalid_form(*problems)
    # A role may have gained moderator permissions since it was offered.
    options, assignable = _available_options(welcome), self_assignable_roles(scope.snapshot)

    def roles_of(option_ids: tuple[int, ...]) -> set[int]:
        option_role_ids = {role for i in option_ids if i in options for role in options[i].role_ids}
        return option_role_ids & assignable

    roles = {*member.roles} - roles_of(await _load_chosen_options(scope, member)) | roles_of(chosen)
    flags = member.flags | STARTED_ONBOARDING | COMPLETED_ONBOARDING
    after = replace(member, roles=tuple(sorted(roles)), flags=flags)
    changed = [] if after == member else [after]
    await scope.commit(
        save=changed,
        store_only=[
            OnboardingAnswers(guild_id=member.guild_id, user_id=member.user_id, option_ids=chosen)
        ],
        events=[GuildMemberUpdate(item) for item in changed],
    )
    return AnswersObject(onboarding_responses=[str(item) for item in chosen])


async def _load_chosen_options(scope: GuildScope, member: Member) -> tuple[int, ...]:
    stored = await scope.runtime.metadata.onboarding_answers(member.guild_id, member.user_id)
    return () if stored is None else stored.option_ids


def _available_options(welcome: WelcomeSettings) -> dict[int, PromptOption]:
    """Return the answers that members can choose now, by ID."""
    prompts = welcome.prompts if welcome.onboarding_enabled else ()
    return {option.id: option for prompt in prompts for option in prompt.options}


def _answer_problems(welcome: WelcomeSettings, chosen: tuple[int, ...]) -> Iterator[FormProblem]:
    path = ("onboarding_responses",)
    if not welcome.onboarding_enabled or not _available_options(welcome).keys() >= {*chosen}:
        yield path, "ONBOARDING_CHANGED", "The questions have changed. Load them again."
        return
    for prompt in welcome.prompts:
        count = sum(option.id in chosen for option in prompt.options)
        if prompt.single_select and count > 1:
            yield path, "BASE_TYPE_MAX_LENGTH", f'Choose only one answer to "{prompt.title}".'
        if prompt.required and prompt.in_onboarding and not count:
            yield path, "BASE_TYPE_REQUIRED", f'Choose an answer to "{prompt.title}".'


def _build_prompts(
    scope: GuildScope, validator: WelcomeValidator, before: WelcomeSettings, forms: list[PromptForm]
) -> tuple[OnboardingPrompt, ...]:
    """Build prompts from a request. Existing IDs are preserved, so members keep their answers."""
    unused_prompts = {prompt.id for prompt in before.prompts}
    unused_options = {option.id for prompt in before.prompts for option in prompt.options}

    def assign_id(requested_id: int | None, unused: set[int]) -> int:
        if requested_id is None or requested_id not in unused:
            return scope.runtime.make_id()
        unused.remove(requested_id)
        return requested_id

    prompts: list[OnboardingPrompt] = []
    for i, form in enumerate(forms):
        options: list[PromptOption] = []
        for k, option in enumerate(form.options):
            path: FieldPath = ("prompts", i, "options", k)
            options.append(
                PromptOption(
                    id=assign_id(option.id, unused_options),
                    title=option.title,
                    description=option.description or "",
                    emoji_id=option.emoji_id or None,
                    emoji_name=validator.check_emoji(
                        (*path, "emoji_name"), option.emoji_id, option.emoji_name
                    ),
                    role_ids=tuple(dict.fromkeys(option.role_ids or ())),
                    channel_ids=validator.check_channels(
                        (*path, "channel_ids"), option.channel_ids or ()
                    ),
                )
            )
        prompts.append(
            OnboardingPrompt(
                id=assign_id(form.id, unused_prompts),
                title=form.title,
                options=tuple(options),
                single_select=bool(form.single_select),
                required=bool(form.required),
                in_onboarding=form.in_onboarding is not False,
                type=form.type or 0,
            )
        )
    return tuple(prompts)


def _role_problems(
    scope: GuildScope, before: WelcomeSettings, after: WelcomeSettings
) -> Iterator[FormProblem]:
    """Yield an error for each newly offered role that the caller could not assign manually.

    When onboarding is being enabled, all its roles count as newly offered.
    """
    snapshot, caller, assignable = (
        scope.snapshot,
        scope.member,
        self_assignable_roles(scope.snapshot),
    )
    stored = {
        role for prompt in before.prompts for option in prompt.options for role in option.role_ids
    }
    is_enabling = after.onboarding_enabled and not before.onboarding_enabled
    for i, prompt in enumerate(after.prompts):
        for k, option in enumerate(prompt.options):
            path = ("prompts", i, "options", k, "role_ids")
            for role_id in option.role_ids:
                role = snapshot.roles.get(role_id)
                if role_id in stored and (role is None or not is_enabling):
                    continue
                if problem := find_role_problem(snapshot, caller, role_id, assignable):
                    yield role_form_problem(snapshot, path, role_id, problem)
