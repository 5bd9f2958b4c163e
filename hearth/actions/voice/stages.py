"""Live stages (Discord reference, "Stage instance resource")."""

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.automod import screen_texts
from hearth.actions.messages.system_messages import write_system_message
from hearth.actions.voice.scheduled_events import commit_event, event_changes, require_host
from hearth.core.community.scheduled_events.lifecycle import finish_occurrence, start_occurrence
from hearth.core.community.scheduled_events.models import ACTIVE, ScheduledEvent
from hearth.core.errors import (
    STAGE_OPEN,
    UNKNOWN_SCHEDULED_EVENT,
    UNKNOWN_STAGE_INSTANCE,
    WRONG_CHANNEL_TYPE,
    ApiError,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import ChannelType
from hearth.core.idempotency import Action
from hearth.core.messages.models import MessageType
from hearth.core.operations import operation
from hearth.core.patch import FieldChange, diff_fields
from hearth.core.permissions import P
from hearth.core.voice.events import StageInstanceCreate, StageInstanceDelete, StageInstanceUpdate
from hearth.core.voice.models import (
    StageCreate,
    StageInstance,
    StageInstanceObject,
    StagePatch,
    stage_object,
)
from hearth.core.voice.permissions import STAGE_MODERATOR
from hearth.runtime.dispatch import dispatch
from hearth.runtime.scopes import AuditDraft, ChannelScope, UserScope
from hearth.runtime.voice import VoiceStateChange, apply_voice_changes

_AUDITED_FIELDS = ("topic", "privacy_level")


@operation("POST", "/stage-instances", retry=Action())
async def create_stage_instance(scope: UserScope, body: StageCreate) -> StageInstanceObject:
    """Open a stage. Needs the permissions of a stage moderator."""
    params: dict[str, int | str] = {"channel_id": body.channel_id}
    return await dispatch(scope.runtime, open_stage, scope.caller, params, body, None, scope.reason)


@operation(needs=STAGE_MODERATOR, lock="call")
async def open_stage(scope: ChannelScope, body: StageCreate) -> StageInstanceObject:
    """Open the stage of a channel, and announce it in its chat.

    With `send_start_notification` the message mentions everyone, if the caller may.
    `guild_scheduled_event_id` starts this event of the channel.
    """
    if scope.channel.type != ChannelType.GUILD_STAGE_VOICE:
        raise ApiError(WRONG_CHANNEL_TYPE)
    if scope.channel.id in scope.snapshot.stages:
        raise ApiError(STAGE_OPEN)
    event = _get_event(scope, body.guild_scheduled_event_id)
    await screen_texts(scope, scope.channel, body.topic, old=[event and event.name])
    stage = StageInstance(
        id=scope.runtime.make_id(),
        guild_id=scope.guild.id,
        channel_id=scope.channel.id,
        topic=body.topic,
        privacy_level=body.privacy_level or 2,
        event_id=body.guild_scheduled_event_id,
    )
    if event is not None:
        await _change_event(scope, event, replace(start_occurrence(event), stage_id=stage.id))
    await scope.write_audit(_audit(AuditAction.STAGE_INSTANCE_CREATE, None, stage))
    scope.publish([StageInstanceCreate(stage)], save=[stage])
    everyone = bool(body.send_start_notification) and scope.has_permission(P.MENTION_EVERYONE)
    kind = MessageType.STAGE_START
    await write_system_message(scope, kind, content=stage.topic, mention_everyone=everyone)
    return stage_object(stage)


@operation("GET", "/stage-instances/{channel_id}")
async def get_stage_instance(scope: ChannelScope) -> StageInstanceObject:
    """Return the live stage of a channel."""
    return stage_object(_get_stage(scope))


@operation("PATCH", "/stage-instances/{channel_id}", needs=STAGE_MODERATOR, lock="call")
async def update_stage_instance(scope: ChannelScope, body: StagePatch) -> StageInstanceObject:
    """Change the topic of a stage, and announce it in its chat."""
    before = after = _get_stage(scope)
    if body.topic is not UNSET:
        await screen_texts(scope, scope.channel, body.topic, old=[before.topic])
        after = replace(after, topic=body.topic)
    if body.privacy_level is not UNSET:
        after = replace(after, privacy_level=body.privacy_level)
    if after != before:
        await scope.write_audit(_audit(AuditAction.STAGE_INSTANCE_UPDATE, before, after))
        scope.publish([StageInstanceUpdate(after)], save=[after])
        if after.topic != before.topic:
            await write_system_message(scope, MessageType.STAGE_TOPIC, content=after.topic)
    return stage_object(after)


@operation("DELETE", "/stage-instances/{channel_id}", needs=STAGE_MODERATOR, lock="call")
async def delete_stage_instance(scope: ChannelScope) -> None:
    """Close a stage, and announce it in its chat.

    Its speakers join the audience, and its scheduled event ends. A stage also closes when the last
    user leaves its channel, or two minutes after their connection was lost.
    """
    stage = _get_stage(scope)
    for event in scope.snapshot.scheduled_events.values():
        if event.stage_id == stage.id and event.status == ACTIVE:
            await _change_event(scope, event, finish_occurrence(event, scope.runtime.wall_ms()))
    await scope.write_audit(_audit(AuditAction.STAGE_INSTANCE_DELETE, stage, None))
    scope.publish([StageInstanceDelete(stage)], delete=[stage])
    _move_everyone_to_audience(scope)
    await write_system_message(scope, MessageType.STAGE_END, content=stage.topic)


def _move_everyone_to_audience(scope: ChannelScope) -> None:
    """Silence the speakers, and drop all invitations and requests to speak."""
    changes: list[VoiceStateChange] = []
    for state in scope.snapshot.voice_states.values():
        listener = replace(state, suppress=True, request_to_speak_ms=None)
        if state.channel_id == scope.channel.id and listener != state:
            changes.append((state, listener))
    if changes:
        apply_voice_changes(scope.runtime, scope.aggregate, changes)


def _get_event(scope: ChannelScope, event_id: int | None) -> ScheduledEvent | None:
    """Return the event that a new stage is for, if the caller may start it."""
    if event_id is None:
        return None
    event = scope.snapshot.scheduled_events.get(event_id)
    if event is None or event.channel_id != scope.channel.id:
        raise ApiError(UNKNOWN_SCHEDULED_EVENT)
    require_host(scope, event)
    return event


async def _change_event(scope: ChannelScope, before: ScheduledEvent, after: ScheduledEvent) -> None:
    entry = AuditDraft(
        AuditAction.GUILD_SCHEDULED_EVENT_UPDATE, after.id, event_changes(before, after)
    )
    await commit_event(scope, before, after, audit=[entry] if after.status != before.status else [])


def _get_stage(scope: ChannelScope) -> StageInstance:
    stage = scope.snapshot.stages.get(scope.channel.id)
    if stage is None:
        raise ApiError(UNKNOWN_STAGE_INSTANCE)
    return stage


def _audit(
    action: AuditAction, before: StageInstance | None, after: StageInstance | None
) -> AuditDraft:
    stage = after or before
    assert stage is not None
    diff: list[FieldChange] = diff_fields(before, after, _AUDITED_FIELDS)
    return AuditDraft(action, stage.id, diff, {"channel_id": str(stage.channel_id)})
