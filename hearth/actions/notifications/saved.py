"""Messages that people saved for later, and reminders for them (discord-userdoccers, "Messages").

The server stores IDs only. Each time, it reads the message again and checks the access again.
"""

import asyncio
import logging

from msgspec import UNSET, Struct
from msgspec.structs import replace

from hearth.actions.messages.reading import messages_of, page
from hearth.actions.notifications.preferences import preferences
from hearth.actions.notifications.telling import told_of
from hearth.core.errors import UNKNOWN_MESSAGE, Refused, invalid_form
from hearth.core.events.saved import MessageReminderDue, SavedMessageCreate, SavedMessageDelete
from hearth.core.languages.texts import Texts
from hearth.core.limits import Rate
from hearth.core.models.saved import (
    MOST_SAVED,
    SUMMARY,
    SavedMessage,
    SavedMessageObject,
    SavePut,
    Summary,
    saved_object,
)
from hearth.core.operations import OPERATIONS, SYSTEM, Principal, operation
from hearth.core.permissions import P
from hearth.core.ports.ways import Notice
from hearth.core.text.unicode import truncate
from hearth.core.wire import encode
from hearth.world.gate import call
from hearth.world.languages import texts_for
from hearth.world.scopes import AsPerson, InMessages, OfUser
from hearth.world.world import World

logger = logging.getLogger(__name__)

LOOK_S = 5.0
"""Seconds between two searches for due reminders."""

AT_ONCE = 100
"""Maximum due reminders that one search finds."""


class Pushed(Struct):
    """Saved messages whose reminders have reached the devices."""

    message_ids: list[int]


class Wanted(Struct):
    """Saved messages of one channel."""

    message_ids: list[int]


@operation("GET", "/users/@me/saved-messages", rate=Rate(10, per=10))
async def list_saved_messages(here: AsPerson) -> list[SavedMessageObject]:
    """Return the caller's saved messages, the last saved first."""
    saved = await here.world.directory.saved_messages(here.who.user_id)
    return await _shown(here.world, here.who, saved)


@operation(
    "PUT",
    "/users/@me/saved-messages/{channel_id}/{message_id}",
    rate=Rate(30, per=10),
    commits=True,
)
async def save_message(
    here: AsPerson, channel_id: int, message_id: int, body: SavePut
) -> SavedMessageObject:
    """Save a message for later, or set or remove the reminder of a saved message."""
    world, me = here.world, here.who.user_id
    before = {each.message_id: each for each in await world.directory.saved_messages(me)}
    old = before.get(message_id)
    if old is None and len(before) >= MOST_SAVED:
        message = f"Must be {MOST_SAVED} or fewer saved messages."
        raise invalid_form((("message_id",), "BASE_TYPE_MAX_LENGTH", message))
    saved = old or SavedMessage(
        user_id=me, message_id=message_id, channel_id=channel_id, saved_at_ms=world.wall_ms()
    )
    if body.due_at is not UNSET:
        saved = replace(saved, due_at_ms=body.due_at_ms, told=False, pushed=True)
    # This call refuses channels that the caller cannot read.
    found = await _readable(world, here.who, channel_id, [message_id])
    if not found:
        raise Refused(UNKNOWN_MESSAGE)
    shown = saved_object(saved, await world.home_of(channel_id) or 0, found[0])
    await world.commit(here.home, [], [], [SavedMessageCreate(me, encode(shown))], [saved])
    return shown


@operation(
    "DELETE",
    "/users/@me/saved-messages/{channel_id}/{message_id}",
    rate=Rate(30, per=10),
    commits=True,
)
async def delete_saved_message(here: AsPerson, channel_id: int, message_id: int) -> None:
    """Remove a saved message and its reminder."""
    me = here.who.user_id
    for each in await here.world.directory.saved_messages(me):
        if each.message_id == message_id and each.channel_id == channel_id:
            tell = [SavedMessageDelete(me, channel_id, message_id)]
            await here.world.commit(here.home, [], [each], tell)
            return
    raise Refused(UNKNOWN_MESSAGE)


@operation(name="show_saved", needs=P.READ_MESSAGE_HISTORY, rate=Rate(400, per=10))
async def show_saved(here: InMessages, body: Wanted) -> list[Summary]:
    """Return those of the caller's saved messages that still exist."""
    found = messages_of(here, body.message_ids)
    shown = await page(here, found, cold=True)
    texts = await texts_for(here.world, here.who.user_id)
    wishes = (await here.world.directory.wishes([here.who.user_id])).get(here.who.user_id)
    zone = wishes.preferences.time_zone if wishes else "UTC"
    told = [told_of(here.home, each, lambda id: _sees(here, id), texts, zone) for each in found]
    channel = here.channel.name or ""
    return [
        Summary(each.message_id, message, each.author, channel, truncate(each.text, SUMMARY))
        for each, message in zip(told, shown, strict=True)
    ]


def _sees(here: InMessages, channel_id: int) -> bool:
    channel = here.snapshot.channel(channel_id)
    return channel is not None and here.has_message_access(channel)


