"""Restores deleted emojis, stickers, sounds, AutoMod rules and events."""

from collections.abc import Iterable
from typing import NamedTuple, TypeVar

from msgspec.structs import replace

from hearth.actions.community.scheduled_events.manage import MAX_OPEN_EVENTS
from hearth.actions.moderation.undo.draft import RestoredObject
from hearth.actions.moderation.undo.step import UndoStep
from hearth.actions.voice.scheduled_events import require_host
from hearth.core.community.scheduled_events.events import ScheduledEventCreate
from hearth.core.community.scheduled_events.models import ACTIVE, SCHEDULED, ScheduledEvent
from hearth.core.errors import ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildEmojisUpdate, GuildStickersUpdate
from hearth.core.messages.expressions.emojis import Emoji
from hearth.core.messages.expressions.stickers import Sticker
from hearth.core.moderation.automod.models import (
    MAX_KEYWORD_RULES,
    ActionType,
    AutomodRule,
    Trigger,
)
from hearth.core.moderation.events import RuleCreated
from hearth.core.moderation.undo.models import ObjectDeleted, RestorableObject
from hearth.core.permissions import P
from hearth.core.voice.events import SoundCreated
from hearth.core.voice.soundboard import Sound

T = TypeVar("T", bound=RestorableObject)


class _Plan(NamedTuple):
    """How one object comes back, and whether it may."""

    kind: str
    restored: RestorableObject
    event: Event | None
    audit: AuditAction
    allowed: bool
    fits: bool


def restore_object(step: UndoStep, effect: ObjectDeleted) -> None:
    """Restore an object with its file. Nobody else sees what its creator has deleted."""
    deleted, draft = effect.object, step.draft
    is_own_deletion = _creator_id(deleted) == step.action.user_id
    if is_own_deletion and step.action.user_id != step.scope.caller.user_id:
        step.is_hidden = True
        return
    if isinstance(deleted, ScheduledEvent) and (channel_id := deleted.channel_id):
        if not step.has_permission(0, channel_id):
            step.is_hidden = True
            return
        if draft.channels.get(channel_id) is None:
            step.report("event_deleted", "gone", deleted.id, name=deleted.name)
            return
    plan = _plan(step, deleted)
    status = step.get_status(allowed=plan.allowed, fits=plan.fits)
    if step.report(f"{plan.kind}_deleted", status, deleted.id, name=deleted.name):
        rows = [*step.images.values(), *effect.attendances]
        draft.objects.put(deleted.id, RestoredObject(plan.restored, rows, plan.event, plan.audit))


def _creator_id(deleted: RestorableObject) -> int | None:
    """Return who wrote or uploaded an object. A rule is a setting, and has no author."""
    if isinstance(deleted, AutomodRule):
        return None
    return deleted.creator_id if isinstance(deleted, ScheduledEvent) else deleted.user_id


def _plan(step: UndoStep, deleted: RestorableObject) -> _Plan:
    snapshot, limits = step.scope.snapshot, step.scope.runtime.settings.limits
    match deleted:
        case Emoji():
            emojis = _with_restored(step, Emoji, snapshot.emojis.values())
            return _Plan(
                kind="emoji",
                restored=replace(deleted, available=True),
                event=GuildEmojisUpdate(deleted.guild_id),
                audit=AuditAction.EMOJI_CREATE,
                allowed=_may_edit_expression(step, deleted),
                fits=sum(each.animated == deleted.animated for each in emojis) < limits.emojis,
            )
        case Sticker():
            stickers = _with_restored(step, Sticker, snapshot.stickers.values())
            return _Plan(
                kind="sticker",
                restored=replace(deleted, available=True),
                event=GuildStickersUpdate(deleted.guild_id),
                audit=AuditAction.STICKER_CREATE,
                allowed=_may_edit_expression(step, deleted),
                fits=len(stickers) < limits.stickers,
            )
        case Sound():
            return _Plan(
                kind="sound",
                restored=deleted,
                event=SoundCreated(deleted),
                audit=AuditAction.SOUNDBOARD_SOUND_CREATE,
                allowed=_may_edit_expression(step, deleted),
                fits=len(_with_restored(step, Sound, snapshot.sounds.values())) < limits.sounds,
            )
        case AutomodRule():
            return _plan_rule(step, deleted)
        case ScheduledEvent():
            return _plan_event(step, deleted)


def _plan_rule(step: UndoStep, rule: AutomodRule) -> _Plan:
    rules = _with_restored(step, AutomodRule, step.scope.snapshot.automod_rules.values())
    limit = MAX_KEYWORD_RULES if rule.trigger_type == Trigger.KEYWORD else 1
    needs = P.MANAGE_GUILD | (P.MODERATE_MEMBERS if rule.find_action(ActionType.TIMEOUT) else 0)
    return _Plan(
        kind="rule",
        restored=rule,
        event=RuleCreated(rule),
        audit=AuditAction.AUTO_MODERATION_RULE_CREATE,
        allowed=step.has_permission(needs),
        fits=sum(other.trigger_type == rule.trigger_type for other in rules) < limit,
    )


def _plan_event(step: UndoStep, event: ScheduledEvent) -> _Plan:
    if event.status == ACTIVE:  # Its stage or call went on without it.
        event = replace(event, status=SCHEDULED, stage_id=None, empty_since_ms=None, due_ms=0)
    events = _with_restored(step, ScheduledEvent, step.scope.snapshot.scheduled_events.values())
    try:
        require_host(step.scope, event)
    except ApiError:
        allowed = False
    else:
        allowed = True
    return _Plan(
        kind="event",
        restored=event,
        event=ScheduledEventCreate(event) if event.is_open else None,
        audit=AuditAction.GUILD_SCHEDULED_EVENT_CREATE,
        allowed=allowed,
        fits=len(events) < MAX_OPEN_EVENTS,
    )


def _may_edit_expression(step: UndoStep, expression: Emoji | Sticker | Sound) -> bool:
    is_creator = expression.user_id == step.scope.caller.user_id
    if is_creator and step.has_permission(P.CREATE_GUILD_EXPRESSIONS):
        return True
    return step.has_permission(P.MANAGE_GUILD_EXPRESSIONS)


def _with_restored(step: UndoStep, kind: type[T], stored: Iterable[T]) -> list[T]:
    """Return the guild's objects of one kind, with those that earlier steps restore."""
    restored = (each.entity for each in step.draft.objects.all())
    return [*stored, *(entity for entity in restored if isinstance(entity, kind))]
