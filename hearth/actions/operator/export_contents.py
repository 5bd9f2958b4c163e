"""Collects a user's data export: their account data and everything that they wrote.

`README.txt` in the export describes its files. Other users' data is included only where the user
can see it.
"""

import asyncio
from array import array
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import msgspec
from msgspec import to_builtins

from hearth.actions.messages.authored import iter_authored
from hearth.actions.messages.dms import render_dms
from hearth.actions.messages.pages.index import load_versions
from hearth.actions.messages.render import try_fetch_message
from hearth.actions.messages.scheduled import render_scheduled_message
from hearth.actions.moderation.appeals import get_user_cases, my_appeal_object
from hearth.actions.moderation.member_records import export_moderation_data
from hearth.actions.moderation.notices import load_notices
from hearth.actions.oauth.authorizations import list_user_authorizations
from hearth.actions.users.auth.history import load_history
from hearth.actions.users.auth.login_methods import load_login_methods
from hearth.actions.users.users import render_own_user
from hearth.actions.users.voice_remotes import load_voice_remotes
from hearth.core.batches import batched
from hearth.core.bots.commands.models import command_object
from hearth.core.bots.models import application_object
from hearth.core.community.join_requests import join_request_object
from hearth.core.community.scheduled_events.objects import attendance_object
from hearth.core.e2ee.keys import KEYRING
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.models import Snapshot
from hearth.core.ids import MAX_ID, created_ms
from hearth.core.imports.claims.models import AuthorClaim
from hearth.core.messages.characters import character_object
from hearth.core.messages.dms.models import DmChannel, DmChannelObject
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.core.messages.files.filenames import download_name
from hearth.core.messages.gifs.models import GIF_LIBRARY
from hearth.core.messages.models import Message, MessageType, message_object
from hearth.core.messages.pages import version_object
from hearth.core.messages.saved.models import saved_message_object
from hearth.core.messages.scheduled.models import NONCES_SETTING, ScheduledMessage
from hearth.core.notifications.models import PREFERENCES_SETTING_KIND, decision_object
from hearth.core.notifications.push.models import device_object
from hearth.core.permissions import P, resolve_permissions
from hearth.core.serialization import encode, timestamp
from hearth.core.threads.models import thread_member_object
from hearth.core.users.models import Application, User, user_object
from hearth.core.users.relationships import note_object, relationship_object
from hearth.core.users.settings import JSON_SETTINGS
from hearth.core.webhooks.models import webhook_object
from hearth.runtime.disk_space import file_reserve_bytes
from hearth.runtime.languages import texts_for
from hearth.runtime.runtime import Runtime
from hearth.util.zip_writer import ZipWriter

PAGE_SIZE = 250
"""Messages that are read at a time."""

MESSAGES_FILE = "messages.jsonl"


async def write_export(runtime: Runtime, user_id: int, path: Path) -> None:
    """Write the zip file. Raises OSError, and leaves no partial file."""
    await runtime.load_users([user_id])
    texts = await texts_for(runtime, user_id)
    async with ZipWriter(path, reserve_bytes=file_reserve_bytes(runtime.settings)) as archive:
        await archive.write("README.txt", texts.export_readme.encode())
        for name, value in (await _collect_account_data(runtime, user_id)).items():
            await archive.write(f"{name}.json", _format_json(value))
        await _write_images(runtime, archive, user_id)
        await _write_keyrings(runtime, archive, user_id)
        by_channel = await _write_messages(runtime, archive, runtime.user(user_id))
        await archive.write(
            "channels.json", _format_json(await _collect_channels(runtime, user_id, [*by_channel]))
        )
        await _write_attachments(runtime, archive, user_id, by_channel)
        await _write_page_versions(runtime, archive, user_id)


def _format_json(value: Any) -> bytes:
    return msgspec.json.format(encode(value), indent=2) + b"\n"


