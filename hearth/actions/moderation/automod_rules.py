"""Automod rules: read, create, change and delete (Discord reference, "Auto moderation")."""

import asyncio
from collections.abc import Iterator, Sequence
from typing import Any

import msgspec
from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.members import SLICE
from hearth.actions.messages.automod import profile_catch, with_hold
from hearth.core.automod.patterns import BadPattern, compile_pattern, library
from hearth.core.automod.words import Words
from hearth.core.errors import UNKNOWN_RULE, Refused, invalid_form
from hearth.core.events.automod import RuleCreated, RuleDeleted, RuleUpdated
from hearth.core.events.base import Event
from hearth.core.events.guilds import GuildMemberUpdate
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction
from hearth.core.models.automod import (
    ACTIONS_OF,
    MOST_ALLOWED,
    MOST_KEYWORD_RULES,
    MOST_MENTIONS,
    ActionType,
    AutomodRule,
    RuleCreate,
    RuleFields,
    RuleObject,
    RulePatch,
    Trigger,
    TriggerMetadata,
    rule_object,
)
from hearth.core.models.channels import ChannelType
from hearth.core.models.members import Member
from hearth.core.operations import operation
from hearth.core.patch import Change
from hearth.core.permissions import P
from hearth.core.wire import Problem
from hearth.world.scopes import Audit, InGuild

RULES = "/guilds/{guild_id}/auto-moderation/rules"
RULE = RULES + "/{rule_id}"

_CHANGES = Rate(20, per=10)
_FOR_ALERTS = (ChannelType.GUILD_TEXT, ChannelType.GUILD_ANNOUNCEMENT)


@operation("GET", RULES, needs=P.MANAGE_GUILD, anywhere=True)
async def list_auto_moderation_rules(here: InGuild) -> list[RuleObject]:
    """Return the automod rules of a guild."""
    return [rule_object(each) for each in here.snapshot.automod_rules.values()]


@operation("GET", RULE, needs=P.MANAGE_GUILD, anywhere=True)
async def get_auto_moderation_rule(here: InGuild, rule_id: int) -> RuleObject:
    """Return one automod rule."""
    return rule_object(_rule(here, rule_id))


@operation("POST", RULES, needs=P.MANAGE_GUILD, commits=True, rate=_CHANGES)
async def create_auto_moderation_rule(here: InGuild, body: RuleCreate) -> RuleObject:
    """Create an automod rule. It does nothing until it is `enabled`."""
    rule = new_rule(here, body)
    most = MOST_KEYWORD_RULES if rule.trigger_type == Trigger.KEYWORD else 1
    others = here.snapshot.automod_rules.values()
    problems = list(_problems(here, None, rule, body))
    if sum(each.trigger_type == rule.trigger_type for each in others) >= most:
        text = f"Maximum number of rules with this trigger reached ({most})."
        problems.append((("trigger_type",), "AUTO_MODERATION_MAX_RULES_OF_TYPE_EXCEEDED", text))
    await checked_words(rule, problems)
    await _commit(here, None, rule, AuditAction.AUTO_MODERATION_RULE_CREATE, RuleCreated(rule))
    return rule_object(rule)


@operation("PATCH", RULE, needs=P.MANAGE_GUILD, commits=True, rate=_CHANGES)
async def update_auto_moderation_rule(here: InGuild, rule_id: int, body: RulePatch) -> RuleObject:
    """Change an automod rule. `trigger_metadata` and `actions` are replaced as a whole."""
    before = _rule(here, rule_id)
    after = _changed(before, body)
    if body.name is not UNSET:
        after = replace(after, name=body.name)
    problems = list(_problems(here, before, after, body))
    # A rule whose patterns have begun to fail can still be turned off.
    if body.trigger_metadata is not UNSET:
        await checked_words(after, problems)
    elif problems:
        raise invalid_form(*problems)
    if after != before:
        after = replace(after, editor_id=here.who.user_id)
        action = AuditAction.AUTO_MODERATION_RULE_UPDATE
        await _commit(here, before, after, action, RuleUpdated(after))
    return rule_object(after)


