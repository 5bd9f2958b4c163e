"""Messages that the server sends later.

Discord has no documented form for them. The author's permissions are checked twice: when the
message is scheduled, and when it is sent. A refused message keeps its text and files, and tells its
author. Files are attachments from the beginning: they count in all limits, and sending only gives
them their message.
"""

import asyncio
import logging
import re
from collections.abc import Mapping, Sequence

from msgspec import UNSET, Struct
from msgspec.structs import replace

from hearth.actions.messages.attachments import prepare, rows_of_message
from hearth.actions.messages.messages import write_message
from hearth.actions.messages.reach import require_reachable
from hearth.actions.messages.reading import all_readable
from hearth.actions.messages.schedule_nonces import Nonces
from hearth.actions.messages.stickers import stickers_of
from hearth.core.commits import Noun
from hearth.core.errors import INVALID_TOKEN, SLOWMODE, UNKNOWN_MESSAGE, Refused, invalid_form
from hearth.core.events.base import Event
from hearth.core.events.scheduled import (
    ScheduledMessageDelete,
    ScheduledMessageRefused,
    ScheduledMessageUpdate,
)
from hearth.core.ids import first_id
from hearth.core.limits import Rate
from hearth.core.models.accounts import ACTIVE
from hearth.core.models.attachments import PreparedFiles
from hearth.core.models.messages import (
    AllowedMentions,
    MessageCreate,
    MessageFlag,
    ReferenceRequest,
)
from hearth.core.models.scheduled import (
    EMPTY,
    MOST_SCHEDULED,
    ScheduleCreate,
    ScheduledLogin,
    ScheduledMessage,
    ScheduledMessageObject,
    ScheduleEdit,
    scheduled_object,
)
from hearth.core.models.stickers import StickerItem
from hearth.core.operations import OPERATIONS, SYSTEM, Principal, operation
from hearth.core.permissions import P
from hearth.core.ports.ways import Notice
from hearth.core.wire import parse_timestamp
from hearth.world.gate import call
from hearth.world.languages import texts_for
from hearth.world.scopes import AsPerson, InMessages, OfUser
from hearth.world.world import World

logger = logging.getLogger(__name__)

PATH = "/users/@me/scheduled-messages"

TAG = "scheduled"
"""The tag of a notification about a refused message is this and the message's ID."""

LOOK_S = 1.0
"""Seconds between two searches for due messages."""

AT_ONCE = 100
"""Maximum due messages that one search finds."""

AGAIN_MS = 30_000
"""Delay before the next attempt if the server could not send a message."""


class Outcome(Struct):
    """The result of an attempt: sent, to be tried again later, or refused with an error."""

    id: int
    again_at_ms: int | None = None
    error_code: int | None = None
    error: str | None = None


class Pushed(Struct):
    """A refused message whose author's devices know of it."""

    scheduled_id: int


class Prepared(Struct):
    """The files and stickers of a message that is about to be scheduled."""

    files: PreparedFiles
    stickers: tuple[StickerItem, ...]


@operation("GET", PATH, rate=Rate(10, per=10), anywhere=True)
async def list_scheduled_messages(here: AsPerson) -> list[ScheduledMessageObject]:
    """Return the caller's scheduled messages by time."""
    found = await here.world.directory.scheduled_messages(here.who.user_id)
    return [shown(here.world, each) for each in found]


@operation("POST", PATH, rate=Rate(10, per=10), commits=True)
async def schedule_message(here: AsPerson, body: ScheduleCreate) -> ScheduledMessageObject:
    """Schedule a message in a channel where the caller can write."""
    world, me = here.world, here.who.user_id
    waiting = await world.directory.scheduled_messages(me)
    nonces = await Nonces.of(world, me)
    earlier = nonces.find(body)
    if earlier is not None:
        # The message may have been sent already. Its files are in the channel then.
        found = [each for each in waiting if each.id == earlier]
        return shown(world, found[0] if found else _message(earlier, me, body))
    if len(waiting) >= MOST_SCHEDULED:
        text = f"Must be {MOST_SCHEDULED} or fewer scheduled messages."
        raise invalid_form((("content",), "BASE_TYPE_MAX_LENGTH", text))
    at = {"channel_id": body.channel_id}
    prepared: Prepared = (
        await call(world, OPERATIONS["check_scheduled"], here.who, at, body)
    ).value
    files = prepared.files
    message = replace(
        _message(world.make_id(), me, body), files=files.files, stickers=prepared.stickers
    )
    # One transaction: a crash leaves either the uploads or the scheduled message.
    rows = [replace(each, scheduled_id=message.id) for each in files.rows]
    return await _keep(here, message, [*rows, *nonces.add(body, message.id)], files.used)