async def _collect_account_data(runtime: Runtime, user_id: int) -> dict[str, Any]:
    """Return all of a user's data except messages, keyed by file name."""
    metadata = runtime.metadata
    user_state = await metadata.user_state(user_id)
    await runtime.load_users(relationship.other_id for relationship in user_state.relationships)
    uses = await metadata.token_uses(user_id)
    sent = await metadata.get_device_uses(user_id)
    settings = {
        str(setting.kind): msgspec.Raw(setting.data)
        if setting.kind in (JSON_SETTINGS, PREFERENCES_SETTING_KIND, NONCES_SETTING, GIF_LIBRARY)
        else setting.data
        for setting in user_state.settings
    }
    return {
        "account": {
            "user": await render_own_user(runtime, user_id),
            "created_at": timestamp(created_ms(user_id)),
            "ways_in": await load_login_methods(runtime, user_id),
            "operator_log": [
                {"timestamp": timestamp(row.at_ms), "action": row.action}
                for row in await metadata.operator_entries_by(user_id)
            ],
            "sessions": [
                {
                    "os": row.os,
                    "platform": row.platform,
                    "created_at": timestamp(row.created_at_ms),
                    "last_used_at": timestamp(uses.get(row.hash, row.created_at_ms)),
                }
                for row in await metadata.user_tokens(user_id)
            ],
            "security_history": await load_history(runtime, user_id, None, MAX_ID),
            "devices": [
                device_object(row, sent.get(row.id)) for row in await metadata.list_devices(user_id)
            ],
            "archive_consents": await metadata.archive_consents(user_id),
            "bridge_consents": [
                {"guild_id": str(row.guild_id), "enabled": row.enabled}
                for row in await metadata.list_bridge_consents(user_id)
            ],
            "voice_remotes": await load_voice_remotes(runtime, user_id),
            "applications": [
                await _collect_application(runtime, row)
                for row in await metadata.owned_applications(user_id)
            ],
            "webhooks": [
                webhook_object(row) for row in await metadata.list_webhooks_by_user(user_id)
            ],
        },
        "relationships": [
            relationship_object(relationship, runtime.user(relationship.other_id))
            for relationship in user_state.relationships
        ],
        "authorizations": await list_user_authorizations(runtime, user_id),
        "notes": [note_object(note) for note in user_state.notes],
        "characters": [character_object(row) for row in await metadata.characters(user_id)],
        "moderation": await export_moderation_data(runtime, user_id),
        "settings": settings,
        "notifications": user_state.notification_settings,
        "decisions": [decision_object(row) for row in await metadata.list_decisions(user_id)],
        "read_states": [
            {"channel_id": str(state.channel_id), "last_message_id": str(state.last_message_id)}
            for state in user_state.read_states
        ],
        "saved": [
            saved_message_object(row, await runtime.guild_id_of(row.channel_id), None).save_data
            for row in await metadata.saved_messages(user_id)
        ],
        "scheduled": [
            render_scheduled_message(runtime, row)
            for row in await metadata.scheduled_messages(user_id)
        ],
        "cases": {
            **to_builtins(await get_user_cases(runtime, user_id)),
            "notices": await load_notices(runtime, user_id, limit=MAX_ID),  # Not only a page.
            "appeals": [
                my_appeal_object(row) for row in await metadata.list_appeals_by_user(user_id)
            ],
        },
        "guilds": [
            membership
            for guild_id in await metadata.user_guild_ids(user_id)
            if (membership := await _collect_membership(runtime, guild_id, user_id)) is not None
        ],
        "join_requests": [
            join_request_object(row, runtime.user(user_id))
            for row in await metadata.user_join_requests(user_id)
        ],
        "threads": [
            thread_member_object(row) for row in await metadata.thread_memberships(user_id)
        ],
        "claims": await _collect_claims(runtime, user_id),
        "dms": await _collect_dms(runtime, user_id),
        "deleted": await _collect_deleted_messages(runtime, user_id),
    }


