"""The onboarding: questions whose answers give members roles and suggest channels."""

from collections.abc import Iterator

from msgspec.structs import replace

from hearth.actions.community.welcome_settings import (
    Checks,
    Path,
    channels_for,
    save_welcome,
    welcome_of,
)
from hearth.core.errors import (
    ONBOARDING_EMPTY,
    USERS_ONLY,
    Refused,
    invalid_form,
)
from hearth.core.events.guilds import GuildMemberUpdate
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.guilds import Snapshot
from hearth.core.models.members import COMPLETED_ONBOARDING, STARTED_ONBOARDING, Member
from hearth.core.models.onboarding import (
    AnswersObject,
    AnswersPut,
    OnboardingObject,
    OnboardingPut,
    PromptForm,
    onboarding_object,
)
from hearth.core.models.welcome import ONBOARDING, OnboardingAnswers, Prompt, PromptOption, Welcome
from hearth.core.operations import operation
from hearth.core.patch import changes
from hearth.core.permissions import GUARDED, P, outranks
from hearth.core.wire import Problem
from hearth.world.scopes import Audit, InGuild

POWERS = (
    GUARDED
    | P.MODERATE_MEMBERS
    | P.MANAGE_NICKNAMES
    | P.MANAGE_EVENTS
    | P.VIEW_AUDIT_LOG
    | P.MUTE_MEMBERS
    | P.DEAFEN_MEMBERS
    | P.MOVE_MEMBERS
)
"""Permissions of moderators. Nobody can choose a role that has one of them."""


@operation("GET", "/guilds/{guild_id}/onboarding")
async def get_guilds_onboarding(here: InGuild) -> OnboardingObject:
    """Return the onboarding. While it is turned off, it is empty without MANAGE_GUILD."""
    welcome = await welcome_of(here)
    if not welcome.onboarding_enabled and not here.may(P.MANAGE_GUILD):
        welcome = Welcome(guild_id=here.guild.id)
    return onboarding_object(welcome, here.snapshot, channels_for(here))


@operation(
    "PUT", "/guilds/{guild_id}/onboarding", needs=P.MANAGE_GUILD | P.MANAGE_ROLES, commits=True
)
async def put_guilds_onboarding(here: InGuild, body: OnboardingPut) -> OnboardingObject:
    """Change the onboarding. The caller can offer only roles below their own highest role."""
    before = after = await welcome_of(here)
    checks = Checks(here)
    if body.prompts is not None:
        after = replace(after, prompts=_prompts(here, checks, before, body.prompts))
    if body.default_channel_ids is not None:
        channel_ids = checks.channels(("default_channel_ids",), body.default_channel_ids)
        after = replace(after, default_channel_ids=channel_ids)
    if body.mode is not None:
        after = replace(after, onboarding_mode=body.mode)
    if body.enabled is not None:
        after = replace(after, onboarding_enabled=body.enabled)
    checks.problems += _bad_roles(here, before, after)
    checks.finish()
    if after.onboarding_enabled and not after.prompts and not after.default_channel_ids:
        raise Refused(ONBOARDING_EMPTY)
    snapshot = here.snapshot
    old, new = (onboarding_object(each, snapshot, snapshot.channels) for each in (before, after))
    audit = Audit(AuditAction.ONBOARDING_UPDATE, None, changes(old, new, body.__struct_fields__))
    await save_welcome(here, after, {ONBOARDING: after.onboarding_enabled}, audit)
    return new


@operation("GET", "/guilds/{guild_id}/onboarding-responses")
async def get_onboarding_responses(here: InGuild) -> AnswersObject:
    """Return the answers that the caller chose."""
    member = _person(here)
    chosen = await _chosen_by(here, member)
    options = _options(await welcome_of(here))
    return AnswersObject(onboarding_responses=[str(each) for each in chosen if each in options])


@operation("PUT", "/guilds/{guild_id}/onboarding-responses", commits=True, rate=Rate(10, per=60))
async def put_onboarding_responses(here: InGuild, body: AnswersPut) -> AnswersObject:
    """Choose answers. The caller gets their roles, and loses those of answers taken back."""
    member, welcome = _person(here), await welcome_of(here)
    chosen = tuple(dict.fromkeys(body.onboarding_responses))
    if problems := list(_bad_answers(welcome, chosen)):
        raise invalid_form(*problems)
    # A role may have gained powers since it was offered.
    options, harmless = _options(welcome), _harmless_roles(here.snapshot)

    def roles_of(option_ids: tuple[int, ...]) -> set[int]:
        named = {role for i in option_ids if i in options for role in options[i].role_ids}
        return named & harmless

    roles = {*member.roles} - roles_of(await _chosen_by(here, member)) | roles_of(chosen)
    flags = member.flags | STARTED_ONBOARDING | COMPLETED_ONBOARDING
    after = replace(member, roles=tuple(sorted(roles)), flags=flags)
    changed = [] if after == member else [after]
    await here.commit(
        save=changed,
        beside=[
            OnboardingAnswers(guild_id=member.guild_id, user_id=member.user_id, option_ids=chosen)
        ],
        tell=[GuildMemberUpdate(each) for each in changed],
    )
    return AnswersObject(onboarding_responses=[str(each) for each in chosen])