@operation("DELETE", RULE, needs=P.MANAGE_GUILD, commits=True, rate=_CHANGES)
async def delete_auto_moderation_rule(here: InGuild, rule_id: int) -> None:
    """Delete an automod rule. Members whose names it blocked are free again."""
    rule = _rule(here, rule_id)
    await _commit(here, rule, None, AuditAction.AUTO_MODERATION_RULE_DELETE, RuleDeleted(rule))


def _rule(here: InGuild, rule_id: int) -> AutomodRule:
    rule = here.snapshot.automod_rules.get(rule_id)
    if rule is None:
        raise Refused(UNKNOWN_RULE)
    return rule


def new_rule(here: InGuild, body: RuleCreate) -> AutomodRule:
    """Return the rule that a request describes, unchecked."""
    rule = AutomodRule(
        id=here.world.make_id(),
        guild_id=here.guild.id,
        creator_id=here.who.user_id,
        editor_id=here.who.user_id,
        name=body.name,
        trigger_type=body.trigger_type,
    )
    return _changed(rule, body)


def _changed(rule: AutomodRule, body: RuleFields) -> AutomodRule:
    values: dict[str, Any] = {}
    if body.trigger_metadata is not UNSET:
        values |= _settings(rule.trigger_type, body.trigger_metadata or TriggerMetadata())
    if body.actions:
        values["actions"] = tuple(each.stored() for each in body.actions)
    if isinstance(body.enabled, bool):
        values["enabled"] = body.enabled
    if body.exempt_roles is not UNSET:
        values["exempt_roles"] = tuple(dict.fromkeys(body.exempt_roles or ()))
    if body.exempt_channels is not UNSET:
        values["exempt_channels"] = tuple(dict.fromkeys(body.exempt_channels or ()))
    return replace(rule, **values)


def _settings(trigger: int, given: TriggerMetadata) -> dict[str, Any]:
    """Return the fields of a rule that its trigger takes from a request."""
    if trigger == Trigger.SPAM:
        return {}
    if trigger == Trigger.MENTION_SPAM:
        limit = given.mention_total_limit
        return {
            "mention_limit": MOST_MENTIONS if limit is None else limit,
            "mention_raids": bool(given.mention_raid_protection_enabled),
        }
    allowed = {"allow_list": tuple(given.allow_list or ())}
    if trigger == Trigger.KEYWORD_PRESET:
        return {**allowed, "presets": tuple(dict.fromkeys(given.presets or ()))}
    keywords, patterns = tuple(given.keyword_filter or ()), tuple(given.regex_patterns or ())
    return {**allowed, "keywords": keywords, "patterns": patterns}


# Checks


def _problems(
    here: InGuild, before: AutomodRule | None, rule: AutomodRule, body: RuleCreate | RulePatch
) -> Iterator[Problem]:
    """Yield what is wrong with a rule, apart from its patterns. A timeout needs its permission."""
    if before is None or rule != replace(before, enabled=False):
        # Turning a rule off is the one change that can time out nobody new.
        here.require(P.MODERATE_MEMBERS if rule.action(ActionType.TIMEOUT) else 0)
    if body.trigger_type not in (UNSET, rule.trigger_type):
        yield ("trigger_type",), "AUTO_MODERATION_TRIGGER_TYPE_FIXED", "Cannot be changed."
    if body.event_type not in (UNSET, rule.event_type):
        text = f"Must be {rule.event_type} for this trigger."
        yield ("event_type",), "AUTO_MODERATION_INVALID_EVENT_TYPE", text
    if rule.trigger_type != Trigger.KEYWORD_PRESET and len(rule.allow_list) > MOST_ALLOWED:
        text = f"Must be {MOST_ALLOWED} or fewer in length."
        yield ("trigger_metadata", "allow_list"), "BASE_TYPE_MAX_LENGTH", text
    if body.actions:
        yield from _action_problems(here, before, rule)
    # Roles and channels that were deleted may stay in a rule, because they can be restored.
    roles, channels = (before.exempt_roles, before.exempt_channels) if before else ((), ())
    for index, role_id in enumerate(body.exempt_roles or ()):
        if role_id not in here.snapshot.roles and role_id not in roles:
            yield ("exempt_roles", index), "ROLE_UNKNOWN", f"Unknown role {role_id}."
    for index, channel_id in enumerate(body.exempt_channels or ()):
        if here.snapshot.channel(channel_id) is None and channel_id not in channels:
            yield ("exempt_channels", index), "CHANNEL_UNKNOWN", f"Unknown channel {channel_id}."


