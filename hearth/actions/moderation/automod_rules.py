"""Automod rules: read, create, change and delete (Discord reference, "Auto moderation")."""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any

import msgspec
from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.member_refresh import refreshing_members
from hearth.core.errors import UNKNOWN_RULE, ApiError, invalid_form
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import ChannelType
from hearth.core.moderation.automod.keywords import KeywordMatcher
from hearth.core.moderation.automod.models import (
    ACTIONS_BY_TRIGGER,
    MAX_ALLOW_LIST_SIZE,
    MAX_KEYWORD_RULES,
    MAX_MENTIONS,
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
from hearth.core.moderation.automod.patterns import PatternError, compile_pattern, load_re2
from hearth.core.moderation.events import RuleCreated, RuleDeleted, RuleUpdated
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.validation import FormProblem
from hearth.runtime.refetch import refetch
from hearth.runtime.scopes import AuditDraft, GuildScope
from hearth.runtime.state.automod import automod_threads
from hearth.util.outside_lock import outside_lock

RULES_PATH = "/guilds/{guild_id}/auto-moderation/rules"
RULE_PATH = RULES_PATH + "/{rule_id}"

_WRITE_RATE = Rate(20, per=10)
_ALERT_CHANNEL_TYPES = (ChannelType.GUILD_TEXT, ChannelType.GUILD_ANNOUNCEMENT)


@operation("GET", RULES_PATH, needs=P.MANAGE_GUILD, runs_on="any_worker")
async def list_auto_moderation_rules(scope: GuildScope) -> list[RuleObject]:
    """Return a guild's automod rules."""
    return [rule_object(rule) for rule in scope.snapshot.automod_rules.values()]


@operation("GET", RULE_PATH, needs=P.MANAGE_GUILD, runs_on="any_worker")
async def get_auto_moderation_rule(scope: GuildScope, rule_id: int) -> RuleObject:
    """Return one automod rule."""
    return rule_object(_get_rule(scope, rule_id))


@operation(
    "POST",
    RULES_PATH,
    needs=P.MANAGE_GUILD,
    lock="batches",
    rate=_WRITE_RATE,
    retry=refetch(AutomodRule, get_auto_moderation_rule),
)
async def create_auto_moderation_rule(scope: GuildScope, body: RuleCreate) -> RuleObject:
    """Create an automod rule. It does nothing until it is `enabled`."""
    rule = build_rule(scope, body)
    limit = MAX_KEYWORD_RULES if rule.trigger_type == Trigger.KEYWORD else 1
    others = scope.snapshot.automod_rules.values()
    problems = list(_rule_problems(scope, None, rule, body))
    if sum(other.trigger_type == rule.trigger_type for other in others) >= limit:
        text = f"Maximum number of rules with this trigger reached ({limit})."
        problems.append((("trigger_type",), "AUTO_MODERATION_MAX_RULES_OF_TYPE_EXCEEDED", text))
    await compile_matcher(rule, problems)
    await commit_rule(scope, None, rule, AuditAction.AUTO_MODERATION_RULE_CREATE, RuleCreated(rule))
    return rule_object(rule)


@operation("PATCH", RULE_PATH, needs=P.MANAGE_GUILD, lock="batches", rate=_WRITE_RATE)
async def update_auto_moderation_rule(
    scope: GuildScope, rule_id: int, body: RulePatch
) -> RuleObject:
    """Update an automod rule. `trigger_metadata` and `actions` are replaced as a whole."""
    before = _get_rule(scope, rule_id)
    after = _apply_fields(before, body)
    if body.name is not UNSET:
        after = replace(after, name=body.name)
    problems = list(_rule_problems(scope, before, after, body))
    # A rule whose patterns no longer compile can still be disabled.
    if body.trigger_metadata is not UNSET:
        await compile_matcher(after, problems)
    elif problems:
        raise invalid_form(*problems)
    if after != before:
        after = replace(after, editor_id=scope.caller.user_id)
        action = AuditAction.AUTO_MODERATION_RULE_UPDATE
        await commit_rule(scope, before, after, action, RuleUpdated(after))
    return rule_object(after)


@operation("DELETE", RULE_PATH, needs=P.MANAGE_GUILD, lock="batches", rate=_WRITE_RATE)
async def delete_auto_moderation_rule(scope: GuildScope, rule_id: int) -> None:
    """Delete an automod rule. Members it quarantined for their names are released."""
    rule = _get_rule(scope, rule_id)
    await commit_rule(scope, rule, None, AuditAction.AUTO_MODERATION_RULE_DELETE, RuleDeleted(rule))


def _get_rule(scope: GuildScope, rule_id: int) -> AutomodRule:
    rule = scope.snapshot.automod_rules.get(rule_id)
    if rule is None:
        raise ApiError(UNKNOWN_RULE)
    return rule


def build_rule(scope: GuildScope, body: RuleCreate) -> AutomodRule:
    """Build a rule from a request, without validating it."""
    rule = AutomodRule(
        id=scope.runtime.make_id(),
        guild_id=scope.guild.id,
        creator_id=scope.caller.user_id,
        editor_id=scope.caller.user_id,
        name=body.name,
        trigger_type=body.trigger_type,
    )
    return _apply_fields(rule, body)


def _apply_fields(rule: AutomodRule, body: RuleFields) -> AutomodRule:
    values: dict[str, Any] = {}
    if body.trigger_metadata is not UNSET:
        values |= _trigger_fields(rule.trigger_type, body.trigger_metadata or TriggerMetadata())
    if body.actions:
        values["actions"] = tuple(action.to_rule_action() for action in body.actions)
    if isinstance(body.enabled, bool):
        values["enabled"] = body.enabled
    if body.exempt_roles is not UNSET:
        values["exempt_roles"] = tuple(dict.fromkeys(body.exempt_roles or ()))
    if body.exempt_channels is not UNSET:
        values["exempt_channels"] = tuple(dict.fromkeys(body.exempt_channels or ()))
    return replace(rule, **values)


def _trigger_fields(trigger: int, metadata: TriggerMetadata) -> dict[str, Any]:
    """Return the rule fields that apply to this trigger type."""
    if trigger == Trigger.SPAM:
        return {}
    if trigger == Trigger.MENTION_SPAM:
        limit = metadata.mention_total_limit
        return {
            "mention_limit": MAX_MENTIONS if limit is None else limit,
            "mention_raids": bool(metadata.mention_raid_protection_enabled),
        }
    allowed = {"allow_list": tuple(metadata.allow_list or ())}
    if trigger == Trigger.KEYWORD_PRESET:
        return {**allowed, "presets": tuple(dict.fromkeys(metadata.presets or ()))}
    keywords, patterns = tuple(metadata.keyword_filter or ()), tuple(metadata.regex_patterns or ())
    return {**allowed, "keywords": keywords, "patterns": patterns}


# Validation


def _rule_problems(
    scope: GuildScope, before: AutomodRule | None, rule: AutomodRule, body: RuleCreate | RulePatch
) -> Iterator[FormProblem]:
    """Yield a rule's validation errors, except for patterns. Timeouts require MODERATE_MEMBERS."""
    if before is None or rule != replace(before, enabled=False):
        # Disabling a rule is the only change that cannot cause new timeouts.
        scope.require(P.MODERATE_MEMBERS if rule.find_action(ActionType.TIMEOUT) else 0)
    if body.trigger_type not in (UNSET, rule.trigger_type):
        yield ("trigger_type",), "AUTO_MODERATION_TRIGGER_TYPE_FIXED", "Cannot be changed."
    if body.event_type not in (UNSET, rule.event_type):
        text = f"Must be {rule.event_type} for this trigger."
        yield ("event_type",), "AUTO_MODERATION_INVALID_EVENT_TYPE", text
    if rule.trigger_type != Trigger.KEYWORD_PRESET and len(rule.allow_list) > MAX_ALLOW_LIST_SIZE:
        text = f"Must be {MAX_ALLOW_LIST_SIZE} or fewer in length."
        yield ("trigger_metadata", "allow_list"), "BASE_TYPE_MAX_LENGTH", text
    if body.actions:
        yield from _action_problems(scope, before, rule)
    # Roles and channels that were deleted may stay in a rule, because they can be restored.
    roles, channels = (before.exempt_roles, before.exempt_channels) if before else ((), ())
    for index, role_id in enumerate(body.exempt_roles or ()):
        if role_id not in scope.snapshot.roles and role_id not in roles:
            yield ("exempt_roles", index), "ROLE_UNKNOWN", f"Unknown role {role_id}."
    for index, channel_id in enumerate(body.exempt_channels or ()):
        if scope.snapshot.channel(channel_id) is None and channel_id not in channels:
            yield ("exempt_channels", index), "CHANNEL_UNKNOWN", f"Unknown channel {channel_id}."


def _action_problems(
    scope: GuildScope, before: AutomodRule | None, rule: AutomodRule
) -> Iterator[FormProblem]:
    seen: set[tuple[int, int | None]] = set()
    for index, action in enumerate(rule.actions):
        if action.type not in ACTIONS_BY_TRIGGER[rule.trigger_type]:
            types = ", ".join(
                str(action_type.value) for action_type in ACTIONS_BY_TRIGGER[rule.trigger_type]
            )
            text = f"Value must be one of ({types}) for this trigger."
            yield ("actions", index, "type"), "BASE_TYPE_CHOICES", text
        elif (action.type, action.channel_id) in seen:
            text = "The set already contains this value"
            yield ("actions", index), "SET_TYPE_ALREADY_CONTAINS_VALUE", text
        elif action.channel_id is not None and not (before and action in before.actions):
            channel = scope.snapshot.channels.get(action.channel_id)
            if not (
                channel
                and channel.type in _ALERT_CHANNEL_TYPES
                and scope.has_message_access(channel)
            ):
                path = ("actions", index, "metadata", "channel_id")
                yield path, "CHANNEL_UNKNOWN", "Must be a text channel that you can see."
        seen.add((action.type, action.channel_id))


async def compile_matcher(
    rule: AutomodRule, problems: Sequence[FormProblem] = ()
) -> KeywordMatcher:
    """Compile a rule's matcher. Raises with `problems` plus any pattern errors."""

    def build() -> KeywordMatcher:
        all_problems = list(problems)
        path = ("trigger_metadata", "regex_patterns")
        for index, pattern in enumerate(rule.patterns):
            try:
                compile_pattern(pattern)
            except PatternError as error:
                all_problems.append(((*path, index), "AUTO_MODERATION_INVALID_REGEX", str(error)))
        if all_problems:
            raise invalid_form(*all_problems)
        return _build_within_budget(rule)

    key = replace(rule, id=0), *problems  # Each attempt gives a new rule another ID.
    return await outside_lock(key, partial(automod_threads.run, build))


def _build_within_budget(rule: AutomodRule) -> KeywordMatcher:
    """Build the matcher of a rule with valid patterns, unless a message could keep it too busy."""
    try:
        matcher = KeywordMatcher(rule)
    except load_re2().error:
        matcher = None
    if matcher is None or matcher.has_costly_patterns:
        text = "These patterns are too large together. Use lower counts, or a second rule."
        path = ("trigger_metadata", "regex_patterns")
        raise invalid_form((path, "AUTO_MODERATION_INVALID_REGEX", text))
    for field in ("keyword_filter", "allow_list"):
        keyword = matcher.find_costly_keyword(allowed=field == "allow_list")
        if keyword is not None:
            text = f"Too many entries overlap in {keyword}. Keep the shortest, and end it with *."
            raise invalid_form((("trigger_metadata", field), "AUTO_MODERATION_TOO_SLOW", text))
    return matcher


# Commits


async def commit_rule(
    scope: GuildScope,
    before: AutomodRule | None,
    after: AutomodRule | None,
    action: AuditAction,
    event: Event,
) -> None:
    """Commit a rule change, and then quarantine or release the members whom it affects."""
    rule = after or before
    assert rule is not None
    affects_holds = _effect_on_profiles(before) != _effect_on_profiles(after)
    member_ids = [*scope.snapshot.members] if affects_holds else []
    old, new = _audit_fields(before), _audit_fields(after)
    changes = [FieldChange(key, old.get(key), new.get(key)) for key in old | new]
    async with refreshing_members(scope, member_ids) as entries:
        await scope.commit(
            save=[] if after is None else [after],
            delete=[rule] if after is None else [],
            audit=[AuditDraft(action, rule.id, changes)],
            events=[event],
            store_only=entries,
        )
        scope.aggregate.automod.evict(rule.id)


def _effect_on_profiles(rule: AutomodRule | None) -> AutomodRule | None:
    """Return the part of a rule that decides who is quarantined."""
    if rule is None or not rule.enabled or rule.trigger_type != Trigger.MEMBER_PROFILE:
        return None
    return replace(rule, name="", editor_id=0)


def _audit_fields(rule: AutomodRule | None) -> dict[str, Any]:
    if rule is None:
        return {}
    fields: dict[str, Any] = msgspec.to_builtins(rule_object(rule))
    return {key: fields[key] for key in fields if key not in ("id", "guild_id", "creator_id")}