def _person(here: InGuild) -> Member:
    if here.member is None or here.who.kind != "user":
        raise Refused(USERS_ONLY)
    return here.member


async def _chosen_by(here: InGuild, member: Member) -> tuple[int, ...]:
    stored = await here.world.directory.onboarding_answers(member.guild_id, member.user_id)
    return () if stored is None else stored.option_ids


def _options(welcome: Welcome) -> dict[int, PromptOption]:
    """Return the answers that members can choose now, by ID."""
    prompts = welcome.prompts if welcome.onboarding_enabled else ()
    return {option.id: option for prompt in prompts for option in prompt.options}


def _bad_answers(welcome: Welcome, chosen: tuple[int, ...]) -> Iterator[Problem]:
    path = ("onboarding_responses",)
    if not welcome.onboarding_enabled or not _options(welcome).keys() >= {*chosen}:
        yield path, "ONBOARDING_CHANGED", "The questions have changed. Load them again."
        return
    for prompt in welcome.prompts:
        count = sum(option.id in chosen for option in prompt.options)
        if prompt.single_select and count > 1:
            yield path, "BASE_TYPE_MAX_LENGTH", f'Choose only one answer to "{prompt.title}".'
        if prompt.required and prompt.in_onboarding and not count:
            yield path, "BASE_TYPE_REQUIRED", f'Choose an answer to "{prompt.title}".'


def _prompts(
    here: InGuild, checks: Checks, before: Welcome, forms: list[PromptForm]
) -> tuple[Prompt, ...]:
    """Return the questions of a request. Known IDs stay, so that members keep their answers."""
    unused_prompts = {prompt.id for prompt in before.prompts}
    unused_options = {option.id for prompt in before.prompts for option in prompt.options}

    def identify(wanted: int | None, unused: set[int]) -> int:
        if wanted is None or wanted not in unused:
            return here.world.make_id()
        unused.remove(wanted)
        return wanted

    prompts: list[Prompt] = []
    for i, form in enumerate(forms):
        options: list[PromptOption] = []
        for k, each in enumerate(form.options):
            path: Path = ("prompts", i, "options", k)
            options.append(
                PromptOption(
                    id=identify(each.id, unused_options),
                    title=each.title,
                    description=each.description or "",
                    emoji_id=each.emoji_id or None,
                    emoji_name=checks.emoji((*path, "emoji_name"), each.emoji_id, each.emoji_name),
                    role_ids=tuple(dict.fromkeys(each.role_ids or ())),
                    channel_ids=checks.channels((*path, "channel_ids"), each.channel_ids or ()),
                )
            )
        prompts.append(
            Prompt(
                id=identify(form.id, unused_prompts),
                title=form.title,
                options=tuple(options),
                single_select=bool(form.single_select),
                required=bool(form.required),
                in_onboarding=form.in_onboarding is not False,
                type=form.type or 0,
            )
        )
    return tuple(prompts)


def _harmless_roles(snapshot: Snapshot) -> set[int]:
    """Return the roles that members may choose: those without powers, also in single channels."""
    overwrites = (each for channel in snapshot.channels.values() for each in channel.overwrites)
    roles = (each for each in snapshot.roles.values() if not each.managed)
    plain = {each.id for each in roles if not each.permissions & POWERS}
    return plain - {each.id for each in overwrites if each.allow & POWERS}


def _bad_roles(here: InGuild, before: Welcome, after: Welcome) -> Iterator[Problem]:
    """Yield an error for each role that the caller puts on offer and could not give by hand.

    Turning the onboarding on puts all its roles on offer.
    """
    snapshot, me, harmless = here.snapshot, here.member, _harmless_roles(here.snapshot)
    stored = {role for each in before.prompts for one in each.options for role in one.role_ids}
    opens = after.onboarding_enabled and not before.onboarding_enabled
    for i, prompt in enumerate(after.prompts):
        for k, option in enumerate(prompt.options):
            path = ("prompts", i, "options", k, "role_ids")
            for role_id in option.role_ids:
                role = snapshot.roles.get(role_id)
                if role_id in stored and (role is None or not opens):
                    continue
                if role is None or role.managed or role_id == here.guild.id:
                    yield path, "ROLE_UNKNOWN", f"Role {role_id} cannot be given."
                elif me is not None and not outranks(snapshot, me, role):
                    yield path, "ROLE_TOO_HIGH", f"{role.name} is not below your highest role."
                elif role_id not in harmless:
                    text = f"{role.name} has permissions of moderators, so nobody can choose it."
                    yield path, "ROLE_TOO_POWERFUL", text