def _message(id: int, user_id: int, body: ScheduleCreate) -> ScheduledMessage:
    """Return a message as a request describes it, without files and stickers."""
    return ScheduledMessage(
        id=id,
        user_id=user_id,
        channel_id=body.channel_id,
        due_at_ms=parse_timestamp(body.scheduled_at) or 0,
        content=body.content.strip(),
        reply_to=body.reply_to,
        ping=body.ping,
    )


@operation("PATCH", f"{PATH}/{{scheduled_id}}", rate=Rate(10, per=10), commits=True)
async def update_scheduled_message(
    here: AsPerson, scheduled_id: int, body: ScheduleEdit
) -> ScheduledMessageObject:
    """Change the text or the time of a scheduled message, also after an error."""
    message = await _waiting(here, scheduled_id)
    if body.content is not UNSET:
        message = replace(message, content=body.content.strip())
        if not (message.content or message.files or message.stickers):
            raise invalid_form(EMPTY)
    if body.scheduled_at is not UNSET:
        message = replace(message, due_at_ms=parse_timestamp(body.scheduled_at) or 0)
    return await _keep(here, replace(message, error_code=None, error=None, pushed=True))


@operation("DELETE", f"{PATH}/{{scheduled_id}}", rate=Rate(10, per=10), commits=True)
async def delete_scheduled_message(here: AsPerson, scheduled_id: int) -> None:
    """Delete a scheduled message that was not sent, with its files."""
    message = await _waiting(here, scheduled_id)
    tell = [ScheduledMessageDelete(message.user_id, message.id, sent=False)]
    files = rows_of_message(None, message.channel_id, message.user_id, message.files)
    await here.world.commit(here.home, [], [message, *files], tell)


async def _waiting(here: AsPerson, scheduled_id: int) -> ScheduledMessage:
    """Return one of the caller's messages; refuse with 10008 if it is being sent."""
    for each in await here.world.directory.scheduled_messages(here.who.user_id):
        if each.id == scheduled_id and each.tried_at_ms is None:
            return each
    raise Refused(UNKNOWN_MESSAGE)


async def _keep(
    here: AsPerson | OfUser,
    message: ScheduledMessage,
    more: Sequence[Noun] = (),
    used: Sequence[Noun] = (),
) -> ScheduledMessageObject:
    """Store a message with files and nonce, and delete the uploads that became these files."""
    now = shown(here.world, message)
    tell = [ScheduledMessageUpdate(message.user_id, now)]
    if here.who.token:
        more = [*more, ScheduledLogin(scheduled_id=message.id, login=here.who.token)]
    await here.world.commit(here.home, [], used, tell, [message, *more])
    return now


async def hold_scheduled(
    world: World, user_id: int, trusted: Mapping[bytes, bytes]
) -> tuple[list[Noun], list[Event]]:
    """Return the rows and events that hold messages for review when sessions are revoked.

    An intruder may have scheduled them. `trusted` maps the token hashes of the sessions that go on
    to their next ones. Their messages stay scheduled.
    """
    logins = {
        row.scheduled_id: row.login for row in await world.directory.scheduled_logins(user_id)
    }
    rows: list[Noun] = []
    events: list[Event] = []
    for message in await world.directory.scheduled_messages(user_id):
        if login := trusted.get(logins.get(message.id, b"")):
            rows.append(ScheduledLogin(scheduled_id=message.id, login=login))
        elif message.error_code is None and message.tried_at_ms is None:
            text = "The session that scheduled this message has ended"
            held = replace(message, error_code=INVALID_TOKEN.code, error=text)
            rows.append(held)
            events.append(ScheduledMessageUpdate(user_id, shown(world, held)))
    return rows, events


def shown(world: World, message: ScheduledMessage) -> ScheduledMessageObject:
    """Return a scheduled message as its author sees it."""
    return scheduled_object(message, world.files(message.channel_id, message.files))


