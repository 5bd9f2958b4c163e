"""Scheduled messages, which Discord's documented API does not have.

Permissions are checked when a message is scheduled and again when it is sent. A rejected message
keeps its text and files, and its author is notified. Files become attachments immediately, so they
count toward all quotas.
"""

import logging
import re
from collections.abc import Mapping, Sequence

from msgspec import UNSET, Struct
from msgspec.structs import replace

from hearth.actions.messages.archive import is_public, writes_in_public
from hearth.actions.messages.bridge import has_consent, is_restricted_now, was_for_discord
from hearth.actions.messages.characters import resolve_character
from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.messages.create import write_message
from hearth.actions.messages.e2ee.checks import check_ciphertext, is_encrypted
from hearth.actions.messages.expressions.stickers import resolve_stickers
from hearth.actions.messages.files.attachments import (
    attachment_rows,
    claim_uploads,
    prepare_attachments,
)
from hearth.actions.messages.render import decode_messages
from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.commits import Entity
from hearth.core.errors import (
    ENCRYPTED_ONLY,
    INVALID_TOKEN,
    NOT_ENCRYPTED,
    SLOWMODE,
    UNKNOWN_MESSAGE,
    ApiError,
    invalid_form,
)
from hearth.core.events.base import Event
from hearth.core.idempotency import Creation
from hearth.core.ids import created_ms, first_id
from hearth.core.imports.bridge.audience import is_restricted
from hearth.core.messages.characters import PostedCharacter
from hearth.core.messages.expressions.stickers import StickerItem
from hearth.core.messages.files.attachments import PreparedFiles
from hearth.core.messages.models import (
    AllowedMentions,
    MessageCreateForm,
    MessageFlag,
    ReferenceRequest,
)
from hearth.core.messages.scheduled.events import (
    ScheduledMessageDelete,
    ScheduledMessageRefused,
    ScheduledMessageUpdate,
)
from hearth.core.messages.scheduled.models import (
    EMPTY_CONTENT_PROBLEM,
    MAX_SCHEDULED_MESSAGES,
    ScheduleCreate,
    ScheduledForm,
    ScheduledLogin,
    ScheduledMessage,
    ScheduledMessageObject,
    ScheduleEdit,
    scheduled_message_object,
)
from hearth.core.notifications.push.ports import Notification
from hearth.core.operations import SYSTEM, Principal, operation
from hearth.core.permissions import P
from hearth.core.ports.preconditions import Precondition
from hearth.core.rate_limits import Rate
from hearth.core.serialization import parse_timestamp
from hearth.core.users.auth.models import ACTIVE
from hearth.runtime.dispatch import dispatch
from hearth.runtime.languages import texts_for
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, MessageScope, SystemUserScope

logger = logging.getLogger(__name__)

PATH = "/users/@me/scheduled-messages"

NOTIFICATION_TAG_PREFIX = "scheduled"
"""Followed by the message ID in the tag of a failure notification."""

POLL_INTERVAL_S = 1.0

BATCH_SIZE = 100

RETRY_DELAY_MS = 30_000
"""Delay before the next attempt if the server could not send a message."""


class SendOutcome(Struct):
    """The result of an attempt: sent, to be tried again later, or rejected with an error."""

    id: int
    again_at_ms: int | None = None
    error_code: int | None = None
    error: str | None = None
    is_in_doubt: bool = False
    """Whether the channel's leader may have posted the message without confirming it."""


class FailureNotified(Struct):
    """Identifies a failed message whose push notification has been delivered."""

    scheduled_id: int


class ScheduledContent(Struct):
    """The files and stickers of a message that is about to be scheduled."""

    files: PreparedFiles
    stickers: tuple[StickerItem, ...]
    public: bool = False
    restricted: bool = False
    character: PostedCharacter | None = None


@operation("GET", PATH, rate=Rate(10, per=10), runs_on="any_worker", extension=True)
async def list_scheduled_messages(scope: HumanScope) -> list[ScheduledMessageObject]:
    """Return the caller's scheduled messages by time."""
    pending = await scope.runtime.metadata.scheduled_messages(scope.caller.user_id)
    return [render_scheduled_message(scope.runtime, message) for message in pending]


async def _replay_scheduled(
    scope: HumanScope, id: str, body: ScheduleCreate
) -> ScheduledMessageObject:
    """Return the message that an earlier attempt has scheduled."""
    for message in await scope.runtime.metadata.scheduled_messages(scope.caller.user_id):
        if message.id == int(id):
            return render_scheduled_message(scope.runtime, message)
    # The message may have been sent already. Its files are in the channel then.
    return render_scheduled_message(scope.runtime, _from_form(int(id), scope.caller.user_id, body))


