"""The contents of a data export: everything that Hearth keeps of a person and that they wrote.

`README.txt` in the export describes its files. Data of other people is in it only as far as the
person can see it.
"""

from array import array
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import msgspec
from msgspec import to_builtins

from hearth.actions.messages.private import listed
from hearth.actions.messages.reading import readable
from hearth.actions.messages.scheduled import shown
from hearth.actions.moderation.appeals import cases_of, my_appeal_object
from hearth.actions.moderation.people import kept_for_moderators
from hearth.actions.oauth.authorizations import authorizations_of
from hearth.actions.people.users import my_user
from hearth.actions.people.ways_in import ways_in
from hearth.core.file_names import download_name
from hearth.core.ids import created_ms
from hearth.core.models.applications import application_object
from hearth.core.models.attachments import Attachment
from hearth.core.models.authors import Claim
from hearth.core.models.commands import command_object
from hearth.core.models.devices import device_object
from hearth.core.models.event_objects import attendance_object
from hearth.core.models.gifs import GIF_LIBRARY
from hearth.core.models.join_requests import join_request_object
from hearth.core.models.messages import MessageType, message_object
from hearth.core.models.notifying import PREFERENCES, decision_object
from hearth.core.models.private import PrivateChannel, PrivateChannelObject
from hearth.core.models.saved import saved_object
from hearth.core.models.scheduled import NONCES
from hearth.core.models.settings import LEGACY
from hearth.core.models.social import note_object, relationship_object
from hearth.core.models.threads import thread_member_object
from hearth.core.models.users import Application, User, user_object
from hearth.core.models.webhooks import webhook_object
from hearth.core.permissions import P, resolve
from hearth.core.ports.blobs import NoBlob
from hearth.core.wire import encode, timestamp
from hearth.edge.archive import Archive
from hearth.world.world import World

PAGE = 250
"""Messages that are read at a time."""

MESSAGES = "messages.jsonl"

README = """\
Your data, as this server keeps it.

account.json        your account and profile, how and where you log in, your bots and webhooks
relationships.json  friends, requests, and blocked people
authorizations.json the applications that you have authorized
notes.json          your notes about others
moderation.json     your former names, invites and last visit, and your notes as a moderator
settings.json       your client's settings and GIFs; clients' own forms are in base64
notifications.json  your notification settings, by community
decisions.json      why you were or were not notified of the last messages
read_states.json    how far you have read, by channel
saved.json          the messages that you saved, and their reminders
scheduled.json      the messages that wait to be sent at a later time
cases.json          your reports, your bans and your appeals
join_requests.json  your requests to join communities, with your answers
claims.json         the imported authors whom you have claimed or asked for
threads.json        the threads that you have joined
guilds.json         your communities, and your profile, roles and events there
dms.json            your DMs and group DMs, and who is in them
channels.json       the channels with your messages; without a name if you cannot see them
pictures/           your avatar and banner, those that you have in guilds, and your groups' icons
messages.jsonl      your messages, one in each line, also from places that you have left
files/ID/NAME       the files that you sent; ID is the attachment's id in messages.jsonl
deleted.json        IDs of your messages that moderators deleted, while they can be restored
missing_files.txt   files that the server has lost, if there are any

Passwords, tokens and secrets are kept only as hashes or sealed, and are not here.
"""


async def write_export(world: World, user_id: int, path: Path) -> None:
    """Write the zip file. Raises OSError, and leaves nothing then."""
    await world.load_users([user_id])
    async with Archive(path, reserve_bytes=world.settings.reserve_bytes) as archive:
        await archive.write("README.txt", README.encode())
        for name, value in (await _kept(world, user_id)).items():
            await archive.write(f"{name}.json", _text(value))
        await _pictures(world, archive, user_id)
        wrote = await _messages(world, archive, world.user(user_id))
        await archive.write("channels.json", _text(await _channels(world, user_id, [*wrote])))
        await _files(world, archive, user_id, wrote)


def _text(value: Any) -> bytes:
    return msgspec.json.format(encode(value), indent=2) + b"\n"