@operation(name="check_scheduled", needs=P.SEND_MESSAGES, rate=Rate(20, per=10))
async def check_scheduled(here: InMessages, body: ScheduleCreate) -> Prepared:
    """Return the files and stickers of a message that the caller can write in the channel."""
    await require_reachable(here)
    form = MessageCreate(attachments=body.attachments or UNSET)
    return Prepared(await prepare(here, form), await stickers_of(here, body.sticker_ids or ()))


# Sending


async def send_scheduled(world: World) -> None:
    """Send due messages until cancelled, also those of the time before the start."""
    told = False
    while True:
        pause_s = AGAIN_MS / 1000
        try:
            if not told:
                await tell_again(world)
                told = True
            pause_s = 0 if await send_due(world) else LOOK_S
        except Refused as refused:  # The disk is full.
            logger.warning("scheduled messages wait reason=%s", refused.error.text)
        except Exception:
            logger.exception("scheduled messages wait")
        await asyncio.sleep(pause_s)


async def tell_again(world: World) -> None:
    """Tell people about refused messages again if a crash has lost the notification.

    Call this after a start.
    """
    for user_id in await world.directory.unpushed_refusals():
        await call(world, OPERATIONS["repeat_refusals"], SYSTEM, {"user_id": user_id})


async def send_due(world: World) -> bool:
    """Send the messages that are due; return whether there may be more."""
    due = await world.directory.due_messages(world.wall_ms(), AT_ONCE)
    for user_id in dict.fromkeys(each.user_id for each in due):
        params = {"user_id": user_id}
        # The home's lock is free while the messages are sent, because sending can need it.
        claimed = await call(world, OPERATIONS["claim_scheduled"], SYSTEM, params)
        for message in claimed.value:
            outcome = await _attempt(world, message)
            await call(world, OPERATIONS["settle_scheduled"], SYSTEM, params, outcome)
    return len(due) == AT_ONCE


async def _attempt(world: World, message: ScheduledMessage) -> Outcome:
    account = await world.directory.account(message.user_id)
    if account is not None and account.disabled != ACTIVE:
        return Outcome(message.id, again_at_ms=world.wall_ms() + 120 * AGAIN_MS)
    author = Principal(kind="user", user_id=message.user_id)
    params = {"channel_id": message.channel_id}
    try:
        await call(world, OPERATIONS["post_scheduled"], author, params, message)
    except Refused as refused:
        error = refused.error
        if error.status != 429 and error.status < 500:
            return Outcome(message.id, error_code=error.code, error=refused.body["message"])
        wait_ms = int(1000 * float(refused.more.get("retry_after", 0))) or AGAIN_MS
        if error is not SLOWMODE:
            logger.warning("scheduled message waits reason=%s", error.text)
        return Outcome(message.id, again_at_ms=world.wall_ms() + wait_ms)
    except Exception:
        # The messages of other people do not wait for it.
        logger.exception("scheduled message failed id=%d", message.id)
        return Outcome(message.id, again_at_ms=world.wall_ms() + 120 * AGAIN_MS)
    return Outcome(message.id)


@operation(name="claim_scheduled", commits=True)
async def claim_scheduled(here: OfUser) -> list[ScheduledMessage]:
    """Return a person's due messages, and note that sending begins.

    Messages whose sending began earlier were interrupted. They keep the time of the first attempt.
    """
    world, now = here.world, here.world.wall_ms()
    due = [
        each
        for each in await world.directory.scheduled_messages(int(here.params["user_id"]))
        if each.error_code is None and each.due_at_ms <= now
    ]
    begun = [replace(each, tried_at_ms=now) for each in due if each.tried_at_ms is None]
    if begun:
        await world.commit(here.home, [], [], [], begun)
    return due