def _action_problems(
    here: InGuild, before: AutomodRule | None, rule: AutomodRule
) -> Iterator[Problem]:
    seen: set[tuple[int, int | None]] = set()
    for index, action in enumerate(rule.actions):
        if action.type not in ACTIONS_OF[rule.trigger_type]:
            types = ", ".join(str(each.value) for each in ACTIONS_OF[rule.trigger_type])
            text = f"Value must be one of ({types}) for this trigger."
            yield ("actions", index, "type"), "BASE_TYPE_CHOICES", text
        elif (action.type, action.channel_id) in seen:
            text = "The set already contains this value"
            yield ("actions", index), "SET_TYPE_ALREADY_CONTAINS_VALUE", text
        elif action.channel_id is not None and not (before and action in before.actions):
            channel = here.snapshot.channels.get(action.channel_id)
            if not (channel and channel.type in _FOR_ALERTS and here.has_message_access(channel)):
                path = ("actions", index, "metadata", "channel_id")
                yield path, "CHANNEL_UNKNOWN", "Must be a text channel that you can see."
        seen.add((action.type, action.channel_id))


async def checked_words(rule: AutomodRule, problems: Sequence[Problem] = ()) -> Words:
    """Return the compiled words of a rule; refuse with `problems` and those of its patterns."""

    def build() -> Words:
        found = list(problems)
        path = ("trigger_metadata", "regex_patterns")
        for index, pattern in enumerate(rule.patterns):
            try:
                compile_pattern(pattern)
            except BadPattern as error:
                found.append(((*path, index), "AUTO_MODERATION_INVALID_REGEX", str(error)))
        if found:
            raise invalid_form(*found)
        try:
            return Words(rule)
        except library().error:
            text = "These patterns are too large together. Use lower counts, or a second rule."
            raise invalid_form((path, "AUTO_MODERATION_INVALID_REGEX", text)) from None

    return await asyncio.to_thread(build)


# Commits


async def _commit(
    here: InGuild,
    before: AutomodRule | None,
    after: AutomodRule | None,
    action: AuditAction,
    event: Event,
) -> None:
    """Commit the change of a rule, with the members whom it holds back or frees."""
    rule = after or before
    assert rule is not None
    members: list[Member] = []
    if rule.trigger_type == Trigger.MEMBER_PROFILE:
        members = await _reviewed(here, [] if after is None else [after])
    old, new = _audited(before), _audited(after)
    await here.commit(
        save=members if after is None else [after, *members],
        delete=[rule] if after is None else [],
        audit=[
            Audit(action, rule.id, [Change(key, old.get(key), new.get(key)) for key in old | new])
        ],
        tell=[event, *(GuildMemberUpdate(each) for each in members)],
    )
    here.home.automod.forget(rule.id)


def _audited(rule: AutomodRule | None) -> dict[str, Any]:
    if rule is None:
        return {}
    shown: dict[str, Any] = msgspec.to_builtins(rule_object(rule))
    return {key: shown[key] for key in shown if key not in ("id", "guild_id", "creator_id")}


async def _reviewed(here: InGuild, rules: Sequence[AutomodRule]) -> list[Member]:
    """Return the members whose hold changes under `rules`. No alerts: the dry run showed them."""
    changed: list[Member] = []
    for number, member in enumerate(list(here.snapshot.members.values()), 1):
        after = with_hold(member, await profile_catch(here, member, rules))
        if after != member:
            changed.append(after)
        if number % (SLICE // 4) == 0:
            await asyncio.sleep(0)
    return changed