async def _write_keyrings(runtime: Runtime, archive: ZipWriter, user_id: int) -> None:
    """Write the keyring of each DM key. An earlier one may have what the current one lacks."""
    cards = await runtime.metadata.dm_cards(user_id)
    files = await runtime.metadata.dm_key_files(user_id)
    keyrings = {file.card: file.data for file in files if file.name == KEYRING}
    for number, card in enumerate(cards, 1):
        name = "keyring.age" if number == len(cards) else f"earlier_keyrings/{number}.age"
        if card.hash in keyrings:
            await archive.write(name, keyrings[card.hash])


async def _collect_claims(runtime: Runtime, user_id: int) -> list[dict[str, Any]]:
    """Return the imported authors whom a user has claimed or asked for."""
    metadata = runtime.metadata
    claims: list[dict[str, Any]] = []
    for row in [
        *await metadata.list_user_claims(user_id),
        *await metadata.list_user_claim_requests(user_id),
    ]:
        await runtime.load_users([row.author_id])
        claims += [
            {
                "guild_id": str(row.guild_id),
                "author": user_object(runtime.user(row.author_id)),
                "nick": author.nick,
                "roles": [str(role) for role in author.roles],
                "claimed": isinstance(row, AuthorClaim),
                "proof": row.proof,
                "note": None if isinstance(row, AuthorClaim) else row.note,
                "created_at": timestamp(row.at_ms),
            }
            for author in await metadata.get_authors(row.guild_id, [row.author_id])
        ]
    return claims


async def _collect_deleted_messages(runtime: Runtime, user_id: int) -> list[dict[str, str]]:
    """Return a user's messages that are kept for an undo. Their content stays hidden."""
    messages: list[dict[str, str]] = []
    after = 0
    while page := await runtime.metadata.list_retained_messages_by_author(
        user_id, after, PAGE_SIZE
    ):
        after = page[-1].id
        for row in page:
            erased_ms = created_ms(row.action_id) + runtime.settings.keep_deleted_s * 1000
            ids = {"id": str(row.id), "channel_id": str(row.channel_id)}
            messages.append({**ids, "erased_at": timestamp(erased_ms)})
    return messages


async def _collect_membership(
    runtime: Runtime, guild_id: int, user_id: int
) -> dict[str, Any] | None:
    """Return a user's membership of a guild."""
    snapshot = (await runtime.load_aggregate(guild_id, members=[user_id])).snapshot
    guild = None if snapshot is None else snapshot.guild
    member = None if snapshot is None else snapshot.members.get(user_id)
    if snapshot is None or guild is None or member is None:
        return None
    answers = await runtime.metadata.onboarding_answers(guild_id, user_id)
    return {
        "id": str(guild_id),
        "name": guild.name,
        "owner": guild.owner_id == user_id,
        "joined_at": timestamp(member.joined_at_ms),
        "nick": member.nick,
        "bio": member.bio,
        "onboarding_responses": [str(option_id) for option_id in answers.option_ids]
        if answers
        else [],
        "roles": [role.name for i in member.roles if (role := snapshot.roles.get(i)) is not None],
        "event_answers": [
            attendance_object(row)
            for row in await runtime.metadata.member_attendances(guild_id, user_id)
        ],
    }


async def _collect_dms(runtime: Runtime, user_id: int) -> list[DmChannelObject]:
    """Return a user's DMs, also those hidden from their list."""
    dms: list[DmChannelObject] = []
    for channel_id in await runtime.metadata.dm_channel_ids(user_id):
        snapshot = (await runtime.load_aggregate(channel_id)).snapshot
        if snapshot is not None:
            channel = snapshot.channels[channel_id]
            dm = DmChannel(channel, tuple(snapshot.recipients.values()))
            await runtime.log.load_heads([channel_id])
            dms += render_dms(runtime, user_id, [dm])
    return dms