def _get_enforced_nonce(body: ScheduleCreate) -> str | None:
    """Return the idempotency key that a request's nonce stands for."""
    return f"{body.channel_id}/{body.nonce}" if body.nonce and body.enforce_nonce else None


@operation(
    "POST",
    PATH,
    rate=Rate(10, per=10),
    lock="call",
    extension=True,
    retry=Creation(
        ScheduledMessage,
        _replay_scheduled,
        nonce=_get_enforced_nonce,
        varying=("ciphertext", "roster"),
    ),
)
async def schedule_message(scope: HumanScope, body: ScheduleCreate) -> ScheduledMessageObject:
    """Schedule a message in a channel where the caller can write."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    pending = await runtime.metadata.scheduled_messages(caller_id)
    runtime.settings.limits.check_message(scope.caller, body.content)
    if len(pending) >= MAX_SCHEDULED_MESSAGES:
        text = f"Must be {MAX_SCHEDULED_MESSAGES} or fewer scheduled messages."
        raise invalid_form((("content",), "BASE_TYPE_MAX_LENGTH", text))
    params = {"channel_id": body.channel_id}
    prepared = await dispatch(runtime, check_scheduled, scope.caller, params, body)
    files = prepared.files
    message = replace(
        _from_form(runtime.make_id(), caller_id, body),
        files=files.files,
        stickers=prepared.stickers,
        public=prepared.public,
        restricted=prepared.restricted,
        character=prepared.character,
    )
    # One transaction: a crash leaves either the uploads or the scheduled message.
    rows = [replace(item, scheduled_id=message.id) for item in files.rows]
    async with claim_uploads(runtime, files.used):
        return await _save_scheduled(scope, message, [*rows, *files.quotas], files.used)


def _from_form(id: int, user_id: int, body: ScheduleCreate) -> ScheduledMessage:
    """Return a message as a request describes it, without files and stickers."""
    return ScheduledMessage(
        id=id,
        user_id=user_id,
        channel_id=body.channel_id,
        due_at_ms=parse_timestamp(body.scheduled_at) or 0,
        content=body.content.strip(),
        reply_to=body.reply_to,
        ping=body.ping,
        ciphertext=body.ciphertext,
        roster=body.roster if body.ciphertext else None,
    )


@operation("PATCH", f"{PATH}/{{scheduled_id}}", rate=Rate(10, per=10), lock="call", extension=True)
async def update_scheduled_message(
    scope: HumanScope, scheduled_id: int, body: ScheduleEdit
) -> ScheduledMessageObject:
    """Update a scheduled message's text or time. This also clears a send error."""
    message = await _require_pending(scope, scheduled_id)
    if body.ciphertext is not None:
        message = await _with_ciphertext(scope, message, body)
    elif body.content is not UNSET:
        if await is_encrypted(scope.runtime, message.channel_id):
            raise ApiError(ENCRYPTED_ONLY)
        scope.runtime.settings.limits.check_message(scope.caller, body.content, message.content)
        is_new_text = body.content.strip() != message.content
        if is_new_text and message.public:
            public = body.archive_consent and await is_public(scope.runtime, message.channel_id)
            message = replace(message, public=public)
        if is_new_text and await is_restricted_now(scope.runtime, message.channel_id):
            message = replace(message, restricted=True)
        message = replace(message, content=body.content.strip())
        if not (message.content or message.files or message.stickers):
            raise invalid_form(EMPTY_CONTENT_PROBLEM)
    if body.scheduled_at is not UNSET:
        message = replace(message, due_at_ms=parse_timestamp(body.scheduled_at) or 0)
    return await _save_scheduled(scope, replace(message, error_code=None, error=None, pushed=True))


async def _with_ciphertext(
    scope: HumanScope, message: ScheduledMessage, body: ScheduleEdit
) -> ScheduledMessage:
    """Return a message with a new ciphertext. A plain one can become encrypted without files."""
    if message.ciphertext is None and message.files:
        raise ApiError(NOT_ENCRYPTED)
    form = ScheduleCreate(
        channel_id=message.channel_id,
        scheduled_at="",
        content=body.content or "",
        ciphertext=body.ciphertext,
        roster=body.roster,
    )
    params = {"channel_id": message.channel_id}
    await dispatch(scope.runtime, check_scheduled, scope.caller, params, form)
    return replace(
        message, content="", character=None, ciphertext=body.ciphertext, roster=body.roster
    )


