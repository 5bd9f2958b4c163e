"""Saved messages and their reminders (discord-userdoccers, "Messages").

Only IDs are stored. Every read reloads the message and rechecks access.
"""

import logging

from msgspec import UNSET, Struct
from msgspec.structs import replace

from hearth.actions.messages.render import fetch_messages, render_messages
from hearth.actions.notifications.preferences import load_preferences
from hearth.actions.notifications.summaries import summarize_message
from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.errors import UNKNOWN_MESSAGE, ApiError, invalid_form
from hearth.core.i18n.texts import Translations
from hearth.core.messages.saved.events import (
    MessageReminderDue,
    SavedMessageCreate,
    SavedMessageDelete,
)
from hearth.core.messages.saved.models import (
    MAX_SAVED_MESSAGES,
    MAX_SUMMARY_LENGTH,
    SavedMessage,
    SavedMessageObject,
    SavedMessageSummary,
    SavePut,
    saved_message_object,
)
from hearth.core.notifications.push.ports import Notification
from hearth.core.operations import SYSTEM, Principal, operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.serialization import encode
from hearth.core.text.unicode import truncate
from hearth.runtime.dispatch import dispatch
from hearth.runtime.languages import texts_for
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, MessageScope, SystemUserScope

logger = logging.getLogger(__name__)

POLL_INTERVAL_S = 5.0

BATCH_SIZE = 100
"""Maximum number of due reminders per poll."""


class DeliveredReminders(Struct):
    """Saved messages whose reminders have reached the devices."""

    message_ids: list[int]


class SavedMessageIds(Struct):
    """Saved messages of one channel."""

    message_ids: list[int]


@operation("GET", "/users/@me/saved-messages", rate=Rate(10, per=10), extension=True)
async def list_saved_messages(scope: HumanScope) -> list[SavedMessageObject]:
    """List the caller's saved messages, most recently saved first."""
    saved = await scope.runtime.metadata.saved_messages(scope.caller.user_id)
    return await _serialize_saved(scope.runtime, scope.caller, saved)


@operation(
    "PUT",
    "/users/@me/saved-messages/{channel_id}/{message_id}",
    rate=Rate(30, per=10),
    lock="call",
    extension=True,
)
async def save_message(
    scope: HumanScope, channel_id: int, message_id: int, body: SavePut
) -> SavedMessageObject:
    """Save a message for later, or set or remove the reminder of a saved message."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    before = {
        saved_message.message_id: saved_message
        for saved_message in await runtime.metadata.saved_messages(caller_id)
    }
    old = before.get(message_id)
    if old is None and len(before) >= MAX_SAVED_MESSAGES:
        message = f"Must be {MAX_SAVED_MESSAGES} or fewer saved messages."
        raise invalid_form((("message_id",), "BASE_TYPE_MAX_LENGTH", message))
    saved = old or SavedMessage(
        user_id=caller_id,
        message_id=message_id,
        channel_id=channel_id,
        saved_at_ms=runtime.wall_ms(),
    )
    saved = replace(saved, channel_id=channel_id)  # The message may have moved.
    if body.due_at is not UNSET:
        saved = replace(saved, due_at_ms=body.due_at_ms, told=False, pushed=True)
    # This call rejects channels that the caller cannot read.
    summaries = await _load_summaries(runtime, scope.caller, channel_id, [message_id])
    if not summaries:
        raise ApiError(UNKNOWN_MESSAGE)
    result = saved_message_object(saved, await runtime.guild_id_of(channel_id), summaries[0])
    await runtime.commit(
        scope.aggregate, events=[SavedMessageCreate(caller_id, encode(result))], store_only=[saved]
    )
    return result


@operation(
    "DELETE",
    "/users/@me/saved-messages/{channel_id}/{message_id}",
    rate=Rate(30, per=10),
    lock="call",
    extension=True,
)
async def delete_saved_message(scope: HumanScope, channel_id: int, message_id: int) -> None:
    """Remove a saved message and its reminder."""
    caller_id = scope.caller.user_id
    has_moved = bool(await scope.runtime.metadata.get_message_locations([message_id]))
    for saved_message in await scope.runtime.metadata.saved_messages(caller_id):
        is_in_channel = has_moved or saved_message.channel_id == channel_id
        if saved_message.message_id == message_id and is_in_channel:
            events = [SavedMessageDelete(caller_id, channel_id, message_id)]
            await scope.runtime.commit(scope.aggregate, delete=[saved_message], events=events)
            return
    raise ApiError(UNKNOWN_MESSAGE)


@operation(name="show_saved", needs=P.READ_MESSAGE_HISTORY, rate=Rate(400, per=10))
async def summarize_saved_messages(
    scope: MessageScope, body: SavedMessageIds
) -> list[SavedMessageSummary]:
    """Return those of the caller's saved messages that still exist."""
    messages = await fetch_messages(scope, body.message_ids)
    result = await render_messages(scope, messages, cold=True)
    texts = await texts_for(scope.runtime, scope.caller.user_id)
    settings = (await scope.runtime.metadata.get_recipient_settings([scope.caller.user_id])).get(
        scope.caller.user_id
    )
    zone = settings.preferences.time_zone if settings else "UTC"
    summaries = [
        summarize_message(scope.aggregate, other, lambda id: _can_see(scope, id), texts, zone)
        for other in messages
    ]
    channel = scope.channel.name or ""
    return [
        SavedMessageSummary(
            other.message_id,
            message,
            other.author,
            channel,
            truncate(other.text, MAX_SUMMARY_LENGTH),
        )
        for other, message in zip(summaries, result, strict=True)
    ]