async def _write_images(runtime: Runtime, archive: ZipWriter, user_id: int) -> None:
    """Write a user's avatars and banners, and the icons of their groups."""
    paths = {"avatar": f"avatars/{user_id}", "banner": f"banners/{user_id}"}
    for guild_id in await runtime.metadata.user_guild_ids(user_id):
        for name in ("avatar", "banner"):
            paths[f"{guild_id}-{name}"] = f"guilds/{guild_id}/users/{user_id}/{name}s"
    for channel_id in await runtime.metadata.dm_channel_ids(user_id):
        paths[f"{channel_id}-icon"] = f"channel-icons/{channel_id}"
    for avatar in await runtime.metadata.character_avatars(user_id):
        paths[f"character-{avatar.hash}"] = avatar.path
    for name, path in paths.items():
        asset = await runtime.metadata.asset(path)
        if asset is not None:
            with suppress(BlobNotFoundError):  # Replaced in the meantime.
                async for chunk in runtime.blobs.read(asset.blob):
                    await archive.write(f"pictures/{name}.{asset.type}", chunk)


async def _write_messages(
    runtime: Runtime, archive: ZipWriter, user: User
) -> dict[int, "array[int]"]:
    """Write a user's messages, oldest first within each channel.

    Return the channels written to, each with the IDs of the messages with files to write.
    """
    await archive.write(MESSAGES_FILE, b"")
    by_channel: dict[int, array[int]] = {}
    # An automod alert names the offender as its author, but belongs to the moderators.
    alert = MessageType.AUTO_MODERATION_ACTION
    async for pages in iter_authored(runtime.log, [user.id], PAGE_SIZE):
        new_ids = {page.channel_id for page in pages if page.channel_id not in by_channel}
        deleted = await _find_deleted(runtime, [*new_ids])
        lines: list[bytes] = []
        for message in (message for page in pages for message in page.messages):
            if message.type == alert or message.channel_id in deleted:
                continue
            lines.append(_format_message(runtime, message, user))
            with_files = by_channel.setdefault(message.channel_id, array("Q"))
            if message.attachments or message.ciphertext:
                with_files.append(message.id)
        await archive.write(MESSAGES_FILE, b"".join(lines))
        await runtime.load.wait_for_idle()
    return dict(sorted(by_channel.items()))


async def _write_page_versions(runtime: Runtime, archive: ZipWriter, user_id: int) -> None:
    """Write the versions of shared pages that a user has saved, if there are any."""
    claimed_ids = [claim.author_id for claim in await runtime.metadata.list_user_claims(user_id)]
    for entry in await runtime.metadata.list_pages_written_by([user_id, *claimed_ids]):
        message = await try_fetch_message(runtime, entry.channel_id, entry.message_id)
        if not (message and message.page) or await _find_deleted(runtime, [entry.channel_id]):
            continue
        place = {"channel_id": str(entry.channel_id), "message_id": str(entry.message_id)}
        for version in await load_versions(runtime, entry.guild_id, message):
            if version.author_id == user_id:
                line = encode(place | to_builtins(version_object(version)))
                await archive.write("page_versions.jsonl", line + b"\n")
        await runtime.load.wait_for_idle()


async def _find_deleted(runtime: Runtime, channel_ids: Sequence[int]) -> set[int]:
    """Return the channels whose messages are hidden or being erased."""
    aggregate_ids = await _load_aggregate_ids(runtime, channel_ids)
    unknown = {channel_id for channel_id in channel_ids if channel_id not in aggregate_ids}
    return unknown | await runtime.metadata.find_deleted_channels(channel_ids)


async def _load_aggregate_ids(runtime: Runtime, channel_ids: Sequence[int]) -> dict[int, int]:
    """Return the aggregate ID of each known channel. Concurrent lookups share one query."""
    found = await asyncio.gather(*map(runtime.aggregate_id_of, channel_ids))
    pairs = zip(channel_ids, found, strict=True)
    return {channel_id: id for channel_id, id in pairs if id is not None}


def _format_message(runtime: Runtime, message: Message, author: User) -> bytes:
    files = runtime.sign_attachments(message.channel_id, message.attachments)
    return encode(message_object(message, author, files=files)) + b"\n"