@operation("DELETE", f"{PATH}/{{scheduled_id}}", rate=Rate(10, per=10), lock="call", extension=True)
async def delete_scheduled_message(scope: HumanScope, scheduled_id: int) -> None:
    """Delete a scheduled message that was not sent, with its files."""
    message = await _require_pending(scope, scheduled_id)
    events = [ScheduledMessageDelete(message.user_id, message.id, sent=False)]
    files = attachment_rows(None, message.channel_id, message.user_id, message.files)
    await scope.runtime.commit(scope.aggregate, delete=[message, *files], events=events)


async def _require_pending(scope: HumanScope, scheduled_id: int) -> ScheduledMessage:
    """Return one of the caller's messages; raise 10008 if it is being sent."""
    for message in await scope.runtime.metadata.scheduled_messages(scope.caller.user_id):
        if message.id == scheduled_id and message.tried_at_ms is None:
            return message
    raise ApiError(UNKNOWN_MESSAGE)


async def _save_scheduled(
    scope: HumanScope | SystemUserScope,
    message: ScheduledMessage,
    extra_rows: Sequence[Entity | Precondition] = (),
    used: Sequence[Entity] = (),
) -> ScheduledMessageObject:
    """Store a message with its files, and delete the uploads that became these files."""
    rendered = render_scheduled_message(scope.runtime, message)
    events = [ScheduledMessageUpdate(message.user_id, rendered)]
    if scope.caller.token:
        extra_rows = [
            *extra_rows,
            ScheduledLogin(scheduled_id=message.id, login=scope.caller.token),
        ]
    await scope.runtime.commit(
        scope.aggregate, delete=used, events=events, store_only=[message, *extra_rows]
    )
    return rendered


async def hold_scheduled(
    runtime: Runtime, user_id: int, trusted: Mapping[bytes, bytes]
) -> tuple[list[Entity], list[Event]]:
    """Return the rows and events that hold messages for review when sessions are revoked.

    An intruder may have scheduled them. `trusted` maps each surviving session's token hash to its
    new one. Those sessions' messages stay scheduled.
    """
    logins = {
        row.scheduled_id: row.login for row in await runtime.metadata.scheduled_logins(user_id)
    }
    rows: list[Entity] = []
    events: list[Event] = []
    for message in await runtime.metadata.scheduled_messages(user_id):
        if login := trusted.get(logins.get(message.id, b"")):
            rows.append(ScheduledLogin(scheduled_id=message.id, login=login))
        elif message.error_code is None and message.tried_at_ms is None:
            text = "The session that scheduled this message has ended"
            held = replace(message, error_code=INVALID_TOKEN.code, error=text)
            rows.append(held)
            events.append(ScheduledMessageUpdate(user_id, render_scheduled_message(runtime, held)))
    return rows, events


def render_scheduled_message(runtime: Runtime, message: ScheduledMessage) -> ScheduledMessageObject:
    """Return a scheduled message as its author sees it."""
    return scheduled_message_object(
        message, runtime.sign_attachments(message.channel_id, message.files)
    )


@operation(needs=P.SEND_MESSAGES, rate=Rate(20, per=10))
async def check_scheduled(scope: MessageScope, body: ScheduleCreate) -> ScheduledContent:
    """Return the files and stickers of a message that the caller can write in the channel."""
    if body.ciphertext is not None:
        await check_ciphertext(scope, body.ciphertext, body.roster)
    form = MessageCreateForm(attachments=body.attachments or UNSET, character_id=body.character_id)
    character = await resolve_character(scope, form)
    return ScheduledContent(
        await prepare_attachments(scope, form),
        await resolve_stickers(scope, body.sticker_ids or ()),
        writes_in_public(scope, body),
        is_restricted(scope.snapshot, scope.channel),
        character,
    )


# Sending


# On a crash: a job repeats the step.
async def resend_failure_notices(runtime: Runtime, partitions: PartitionFilter = None) -> None:
    """Resend the failure notifications that a crash interrupted."""
    for user_id in await runtime.metadata.unpushed_send_failures(partitions):
        await dispatch(runtime, repeat_refusals, SYSTEM, {"user_id": user_id})


async def send_due_messages(runtime: Runtime) -> bool:
    """Send the messages that are due; return whether there may be more."""
    due = await runtime.metadata.due_messages(
        runtime.wall_ms(), BATCH_SIZE, runtime.jobs.partitions
    )
    for user_id in dict.fromkeys(message.user_id for message in due):
        await runtime.jobs.run(user_id, _send_for_user(runtime, user_id))
    return len(due) == BATCH_SIZE