def _can_see(scope: MessageScope, channel_id: int) -> bool:
    channel = scope.snapshot.channel(channel_id)
    return channel is not None and scope.has_message_access(channel)


async def _load_summaries(
    runtime: Runtime, caller: Principal, channel_id: int, message_ids: list[int]
) -> list[SavedMessageSummary]:
    params = {"channel_id": channel_id}
    return await dispatch(
        runtime, summarize_saved_messages, caller, params, SavedMessageIds(message_ids)
    )


async def _serialize_saved(
    runtime: Runtime, caller: Principal, saved: list[SavedMessage]
) -> list[SavedMessageObject]:
    """Return saved messages in JSON. Messages that the user cannot read have no text."""
    ids_by_channel: dict[int, list[int]] = {}
    locations = await runtime.metadata.get_message_locations([each.message_id for each in saved])
    for saved_message in saved:
        channel_id = locations.get(saved_message.message_id, saved_message).channel_id
        ids_by_channel.setdefault(channel_id, []).append(saved_message.message_id)
    result: dict[int, SavedMessageSummary] = {}
    guild_ids: dict[int, int | None] = {}
    for channel_id, message_ids in ids_by_channel.items():
        guild_ids[channel_id] = await runtime.guild_id_of(channel_id)
        try:
            summaries = await _load_summaries(runtime, caller, channel_id, message_ids)
        except ApiError as exc:
            if exc.error.status == 429 or exc.error.status >= 500:
                raise
            continue  # The channel is gone, or the user cannot read it anymore.
        result |= {summary.id: summary for summary in summaries}
    objects: list[SavedMessageObject] = []
    for saved_message in saved:
        summary = result.get(saved_message.message_id)
        channel_id = locations.get(saved_message.message_id, saved_message).channel_id
        # Only its readers learn where a message has moved.
        shown = replace(saved_message, channel_id=channel_id) if summary else saved_message
        objects.append(saved_message_object(shown, guild_ids[channel_id], summary))
    return objects


# Reminders


# On a crash: a job repeats the step.
async def requeue_lost_reminders(runtime: Runtime, partitions: PartitionFilter = None) -> None:
    """Requeue reminders whose notifications were lost with the previous leader."""
    for user_id in await runtime.metadata.unpushed_reminders(partitions):
        await dispatch(runtime, requeue_reminders, SYSTEM, {"user_id": user_id})