async def _write_attachments(
    runtime: Runtime, archive: ZipWriter, user_id: int, by_channel: Mapping[int, Iterable[int]]
) -> None:
    """Write the files and ciphertexts of sent and scheduled messages, and list missing files."""
    missing: list[str] = []
    for channel_id, message_ids in by_channel.items():
        for message_id in message_ids:
            message = await try_fetch_message(runtime, channel_id, message_id)
            if message is None or message.author_id != user_id:
                continue  # Deleted in the meantime.
            await _write_ciphertext(archive, message)
            missing += await _write_files(runtime, archive, message.attachments)
    for scheduled in await runtime.metadata.scheduled_messages(user_id):
        await _write_ciphertext(archive, scheduled)
        missing += await _write_files(runtime, archive, scheduled.files)
    if missing:
        await archive.write("missing_files.txt", "\n".join([*missing, ""]).encode())


async def _write_ciphertext(archive: ZipWriter, message: Message | ScheduledMessage) -> None:
    if message.ciphertext is not None:
        await archive.write(f"encrypted/{message.id}.age", message.ciphertext, compress=False)


async def _write_files(
    runtime: Runtime, archive: ZipWriter, files: Iterable[Attachment]
) -> list[str]:
    """Stream files into the archive, and return the names of the missing ones."""
    missing: list[str] = []
    for file in files:
        name = f"files/{file.id}/{download_name(file.filename, file.title)}"
        try:
            async for chunk in runtime.blobs.read(file.blob):
                await archive.write(name, chunk, compress=False)
            if not file.size:
                await archive.write(name, b"")
        except BlobNotFoundError:
            missing.append(name)
    return missing


async def _collect_channels(
    runtime: Runtime, user_id: int, ids: Sequence[int]
) -> list[dict[str, Any]]:
    """Return channels, with name and guild only where the user can see them."""
    results: dict[int, dict[str, Any]] = {}
    for batch in batched(ids, PAGE_SIZE):
        by_aggregate = defaultdict[int, list[int]](list)
        for channel_id, aggregate_id in (await _load_aggregate_ids(runtime, batch)).items():
            by_aggregate[aggregate_id].append(channel_id)
        for aggregate_id, channel_ids in by_aggregate.items():
            snapshot = (await runtime.load_aggregate(aggregate_id, members=[user_id])).snapshot
            if snapshot is None:
                continue
            snapshot = await runtime.archived_threads.extend_snapshot(snapshot, channel_ids)
            for channel in filter(None, map(snapshot.channel, channel_ids)):
                results[channel.id] = _describe_channel(runtime, snapshot, channel, user_id)
    return [results[id] for id in ids if id in results]


def _describe_channel(
    runtime: Runtime, snapshot: Snapshot, channel: Channel, user_id: int
) -> dict[str, Any]:
    member = snapshot.members.get(user_id)
    can_view = member is not None and bool(
        resolve_permissions(snapshot, member, channel, runtime.wall_ms()) & P.VIEW_CHANNEL
    )
    guild_id = None if snapshot.guild is None else str(snapshot.guild.id)
    return {
        "id": str(channel.id),
        "guild_id": guild_id if can_view else None,
        "name": channel.name or None if can_view else None,
    }


async def _collect_application(runtime: Runtime, application: Application) -> dict[str, object]:
    """Return the settings of an application, its commands, emojis and request log. No secrets."""
    await runtime.load_users([application.bot_id, application.owner_id])
    bot, owner = runtime.user(application.bot_id), runtime.user(application.owner_id)
    emojis = await runtime.metadata.list_application_emojis(application.id)
    log = await runtime.metadata.get_request_log(application.id)
    guild_ids = [None, *await runtime.metadata.list_installed_guild_ids(application)]
    commands = [
        command
        for at in guild_ids
        for command in await runtime.metadata.list_commands(application.id, at)
    ]
    return {
        **to_builtins(application_object(application, bot, owner)),
        "emojis": [{"id": str(emoji.id), "name": emoji.name} for emoji in emojis],
        "commands": [command_object(command) for command in commands],
        "request_log": () if log is None else log.refusals,
    }