# On a crash: a job repeats the step.
async def _send_for_user(runtime: Runtime, user_id: int) -> None:
    params = {"user_id": user_id}
    # Do not hold the user's lock while sending, because sending may need it.
    claimed = await dispatch(runtime, claim_scheduled, SYSTEM, params)
    for message in claimed:
        outcome = await _try_send(runtime, message)
        outcome.is_in_doubt |= runtime.log.is_partitioned and message.tried_at_ms is not None
        await dispatch(runtime, settle_scheduled, SYSTEM, params, outcome)


# On a crash: a job repeats the step.
async def _try_send(runtime: Runtime, message: ScheduledMessage) -> SendOutcome:
    account = await runtime.metadata.account(message.user_id)
    if account is not None and account.disabled != ACTIVE:
        return SendOutcome(message.id, again_at_ms=runtime.wall_ms() + 120 * RETRY_DELAY_MS)
    author = Principal(kind="user", user_id=message.user_id)
    params = {"channel_id": message.channel_id}
    try:
        await dispatch(runtime, post_scheduled, author, params, message)
    except ApiError as exc:
        error = exc.error
        if error.status != 429 and error.status < 500:
            return SendOutcome(message.id, error_code=error.code, error=exc.body["message"])
        wait_ms = int(1000 * float(exc.extra.get("retry_after", 0))) or RETRY_DELAY_MS
        if error is not SLOWMODE:
            logger.warning("scheduled message delayed reason=%s", error.text)
        is_in_doubt = runtime.log.is_partitioned and error.status >= 500
        return SendOutcome(message.id, runtime.wall_ms() + wait_ms, is_in_doubt=is_in_doubt)
    except Exception:
        # One failure must not block other users' messages.
        logger.exception("scheduled message failed id=%d", message.id)
        again_at_ms = runtime.wall_ms() + 120 * RETRY_DELAY_MS
        return SendOutcome(message.id, again_at_ms, is_in_doubt=runtime.log.is_partitioned)
    return SendOutcome(message.id)


@operation(lock="call")
async def claim_scheduled(scope: SystemUserScope) -> list[ScheduledMessage]:
    """Claim and return a user's due messages.

    Messages from an interrupted attempt keep their original claim time.
    """
    runtime, now = scope.runtime, scope.runtime.wall_ms()
    due = [
        message
        for message in await runtime.metadata.scheduled_messages(int(scope.params["user_id"]))
        if message.error_code is None and message.due_at_ms <= now
    ]
    started = [replace(message, tried_at_ms=now) for message in due if message.tried_at_ms is None]
    if started:
        await runtime.commit(scope.aggregate, store_only=started)
    return due


@operation(needs=P.SEND_MESSAGES, rate=Rate(5, per=5))
async def post_scheduled(scope: MessageScope, body: ScheduledMessage) -> None:
    """Post a scheduled message, unless an interrupted attempt did so."""
    runtime = scope.runtime
    if body.tried_at_ms is not None and await _is_sent(scope, body, first_id(body.tried_at_ms) - 1):
        return
    for file in body.files:
        # Protect the blob: it is unclaimed until the journal consumer sees the new message.
        await runtime.blobs.touch(file.blob)
    reference = None
    if body.reply_to is not None:
        reference = ReferenceRequest(message_id=body.reply_to, fail_if_not_exists=False)
    allowed = AllowedMentions(parse=["users", "roles", "everyone"], replied_user=body.ping)
    content = _without_silent_prefix(body.content)
    consents = await has_consent(runtime, scope.aggregate.id, [body.user_id], created_ms(body.id))
    form = ScheduledForm(
        content=content,
        flags=0 if content == body.content else int(MessageFlag.SUPPRESS_NOTIFICATIONS),
        message_reference=reference,
        allowed_mentions=allowed,
        sticker_ids=[sticker.id for sticker in body.stickers] or UNSET,
        character_id=body.character and body.character.id,
        character=body.character,
        archive_consent=body.public,
        bridge_consent=consents,
        is_withheld=not was_for_discord(scope, body),
        last_read_id=await _load_read_position(runtime, body),
        ciphertext=body.ciphertext,
        roster=body.roster,
    )
    started = runtime.make_id()
    try:
        await write_message(scope, form, body.files, key=b"schedule" + body.id.to_bytes(8))
    except ApiError as error:
        # An interrupted attempt may have posted a message that is deleted by now.
        if error.error is not UNKNOWN_MESSAGE:
            raise
    except Exception:
        if not await _is_sent(scope, body, started):
            raise
        logger.exception("error after sending scheduled message id=%d", body.id)