async def _readable(
    world: World, who: Principal, channel_id: int, message_ids: list[int]
) -> list[Summary]:
    params = {"channel_id": channel_id}
    return (await call(world, OPERATIONS["show_saved"], who, params, Wanted(message_ids))).value


async def _shown(
    world: World, who: Principal, saved: list[SavedMessage]
) -> list[SavedMessageObject]:
    """Return saved messages in JSON. Messages that the person cannot read have no text."""
    wanted: dict[int, list[int]] = {}
    for each in saved:
        wanted.setdefault(each.channel_id, []).append(each.message_id)
    found: dict[int, Summary] = {}
    homes: dict[int, int] = {}
    for channel_id, message_ids in wanted.items():
        homes[channel_id] = await world.home_of(channel_id) or 0
        try:
            summaries = await _readable(world, who, channel_id, message_ids)
        except Refused as refused:
            if refused.error.status == 429:
                raise
            continue  # The channel is gone, or the person cannot read it any more.
        found |= {each.id: each for each in summaries}
    return [
        saved_object(each, homes[each.channel_id], found.get(each.message_id)) for each in saved
    ]


# Reminders


async def remind(world: World) -> None:
    """Tell people about due reminders until cancelled, also those of the time before the start."""
    more, checked = False, False
    while True:
        # The first pause lets clients return after a restart.
        if not more:
            await asyncio.sleep(LOOK_S)
        try:
            if not checked:
                await remind_again(world)
                checked = True
            more = await remind_now(world)
        except Refused as refused:  # The disk is full.
            logger.warning("reminders wait reason=%s", refused.error.text)
            more = False
        except Exception:
            logger.exception("reminders wait")
            more = False


async def remind_again(world: World) -> None:
    """Make reminders due again whose notifications a crash has lost. Call this after a start."""
    for user_id in await world.directory.unpushed_reminders():
        await call(world, OPERATIONS["repeat_reminders"], SYSTEM, {"user_id": user_id})


async def remind_now(world: World) -> bool:
    """Tell people about the reminders that are due; return whether there may be more."""
    due = await world.directory.due_reminders(world.wall_ms(), AT_ONCE)
    failed = False
    for user_id in dict.fromkeys(each.user_id for each in due):
        try:
            await call(world, OPERATIONS["tell_reminders"], SYSTEM, {"user_id": user_id})
        except Refused:
            raise
        except Exception:
            # The reminders of other people do not wait for it.
            logger.exception("reminders failed user=%d", user_id)
            failed = True
    return len(due) == AT_ONCE and not failed


@operation(name="tell_reminders", commits=True)
async def tell_reminders(here: OfUser) -> None:
    """Tell a person's clients and devices about their due reminders."""
    world, user_id = here.world, int(here.params["user_id"])
    now = world.wall_ms()
    due = [
        each
        for each in await world.directory.saved_messages(user_id)
        if not each.told and each.due_at_ms is not None and each.due_at_ms <= now
    ]
    shown = await _shown(world, Principal(kind="user", user_id=user_id), due)
    text = (await preferences(world, user_id)).show_text
    texts = await texts_for(world, user_id)
    has_device = bool(world.ways) and bool(await world.directory.devices(user_id))
    told = [replace(each, told=True, pushed=not has_device) for each in due]
    # The notifier follows the commits, and gives the notices to the person's devices.
    tell = [
        MessageReminderDue(user_id, encode(each), _notice(each, now, texts, text)) for each in shown
    ]
    await world.commit(here.home, [], [], tell, told)


@operation(name="settle_reminders", commits=True)
async def settle_reminders(here: OfUser, body: Pushed) -> None:
    """Note that reminders have reached a person's devices, or that none needs them."""
    wanted = {*body.message_ids}
    saved = await here.world.directory.saved_messages(int(here.params["user_id"]))
    done = [replace(each, pushed=True) for each in saved if each.message_id in wanted]
    await here.world.write([each for each in done if each.told])


@operation(name="repeat_reminders", commits=True)
async def repeat_reminders(here: OfUser) -> None:
    """Make a person's reminders due again that have not reached the devices."""
    saved = await here.world.directory.saved_messages(int(here.params["user_id"]))
    lost = [replace(each, told=False, pushed=True) for each in saved if not each.pushed]
    await here.world.write(lost)


def _notice(saved: SavedMessageObject, wall_ms: int, texts: Texts, text: bool) -> Notice:
    """Return the notification of a reminder; without `text`, it names nobody."""
    data, words = saved.save_data, texts.notices
    title, body = words.hidden["reminder"], ""
    if saved.message is None:
        body = words.reminder_lost
    elif text:
        title, body = words.reminder.format(name=data.author_summary), data.message_summary
    place = f"/channels/{data.guild_id or '@me'}"
    return Notice(
        tag=f"reminder{data.message_id}",
        title=title,
        body=body,
        path=place if saved.message is None else f"{place}/{data.channel_id}/{data.message_id}",
        kind="reminder",
        at_ms=wall_ms,
        guild_id=int(data.guild_id or 0),
        channel_id=int(data.channel_id),
        message_id=int(data.message_id),
        language=texts.language,
    )
