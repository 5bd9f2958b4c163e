"""Automod rules (Discord reference, "Auto moderation")."""

from collections.abc import Iterable, Iterator, Sequence
from enum import IntEnum
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.guilds.display_names import name_limits
from hearth.core.serialization import Form, Snowflake
from hearth.core.users.models import UserObject
from hearth.core.validation import FormProblem


class Trigger(IntEnum):
    """The kinds of content that a rule looks for."""

    KEYWORD = 1
    SPAM = 3
    KEYWORD_PRESET = 4
    MENTION_SPAM = 5
    MEMBER_PROFILE = 6


class ActionType(IntEnum):
    """The consequences of a match."""

    BLOCK_MESSAGE = 1
    SEND_ALERT = 2
    TIMEOUT = 3
    BLOCK_INTERACTION = 4


MESSAGE_SEND, MEMBER_UPDATE = 1, 2
"""The event types: new and edited messages, and changes of a member's profile."""

MAX_KEYWORD_RULES = 6
"""Maximum number of keyword rules per guild. Other triggers allow one rule each."""

MAX_ALLOW_LIST_SIZE = 100
"""Maximum allow list size. Preset rules can have 1,000 entries."""

MAX_MENTIONS = 50
"""The maximum and default mention limit."""

QUARANTINED = 1 << 7
"""The member flag AUTOMOD_QUARANTINED_USERNAME."""

ACTIONS_BY_TRIGGER: dict[int, tuple[ActionType, ...]] = {
    Trigger.KEYWORD: (ActionType.BLOCK_MESSAGE, ActionType.SEND_ALERT, ActionType.TIMEOUT),
    Trigger.SPAM: (ActionType.BLOCK_MESSAGE, ActionType.SEND_ALERT, ActionType.TIMEOUT),
    Trigger.KEYWORD_PRESET: (ActionType.BLOCK_MESSAGE, ActionType.SEND_ALERT, ActionType.TIMEOUT),
    Trigger.MENTION_SPAM: (ActionType.BLOCK_MESSAGE, ActionType.SEND_ALERT, ActionType.TIMEOUT),
    Trigger.MEMBER_PROFILE: (ActionType.SEND_ALERT, ActionType.BLOCK_INTERACTION),
}
"""The actions that each trigger can have."""


class RuleAction(Struct, frozen=True, gc=False, kw_only=True, omit_defaults=True):
    """One action of a rule, with the setting of its type."""

    type: int
    custom_message: str | None = None
    channel_id: int | None = None
    duration_s: int = 0


class AutomodRule(Struct, frozen=True, gc=False, kw_only=True):
    """An automod rule. Alerts quote only channels that its last editor, `editor_id`, can read.

    The channels and roles that it references may have been deleted.
    """

    id: int
    guild_id: int
    creator_id: int
    editor_id: int
    name: str
    trigger_type: int
    enabled: bool = False
    keywords: tuple[str, ...] = ()
    patterns: tuple[str, ...] = ()
    allow_list: tuple[str, ...] = ()
    presets: tuple[int, ...] = ()
    mention_limit: int = MAX_MENTIONS
    mention_raids: bool = False
    actions: tuple[RuleAction, ...] = ()
    exempt_roles: tuple[int, ...] = ()
    exempt_channels: tuple[int, ...] = ()

    @property
    def event_type(self) -> int:
        """The event at which the rule is checked."""
        return MEMBER_UPDATE if self.trigger_type == Trigger.MEMBER_PROFILE else MESSAGE_SEND

    def find_action(self, kind: ActionType) -> RuleAction | None:
        """Return the first action of a type."""
        return next((action for action in self.actions if action.type == kind), None)


# Responses


class ActionMetadataObject(Struct, gc=False, kw_only=True):
    """The setting of an action."""

    custom_message: str | UnsetType = UNSET
    channel_id: str | UnsetType = UNSET
    duration_seconds: int | UnsetType = UNSET


class AutomodActionObject(Struct, gc=False, kw_only=True):
    """An action in responses and events."""

    type: int
    metadata: ActionMetadataObject


class TriggerMetadataObject(Struct, gc=False, kw_only=True):
    """The settings of a trigger. Each trigger has its own fields."""

    keyword_filter: tuple[str, ...] | UnsetType = UNSET
    regex_patterns: tuple[str, ...] | UnsetType = UNSET
    allow_list: tuple[str, ...] | UnsetType = UNSET
    presets: tuple[int, ...] | UnsetType = UNSET
    mention_total_limit: int | UnsetType = UNSET
    mention_raid_protection_enabled: bool | UnsetType = UNSET


class RuleObject(Struct, gc=False, kw_only=True):
    """A rule in responses and events."""

    id: str
    guild_id: str
    creator_id: str
    name: str
    event_type: int
    trigger_type: int
    trigger_metadata: TriggerMetadataObject
    actions: list[AutomodActionObject]
    enabled: bool
    exempt_roles: list[str]
    exempt_channels: list[str]


def action_object(action: RuleAction) -> AutomodActionObject:
    """Serialize an action."""
    metadata = ActionMetadataObject(
        custom_message=action.custom_message or UNSET,
        channel_id=UNSET if action.channel_id is None else str(action.channel_id),
        duration_seconds=action.duration_s if action.type == ActionType.TIMEOUT else UNSET,
    )
    return AutomodActionObject(type=action.type, metadata=metadata)


