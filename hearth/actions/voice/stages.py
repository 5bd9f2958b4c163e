"""Live stages (Discord reference, "Stage instance resource")."""

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.automod import screen_texts
from hearth.actions.messages.system_messages import write_system_message
from hearth.actions.voice.event_changes import commit_event, event_changes, require_host
from hearth.core.errors import (
    STAGE_OPEN,
    UNKNOWN_SCHEDULED_EVENT,
    UNKNOWN_STAGE_INSTANCE,
    WRONG_CHANNEL_TYPE,
    Refused,
)
from hearth.core.event_course import finished, started
from hearth.core.events.voice import (
    StageInstanceCreate,
    StageInstanceDelete,
    StageInstanceUpdate,
)
from hearth.core.models.audit import AuditAction
from hearth.core.models.channels import ChannelType
from hearth.core.models.messages import MessageType
from hearth.core.models.scheduled_events import ACTIVE, ScheduledEvent
from hearth.core.models.voice import (
    StageCreate,
    StageInstance,
    StageInstanceObject,
    StagePatch,
    stage_object,
)
from hearth.core.operations import OPERATIONS, operation
from hearth.core.patch import Change, changes
from hearth.core.permissions import P
from hearth.core.voice import MODERATES_STAGE
from hearth.world.gate import call
from hearth.world.scopes import Audit, InChannel, SignedIn

_SHOWN = ("topic", "privacy_level")


@operation("POST", "/stage-instances")
async def create_stage_instance(here: SignedIn, body: StageCreate) -> StageInstanceObject:
    """Open a stage. Needs the permissions of a stage moderator."""
    at: dict[str, int | str] = {"channel_id": body.channel_id}
    operation = OPERATIONS["open_stage"]
    return (await call(here.world, operation, here.who, at, body, None, here.reason)).value


@operation(name="open_stage", needs=MODERATES_STAGE, commits=True)
async def open_stage(here: InChannel, body: StageCreate) -> StageInstanceObject:
    """Open the stage of a channel, and announce it in its chat.

    With `send_start_notification` the message mentions everyone, if the caller may.
    `guild_scheduled_event_id` starts this event of the channel.
    """
    if here.channel.type != ChannelType.GUILD_STAGE_VOICE:
        raise Refused(WRONG_CHANNEL_TYPE)
    if here.channel.id in here.snapshot.stages:
        raise Refused(STAGE_OPEN)
    event = _event(here, body.guild_scheduled_event_id)
    await screen_texts(here, here.channel, body.topic, old=[event and event.name])
    stage = StageInstance(
        id=here.world.make_id(),
        guild_id=here.guild.id,
        channel_id=here.channel.id,
        topic=body.topic,
        privacy_level=body.privacy_level or 2,
        event_id=body.guild_scheduled_event_id,
    )
    if event is not None:
        await _change_event(here, event, replace(started(event), stage_id=stage.id))
    await here.write_audit(_audit(AuditAction.STAGE_INSTANCE_CREATE, None, stage))
    here.tell([StageInstanceCreate(stage)], save=[stage])
    everyone = bool(body.send_start_notification) and here.may(P.MENTION_EVERYONE)
    kind = MessageType.STAGE_START
    await write_system_message(here, kind, content=stage.topic, everyone=everyone)
    return stage_object(stage)


@operation("GET", "/stage-instances/{channel_id}")
async def get_stage_instance(here: InChannel) -> StageInstanceObject:
    """Return the live stage of a channel."""
    return stage_object(_stage(here))


@operation("PATCH", "/stage-instances/{channel_id}", needs=MODERATES_STAGE, commits=True)
async def update_stage_instance(here: InChannel, body: StagePatch) -> StageInstanceObject:
    """Change the topic of a stage, and announce it in its chat."""
    before = after = _stage(here)
    if body.topic is not UNSET:
        await screen_texts(here, here.channel, body.topic, old=[before.topic])
        after = replace(after, topic=body.topic)
    if body.privacy_level is not UNSET:
        after = replace(after, privacy_level=body.privacy_level)
    if after != before:
        await here.write_audit(_audit(AuditAction.STAGE_INSTANCE_UPDATE, before, after))
        here.tell([StageInstanceUpdate(after)], save=[after])
        if after.topic != before.topic:
            await write_system_message(here, MessageType.STAGE_TOPIC, content=after.topic)
    return stage_object(after)


@operation("DELETE", "/stage-instances/{channel_id}", needs=MODERATES_STAGE, commits=True)
async def delete_stage_instance(here: InChannel) -> None:
    """Close a stage, and announce it in its chat.

    A stage also closes when the last person leaves its channel. Its scheduled event ends with it.
    """
    stage = _stage(here)
    for event in here.snapshot.scheduled_events.values():
        if event.stage_id == stage.id and event.status == ACTIVE:
            await _change_event(here, event, finished(event, here.world.wall_ms()))
    await here.write_audit(_audit(AuditAction.STAGE_INSTANCE_DELETE, stage, None))
    here.tell([StageInstanceDelete(stage)], delete=[stage])
    await write_system_message(here, MessageType.STAGE_END, content=stage.topic)


def _event(here: InChannel, event_id: int | None) -> ScheduledEvent | None:
    """Return the event that a new stage is for, if the caller may start it."""
    if event_id is None:
        return None
    event = here.snapshot.scheduled_events.get(event_id)
    if event is None or event.channel_id != here.channel.id:
        raise Refused(UNKNOWN_SCHEDULED_EVENT)
    require_host(here, event)
    return event


async def _change_event(here: InChannel, before: ScheduledEvent, after: ScheduledEvent) -> None:
    entry = Audit(AuditAction.GUILD_SCHEDULED_EVENT_UPDATE, after.id, event_changes(before, after))
    await commit_event(here, before, after, audit=[entry] if after.status != before.status else [])


def _stage(here: InChannel) -> StageInstance:
    stage = here.snapshot.stages.get(here.channel.id)
    if stage is None:
        raise Refused(UNKNOWN_STAGE_INSTANCE)
    return stage


def _audit(action: AuditAction, before: StageInstance | None, after: StageInstance | None) -> Audit:
    stage = after or before
    assert stage is not None
    shown: list[Change] = changes(before, after, _SHOWN)
    return Audit(action, stage.id, shown, {"channel_id": str(stage.channel_id)})