@operation(name="post_scheduled", needs=P.SEND_MESSAGES, rate=Rate(5, per=5))
async def post_scheduled(here: InMessages, body: ScheduledMessage) -> None:
    """Post a scheduled message, unless an interrupted attempt did so."""
    world = here.world
    if body.tried_at_ms is not None and await _is_sent(here, body, first_id(body.tried_at_ms) - 1):
        return
    for file in body.files:
        # The file loses its scheduled message before the journal's consumer has seen the new one.
        await world.blobs.touch(file.blob)
    reference = None
    if body.reply_to is not None:
        reference = ReferenceRequest(message_id=body.reply_to, fail_if_not_exists=False)
    allowed = AllowedMentions(parse=["users", "roles", "everyone"], replied_user=body.ping)
    content = _without_silent_prefix(body.content)
    form = MessageCreate(
        content=content,
        flags=0 if content == body.content else int(MessageFlag.SUPPRESS_NOTIFICATIONS),
        message_reference=reference,
        allowed_mentions=allowed,
        sticker_ids=[each.id for each in body.stickers] or UNSET,
    )
    begun = world.make_id()
    try:
        await write_message(here, form, body.files)
    except Refused:
        raise
    except Exception:
        if not await _is_sent(here, body, begun):
            raise
        logger.exception("scheduled message sent with an error id=%d", body.id)


def _without_silent_prefix(content: str) -> str:
    """Return a text without a leading "@silent", which stays editable until the message is due."""
    return re.sub(r"^@silent(?:\s+|$)", "", content)


async def _is_sent(here: InMessages, scheduled: ScheduledMessage, after: int) -> bool:
    """Return whether one of the next messages after an ID is the scheduled one."""
    files = {each.id for each in scheduled.files}
    for each in all_readable(await here.world.log.page(here.channel.id, AT_ONCE, after=after)):
        if files:  # No two messages share a file.
            if files <= {file.id for file in each.attachments}:
                return True
        elif (each.author_id, each.content, each.stickers) == (
            scheduled.user_id,
            _without_silent_prefix(scheduled.content),
            scheduled.stickers,
        ):
            return True
    return False


@operation(name="settle_scheduled", commits=True)
async def settle_scheduled(here: OfUser, body: Outcome) -> None:
    """Delete a sent message, or note when to try again or why it was refused."""
    for each in await here.world.directory.scheduled_messages(int(here.params["user_id"])):
        if each.id != body.id:
            continue
        if body.error_code is None and body.again_at_ms is None:
            tell = [ScheduledMessageDelete(each.user_id, each.id, sent=True)]
            await here.world.commit(here.home, [], [each], tell)
            return
        waiting = replace(
            each,
            tried_at_ms=None,
            due_at_ms=body.again_at_ms or each.due_at_ms,
            error_code=body.error_code,
            error=body.error,
        )
        if body.error_code is None:
            await _keep(here, waiting)
            return
        world = here.world
        has_device = bool(world.ways) and bool(await world.directory.devices(each.user_id))
        # The same transaction notes that the devices do not know yet. `settle_refusal` ends that.
        waiting = replace(waiting, pushed=not has_device)
        await world.commit(here.home, [], [], [await _refusal(world, waiting)], [waiting])


@operation(name="settle_refusal", commits=True)
async def settle_refusal(here: OfUser, body: Pushed) -> None:
    """Note that the author's devices know of a refused message, or that none needs to."""
    for each in await here.world.directory.scheduled_messages(int(here.params["user_id"])):
        if each.id == body.scheduled_id and not each.pushed:
            await here.world.write([replace(each, pushed=True)])


@operation(name="repeat_refusals", commits=True)
async def repeat_refusals(here: OfUser) -> None:
    """Tell a person again about refused messages that the devices do not know of."""
    messages = await here.world.directory.scheduled_messages(int(here.params["user_id"]))
    lost = [each for each in messages if not each.pushed and each.error_code is not None]
    here.tell([await _refusal(here.world, each) for each in lost])


async def _refusal(world: World, message: ScheduledMessage) -> ScheduledMessageRefused:
    """Return the event that a message was refused, with its notification."""
    notice = await _notice(world, message)
    return ScheduledMessageRefused(message.user_id, shown(world, message), notice)


async def _notice(world: World, message: ScheduledMessage) -> Notice:
    """Return the notification that a message was not sent. It has no text of the message."""
    home = await world.home_of(message.channel_id) or message.channel_id
    place = "@me" if home == message.channel_id else home
    texts = await texts_for(world, message.user_id)
    return Notice(
        tag=f"{TAG}{message.id}",
        title=texts.notices.not_sent,
        body=texts.notices.not_sent_text,
        path=f"/channels/{place}/{message.channel_id}",
        kind="reminder",
        at_ms=world.wall_ms(),
        channel_id=message.channel_id,
        language=texts.language,
    )