def _without_silent_prefix(content: str) -> str:
    """Strip a leading "@silent", which stays editable until the message is due."""
    return re.sub(r"^@silent(?:\s+|$)", "", content)


async def _load_read_position(runtime: Runtime, message: ScheduledMessage) -> int:
    """Return how far the author has read. They may be away, so later messages must stay unread."""
    await catch_up(runtime)
    states = await runtime.metadata.find_read_states({(message.user_id, message.channel_id)})
    return max((state.last_message_id for state in states), default=0)


async def _is_sent(scope: MessageScope, scheduled: ScheduledMessage, after: int) -> bool:
    """Return whether any message after an ID is the scheduled one."""
    log, files = scope.runtime.log, {item.id for item in scheduled.files}
    expected = scheduled.user_id, _without_silent_prefix(scheduled.content), scheduled.stickers
    while page := decode_messages(await log.page(scope.channel.id, BATCH_SIZE, after=after)):
        for item in page:
            if files:  # No two messages share a file.
                if files <= {file.id for file in item.attachments}:
                    return True
            elif (
                item.author_id,
                item.content,
                item.stickers,
            ) == expected and item.ciphertext == scheduled.ciphertext:
                return True
        if len(page) < BATCH_SIZE:
            break
        after = page[0].id
    return False


@operation(lock="call")
async def settle_scheduled(scope: SystemUserScope, body: SendOutcome) -> None:
    """Delete a sent message, or record its retry time or error."""
    for message in await scope.runtime.metadata.scheduled_messages(int(scope.params["user_id"])):
        if message.id != body.id:
            continue
        if body.error_code is None and body.again_at_ms is None:
            events = [ScheduledMessageDelete(message.user_id, message.id, sent=True)]
            await scope.runtime.commit(scope.aggregate, delete=[message], events=events)
            return
        pending = replace(
            message,
            tried_at_ms=message.tried_at_ms if body.is_in_doubt and body.again_at_ms else None,
            due_at_ms=body.again_at_ms or message.due_at_ms,
            error_code=body.error_code,
            error=body.error,
        )
        if body.error_code is None:
            await _save_scheduled(scope, pending)
            return
        runtime = scope.runtime
        has_device = bool(runtime.notifications.push_transports) and bool(
            await runtime.metadata.list_devices(message.user_id)
        )
        # Record the pending push in the same transaction. `settle_refusal` clears it.
        pending = replace(pending, pushed=not has_device)
        await runtime.commit(
            scope.aggregate, events=[await _failure_event(runtime, pending)], store_only=[pending]
        )


@operation(lock="call")
async def settle_refusal(scope: SystemUserScope, body: FailureNotified) -> None:
    """Mark a failed message's push notification as delivered or unnecessary."""
    for message in await scope.runtime.metadata.scheduled_messages(int(scope.params["user_id"])):
        if message.id == body.scheduled_id and not message.pushed:
            await scope.runtime.write([replace(message, pushed=True)])


@operation(lock="call")
async def repeat_refusals(scope: SystemUserScope) -> None:
    """Resend a user's undelivered failure notifications."""
    messages = await scope.runtime.metadata.scheduled_messages(int(scope.params["user_id"]))
    lost = [
        message for message in messages if not message.pushed and message.error_code is not None
    ]
    scope.publish([await _failure_event(scope.runtime, message) for message in lost])


async def _failure_event(runtime: Runtime, message: ScheduledMessage) -> ScheduledMessageRefused:
    """Return the event that a message was rejected, with its notification."""
    notice = await _failure_notice(runtime, message)
    return ScheduledMessageRefused(
        message.user_id, render_scheduled_message(runtime, message), notice
    )


async def _failure_notice(runtime: Runtime, message: ScheduledMessage) -> Notification:
    """Return the notification that a message was not sent. It has no text of the message."""
    guild_segment = await runtime.guild_id_of(message.channel_id) or "@me"
    texts = await texts_for(runtime, message.user_id)
    return Notification(
        tag=f"{NOTIFICATION_TAG_PREFIX}{message.id}",
        title=texts.notifications.not_sent,
        body=texts.notifications.not_sent_text,
        path=f"/channels/{guild_segment}/{message.channel_id}",
        kind="reminder",
        at_ms=runtime.wall_ms(),
        channel_id=message.channel_id,
        language=texts.language,
    )