async def _kept(world: World, user_id: int) -> dict[str, Any]:
    """Return what is kept of a person besides messages, by the name of its file."""
    directory = world.directory
    own = await directory.personal(user_id)
    await world.load_users(each.other_id for each in own.relationships)
    uses = await directory.token_uses(user_id)
    sent = await directory.device_uses(user_id)
    settings = {
        str(each.kind): msgspec.Raw(each.data)
        if each.kind in (LEGACY, PREFERENCES, NONCES, GIF_LIBRARY)
        else each.data
        for each in own.settings
    }
    return {
        "account": {
            "user": await my_user(world, user_id),
            "created_at": timestamp(created_ms(user_id)),
            "ways_in": await ways_in(world, user_id),
            "operator_log": [
                {"timestamp": timestamp(each.at_ms), "action": each.action}
                for each in await directory.operator_entries_by(user_id)
            ],
            "sessions": [
                {
                    "os": each.os,
                    "platform": each.platform,
                    "created_at": timestamp(each.created_at_ms),
                    "last_used_at": timestamp(uses.get(each.hash, each.created_at_ms)),
                }
                for each in await directory.tokens_of(user_id)
            ],
            "devices": [
                device_object(each, sent.get(each.id)) for each in await directory.devices(user_id)
            ],
            "applications": [
                await _application(world, each) for each in await directory.applications_of(user_id)
            ],
            "webhooks": [webhook_object(each) for each in await directory.webhooks_by(user_id)],
        },
        "relationships": [
            relationship_object(each, world.user(each.other_id)) for each in own.relationships
        ],
        "authorizations": await authorizations_of(world, user_id),
        "notes": [note_object(each) for each in own.notes],
        "moderation": await kept_for_moderators(world, user_id),
        "settings": settings,
        "notifications": own.notification_settings,
        "decisions": [decision_object(each) for each in await directory.decisions(user_id)],
        "read_states": [
            {"channel_id": str(each.channel_id), "last_message_id": str(each.last_message_id)}
            for each in own.read_states
        ],
        "saved": [
            saved_object(each, await world.home_of(each.channel_id) or 0, None).save_data
            for each in await directory.saved_messages(user_id)
        ],
        "scheduled": [shown(world, each) for each in await directory.scheduled_messages(user_id)],
        "cases": {
            **to_builtins(await cases_of(world, user_id)),
            "appeals": [my_appeal_object(each) for each in await directory.appeals_by(user_id)],
        },
        "guilds": [
            found
            for guild_id in await directory.guilds_of(user_id)
            if (found := await _guild(world, guild_id, user_id)) is not None
        ],
        "join_requests": [
            join_request_object(each, world.user(user_id))
            for each in await directory.join_requests_of(user_id)
        ],
        "threads": [
            thread_member_object(each) for each in await directory.thread_memberships(user_id)
        ],
        "claims": await _claims(world, user_id),
        "dms": await _dms(world, user_id),
        "deleted": await _deleted(world, user_id),
    }


async def _claims(world: World, user_id: int) -> list[dict[str, Any]]:
    """Return the imported authors whom a person has claimed or asked for."""
    directory = world.directory
    found: list[dict[str, Any]] = []
    for row in [*await directory.claims_of(user_id), *await directory.claim_requests_of(user_id)]:
        await world.load_users([row.author_id])
        found += [
            {
                "guild_id": str(row.guild_id),
                "author": user_object(world.user(row.author_id)),
                "nick": author.nick,
                "roles": [str(each) for each in author.roles],
                "claimed": isinstance(row, Claim),
                "proof": row.proof,
                "note": None if isinstance(row, Claim) else row.note,
                "created_at": timestamp(row.at_ms),
            }
            for author in await directory.authors(row.guild_id, [row.author_id])
        ]
    return found


async def _deleted(world: World, user_id: int) -> list[dict[str, str]]:
    """Return a person's messages that are kept for an undo. Their content stays hidden."""
    found: list[dict[str, str]] = []
    after = 0
    while page := await world.directory.kept_messages_by(user_id, after, PAGE):
        after = page[-1].id
        for each in page:
            erased_ms = created_ms(each.action_id) + world.settings.keep_deleted_s * 1000
            ids = {"id": str(each.id), "channel_id": str(each.channel_id)}
            found.append({**ids, "erased_at": timestamp(erased_ms)})
    return found


async def _guild(world: World, guild_id: int, user_id: int) -> dict[str, Any] | None:
    """Return a person's membership of a guild."""
    snapshot = (await world.home(guild_id)).snapshot
    guild = None if snapshot is None else snapshot.guild
    member = None if snapshot is None else snapshot.members.get(user_id)
    if snapshot is None or guild is None or member is None:
        return None
    answers = await world.directory.onboarding_answers(guild_id, user_id)
    return {
        "id": str(guild_id),
        "name": guild.name,
        "owner": guild.owner_id == user_id,
        "joined_at": timestamp(member.joined_at_ms),
        "nick": member.nick,
        "bio": member.bio,
        "onboarding_responses": [str(each) for each in answers.option_ids] if answers else [],
        "roles": [role.name for i in member.roles if (role := snapshot.roles.get(i)) is not None],
        "event_answers": [
            attendance_object(each) for each in await world.directory.answers_of(guild_id, user_id)
        ],
    }


async def _dms(world: World, user_id: int) -> list[PrivateChannelObject]:
    """Return a person's private channels, also those hidden from their list."""
    found: list[PrivateChannelObject] = []
    for channel_id in await world.directory.private_channel_ids(user_id):
        snapshot = (await world.home(channel_id)).snapshot
        if snapshot is not None:
            channel = snapshot.channels[channel_id]
            each = PrivateChannel(channel, tuple(snapshot.recipients.values()))
            found += listed(world, user_id, [each])
    return found