def _trigger_object(rule: AutomodRule) -> TriggerMetadataObject:
    if rule.trigger_type == Trigger.SPAM:
        return TriggerMetadataObject()
    if rule.trigger_type == Trigger.KEYWORD_PRESET:
        return TriggerMetadataObject(presets=rule.presets, allow_list=rule.allow_list)
    if rule.trigger_type == Trigger.MENTION_SPAM:
        return TriggerMetadataObject(
            mention_total_limit=rule.mention_limit,
            mention_raid_protection_enabled=rule.mention_raids,
        )
    return TriggerMetadataObject(
        keyword_filter=rule.keywords, regex_patterns=rule.patterns, allow_list=rule.allow_list
    )


def rule_object(rule: AutomodRule) -> RuleObject:
    """Serialize a rule."""
    return RuleObject(
        id=str(rule.id),
        guild_id=str(rule.guild_id),
        creator_id=str(rule.creator_id),
        name=rule.name,
        event_type=rule.event_type,
        trigger_type=rule.trigger_type,
        trigger_metadata=_trigger_object(rule),
        actions=[action_object(action) for action in rule.actions],
        enabled=rule.enabled,
        exempt_roles=[str(role) for role in rule.exempt_roles],
        exempt_channels=[str(channel) for channel in rule.exempt_channels],
    )


class ViolationObject(Struct, gc=False, kw_only=True):
    """A message or a member's name that a rule would have caught. Names have no message."""

    user: UserObject
    channel_id: str | None
    message_id: str | None
    content: str
    matched_keyword: str | None
    matched_content: str | None
    folded: bool
    """Whether the text matches only after homoglyphs are replaced."""
    signs: tuple[str, ...]


class AutomodDryRunObject(Struct, gc=False, kw_only=True):
    """The result of a dry run: how many messages or members were checked, and how many caught."""

    checked: int
    caught: int
    catches: list[ViolationObject]
    """The most recent matches."""


# Requests

Keywords = Annotated[list[Annotated[str, Meta(min_length=1, max_length=60)]], Meta(max_length=1000)]
Patterns = Annotated[list[Annotated[str, Meta(min_length=1, max_length=260)]], Meta(max_length=10)]
RuleName = Annotated[str, name_limits(0, 100)]


class TriggerMetadata(Struct, kw_only=True):
    """The settings of a trigger in a request. Those of other triggers are ignored."""

    keyword_filter: Keywords | None = None
    regex_patterns: Patterns | None = None
    allow_list: Keywords | None = None
    presets: Annotated[list[Literal[1, 2, 3]], Meta(max_length=10)] | None = None
    mention_total_limit: Annotated[int, Meta(ge=0, le=MAX_MENTIONS)] | None = None
    mention_raid_protection_enabled: bool | None = None


class ActionMetadata(Struct, kw_only=True):
    """The setting of an action in a request. Those of other types are ignored."""

    custom_message: Annotated[str, Meta(max_length=300)] | None = None
    channel_id: Snowflake | None = None
    duration_seconds: Annotated[int, Meta(ge=0, le=28 * 24 * 3600)] | None = None


class ActionRequest(Struct, kw_only=True):
    """An action in a request."""

    type: Literal[1, 2, 3, 4]
    metadata: ActionMetadata | None = None

    def to_rule_action(self) -> RuleAction:
        """Convert the request to a stored action."""
        metadata = self.metadata or ActionMetadata()
        if self.type == ActionType.BLOCK_MESSAGE:
            text = (metadata.custom_message or "").strip()
            return RuleAction(type=self.type, custom_message=text or None)
        if self.type == ActionType.SEND_ALERT:
            return RuleAction(type=self.type, channel_id=metadata.channel_id)
        if self.type == ActionType.TIMEOUT:
            return RuleAction(type=self.type, duration_s=metadata.duration_seconds or 0)
        return RuleAction(type=self.type)


Actions = Annotated[list[ActionRequest], Meta(min_length=1, max_length=5)]


class RuleFields(Form, kw_only=True):
    """Fields that the bodies of create_ and update_auto_moderation_rule share."""

    trigger_metadata: TriggerMetadata | UnsetType | None = UNSET
    actions: Actions | UnsetType | None = UNSET
    enabled: bool | UnsetType | None = UNSET
    exempt_roles: Annotated[list[Snowflake], Meta(max_length=20)] | UnsetType | None = UNSET
    exempt_channels: Annotated[list[Snowflake], Meta(max_length=50)] | UnsetType | None = UNSET

    def problems(self) -> Iterable[FormProblem]:
        """Yield errors for alerts without a channel and for empty keywords."""
        for index, action in enumerate(self.actions or ()):
            if action.type == ActionType.SEND_ALERT and action.to_rule_action().channel_id is None:
                path = ("actions", index, "metadata", "channel_id")
                yield path, "BASE_TYPE_REQUIRED", "This field is required"
        if self.trigger_metadata:
            yield from _empty_keyword_problems(
                "keyword_filter", self.trigger_metadata.keyword_filter or ()
            )
            yield from _empty_keyword_problems("allow_list", self.trigger_metadata.allow_list or ())


def _empty_keyword_problems(name: str, keywords: Sequence[str]) -> Iterator[FormProblem]:
    for index, keyword in enumerate(keywords):
        if not keyword.replace("*", "").strip():
            text = "Must contain more than wildcards and spaces."
            yield ("trigger_metadata", name, index), "AUTO_MODERATION_INVALID_KEYWORD", text


class RuleCreate(RuleFields, kw_only=True):
    """Body of create_auto_moderation_rule and of its dry run."""

    name: RuleName
    event_type: Literal[1, 2]
    trigger_type: Literal[1, 3, 4, 5, 6]


class RulePatch(RuleFields, kw_only=True):
    """Body of update_auto_moderation_rule. Fields that are omitted do not change."""

    name: RuleName | UnsetType = UNSET
    event_type: Literal[1, 2] | UnsetType = UNSET
    trigger_type: Literal[1, 3, 4, 5, 6] | UnsetType = UNSET