# On a crash: a job repeats the step.
async def send_due_reminders(runtime: Runtime) -> bool:
    """Send due reminders. Return whether there may be more."""
    due = await runtime.metadata.due_reminders(
        runtime.wall_ms(), BATCH_SIZE, runtime.jobs.partitions
    )
    failed = False
    for user_id in dict.fromkeys(saved_message.user_id for saved_message in due):
        try:
            await dispatch(runtime, publish_reminders, SYSTEM, {"user_id": user_id})
        except ApiError:
            raise
        except Exception:
            # One failure must not block other users' reminders.
            logger.exception("reminders failed user=%d", user_id)
            failed = True
    return len(due) == BATCH_SIZE and not failed


@operation(name="tell_reminders", lock="call")
async def publish_reminders(scope: SystemUserScope) -> None:
    """Send a user's due reminders to their clients and devices."""
    runtime, user_id = scope.runtime, int(scope.params["user_id"])
    now = runtime.wall_ms()
    due = [
        saved_message
        for saved_message in await runtime.metadata.saved_messages(user_id)
        if not saved_message.told
        and saved_message.due_at_ms is not None
        and saved_message.due_at_ms <= now
    ]
    result = await _serialize_saved(runtime, Principal(kind="user", user_id=user_id), due)
    text = (await load_preferences(runtime, user_id)).show_text
    texts = await texts_for(runtime, user_id)
    has_device = bool(runtime.notifications.push_transports) and bool(
        await runtime.metadata.list_devices(user_id)
    )
    updated = [replace(saved_message, told=True, pushed=not has_device) for saved_message in due]
    # The notifier receives this commit and pushes the notifications.
    events = [
        MessageReminderDue(
            user_id, encode(saved_message), _build_notification(saved_message, now, texts, text)
        )
        for saved_message in result
    ]
    await runtime.commit(scope.aggregate, events=events, store_only=updated)


@operation(name="settle_reminders", lock="call")
async def mark_reminders_delivered(scope: SystemUserScope, body: DeliveredReminders) -> None:
    """Mark reminders as pushed, or as not needing a push."""
    message_ids = {*body.message_ids}
    saved = await scope.runtime.metadata.saved_messages(int(scope.params["user_id"]))
    done = [
        replace(saved_message, pushed=True)
        for saved_message in saved
        if saved_message.message_id in message_ids
    ]
    await scope.runtime.write([saved_message for saved_message in done if saved_message.told])


@operation(name="repeat_reminders", lock="call")
async def requeue_reminders(scope: SystemUserScope) -> None:
    """Requeue a user's reminders that never reached their devices."""
    saved = await scope.runtime.metadata.saved_messages(int(scope.params["user_id"]))
    undelivered = [
        replace(saved_message, told=False, pushed=True)
        for saved_message in saved
        if not saved_message.pushed
    ]
    await scope.runtime.write(undelivered)


def _build_notification(
    saved: SavedMessageObject, wall_ms: int, texts: Translations, text: bool
) -> Notification:
    """Build a reminder notification. Without `text`, it reveals no names."""
    data, strings = saved.save_data, texts.notifications
    title, body = strings.hidden["reminder"], ""
    if saved.message is None:
        body = strings.reminder_lost
    elif text:
        title, body = strings.reminder.format(name=data.author_summary), data.message_summary
    base_path = f"/channels/{data.guild_id or '@me'}"
    return Notification(
        tag=f"reminder{data.message_id}",
        title=title,
        body=body,
        path=base_path
        if saved.message is None
        else f"{base_path}/{data.channel_id}/{data.message_id}",
        kind="reminder",
        at_ms=wall_ms,
        guild_id=int(data.guild_id or 0),
        channel_id=int(data.channel_id),
        message_id=int(data.message_id),
        language=texts.language,
    )