async def _pictures(world: World, archive: Archive, user_id: int) -> None:
    """Write a person's avatars and banners, and the icons of their groups."""
    paths = {"avatar": f"avatars/{user_id}", "banner": f"banners/{user_id}"}
    for guild_id in await world.directory.guilds_of(user_id):
        for name in ("avatar", "banner"):
            paths[f"{guild_id}-{name}"] = f"guilds/{guild_id}/users/{user_id}/{name}s"
    for channel_id in await world.directory.private_channel_ids(user_id):
        paths[f"{channel_id}-icon"] = f"channel-icons/{channel_id}"
    for name, path in paths.items():
        asset = await world.directory.asset(path)
        if asset is not None:
            with suppress(NoBlob):  # Replaced meanwhile.
                async for piece in world.blobs.read(asset.blob):
                    await archive.write(f"pictures/{name}.{asset.type}", piece)


async def _messages(world: World, archive: Archive, user: User) -> dict[int, "array[int]"]:
    """Write a person's messages, channel by channel, the oldest first.

    Return the channels that have some, each with the IDs of those with files.
    """
    await archive.write(MESSAGES, b"")
    wrote: dict[int, array[int]] = {}
    for channel_id in await world.log.channels():
        if await world.home_of(channel_id) is None or await world.directory.is_deleted(channel_id):
            continue  # A deleted channel, whose messages are hidden or being erased.
        after: int | None = 0
        while after is not None:
            page = await world.log.page(channel_id, PAGE, after=after)
            lines, with_files, after = await archive.run(partial(_own, world, page, user))
            if lines:
                wrote.setdefault(channel_id, array("Q")).extend(with_files)
                await archive.write(MESSAGES, lines)
    return wrote


def _own(world: World, page: Sequence[bytes], user: User) -> tuple[bytes, list[int], int | None]:
    """Pick a person's messages out of a page.

    Return their lines, the IDs of those with files, and the ID behind which the next page begins.
    """
    messages = [each for each in map(readable, reversed(page)) if each is not None]
    # An alert of automod carries the caught person's name, but belongs to the moderators.
    alert = MessageType.AUTO_MODERATION_ACTION
    own = [each for each in messages if each.author_id == user.id and each.type != alert]
    lines = [
        encode(message_object(m, user, files=world.files(m.channel_id, m.attachments))) + b"\n"
        for m in own
    ]
    after = messages[-1].id if len(page) == PAGE and messages else None
    return b"".join(lines), [each.id for each in own if each.attachments], after


async def _files(
    world: World, archive: Archive, user_id: int, wrote: Mapping[int, Iterable[int]]
) -> None:
    """Write the files of these and scheduled messages, and name those that are gone."""
    missing: list[str] = []
    for channel_id, message_ids in wrote.items():
        for message_id in message_ids:
            message = readable(world.log.get(channel_id, message_id))
            if message is None or message.author_id != user_id:
                continue  # Deleted meanwhile.
            missing += await _write_files(world, archive, message.attachments)
    for waiting in await world.directory.scheduled_messages(user_id):
        missing += await _write_files(world, archive, waiting.files)
    if missing:
        await archive.write("missing_files.txt", "\n".join([*missing, ""]).encode())


async def _write_files(world: World, archive: Archive, files: Iterable[Attachment]) -> list[str]:
    """Write files, a piece at a time; return the names of those that are gone."""
    missing: list[str] = []
    for each in files:
        name = f"files/{each.id}/{download_name(each.filename, each.title)}"
        try:
            async for piece in world.blobs.read(each.blob):
                await archive.write(name, piece, packed=False)
            if not each.size:
                await archive.write(name, b"")
        except NoBlob:
            missing.append(name)
    return missing


async def _channels(world: World, user_id: int, ids: Sequence[int]) -> list[dict[str, Any]]:
    """Return channels, with name and guild only where the person can see them."""
    found: list[dict[str, Any]] = []
    for channel_id in ids:
        key = await world.home_of(channel_id)
        snapshot = None if key is None else (await world.home(key)).snapshot
        if snapshot is not None:
            snapshot = await world.threads.including(snapshot, [channel_id])
        channel = None if snapshot is None else snapshot.channel(channel_id)
        member = None if snapshot is None else snapshot.members.get(user_id)
        if snapshot is None or channel is None:
            continue
        sees = member is not None and bool(
            resolve(snapshot, member, channel, world.wall_ms()) & P.VIEW_CHANNEL
        )
        guild_id = None if snapshot.guild is None else str(snapshot.guild.id)
        found.append(
            {
                "id": str(channel_id),
                "guild_id": guild_id if sees else None,
                "name": channel.name or None if sees else None,
            }
        )
    return found


async def _application(world: World, application: Application) -> dict[str, object]:
    """Return the settings of an application, its commands, emojis and request log. No secrets."""
    await world.load_users([application.bot_id, application.owner_id])
    bot, owner = world.user(application.bot_id), world.user(application.owner_id)
    emojis = await world.directory.application_emojis(application.id)
    log = await world.directory.request_log(application.id)
    places = [None, *await world.directory.guilds_with_commands_of(application)]
    commands = [one for at in places for one in await world.directory.commands(application.id, at)]
    return {
        **to_builtins(application_object(application, bot, owner)),
        "emojis": [{"id": str(each.id), "name": each.name} for each in emojis],
        "commands": [command_object(each) for each in commands],
        "request_log": () if log is None else log.refusals,
    }
