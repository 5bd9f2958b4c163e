"""Renders an interaction for its bot (Discord reference, "Interaction object").

Libraries read most of these fields without checking that they exist.
"""

from typing import Any

from msgspec import UNSET, Raw, Struct

from hearth.actions.messages.reading import load_named, show
from hearth.core.models.attachments import Attachment
from hearth.core.models.channels import Channel, channel_object
from hearth.core.models.guilds import Snapshot
from hearth.core.models.interaction_metadata import InteractionRecord
from hearth.core.models.members import Member, member_object, partial_member_json
from hearth.core.models.messages import Message, MessageObject
from hearth.core.models.private import private_channel_object
from hearth.core.models.roles import role_object
from hearth.core.models.threads import thread_object
from hearth.core.models.users import user_json
from hearth.core.permissions import has_message_access, resolve
from hearth.core.wire import encode
from hearth.world.scopes import InChannel

Json = dict[str, Any]

IN_GUILD, IN_DM_WITH_BOT = 0, 1
"""Values of `context`."""


class Resolved(Struct, kw_only=True):
    """The things that the `data` of an interaction names by ID."""

    users: list[int] = []
    roles: list[int] = []
    channels: list[int] = []
    files: list[Attachment] = []
    message: MessageObject | None = None


def is_installed(snapshot: Snapshot, application_id: int) -> bool:
    """Return whether an application is in a guild or in a private channel, and may answer."""
    if snapshot.is_stranded(application_id):
        return False
    return application_id in snapshot.members or application_id in snapshot.integrations


def is_capped_out(here: InChannel, application_id: int) -> bool:
    """Return whether a bot is capped at a person who has no access to this channel."""
    snapshot = here.snapshot
    sponsor_id = snapshot.sponsors().get(application_id)
    if sponsor_id is None:
        return False
    sponsor = snapshot.members.get(sponsor_id)
    if sponsor is None:
        return True
    bits = resolve(snapshot, sponsor, here.channel, here.world.wall_ms())
    return not has_message_access(snapshot, sponsor, here.channel, bits)


def app_permissions(here: InChannel, application_id: int) -> int:
    """Return a bot's permissions in the channel. If it is no member, those of @everyone count."""
    member = here.snapshot.members.get(application_id) or Member(
        guild_id=here.home.key, user_id=application_id, joined_at_ms=0
    )
    return resolve(here.snapshot, member, here.channel, here.world.wall_ms())


async def message_for_bot(here: InChannel, message: Message, bot_id: int) -> MessageObject:
    """Return a message that a person hands to a bot: whole, but without the one it replies to."""
    await load_named(here.world, [message])
    attached = await here.world.log.attached(message.channel_id, [message.id], bot_id)
    shown = show(here, message, None, attached, whole=True)
    shown.referenced_message = UNSET
    return shown


def resolved_object(here: InChannel, named: Resolved) -> Json:
    """Return the field `resolved`, without the kinds that are not used. The users are loaded."""
    snapshot, wall_ms = here.snapshot, here.world.wall_ms()
    members = {} if snapshot.guild is None else snapshot.members
    kinds: Json = {
        "users": {i: user_json(here.world.user(i)) for i in named.users},
        "members": {
            i: _with_permissions(
                partial_member_json(member), resolve(snapshot, member, here.channel, wall_ms)
            )
            for i in named.users
            if (member := members.get(i)) is not None
        },
        "roles": {i: role_object(snapshot.roles[i]) for i in named.roles if i in snapshot.roles},
        "channels": {
            i: _channel(here, channel) for i in named.channels if (channel := snapshot.channel(i))
        },
        "attachments": {each.id: each for each in here.world.files(here.channel.id, named.files)},
        "messages": {} if named.message is None else {named.message.id: named.message},
    }
    return {kind: found for kind, found in kinds.items() if found}


def interaction_object(
    here: InChannel, record: InteractionRecord, application_id: int, token: str, locale: str
) -> Json:
    """Return an interaction of the caller, without `data` and `message`."""
    guild, user = here.snapshot.guild, here.world.user(record.user_id)
    shown: Json = {
        "id": str(record.id),
        "application_id": str(application_id),
        "type": record.type,
        "token": token,
        "version": 1,
        "channel_id": str(here.channel.id),
        "channel": _channel(here, here.channel),
        "locale": locale,
        "app_permissions": str(app_permissions(here, application_id)),
        "entitlements": [],
        "entitlement_sku_ids": [],
        "authorizing_integration_owners": record.owners,
        "context": IN_DM_WITH_BOT if guild is None else IN_GUILD,
        "attachment_size_limit": here.world.settings.media.file_bytes,
    }
    if guild is None or here.member is None:
        return shown | {"user": user_json(user)}
    return shown | {
        "guild_id": str(guild.id),
        "guild": {
            "id": str(guild.id),
            "locale": guild.preferred_locale,
            "features": guild.features,
        },
        "guild_locale": guild.preferred_locale,
        "member": _with_permissions(member_object(here.member, user), here.permissions),
    }


def _channel(here: InChannel, channel: Channel) -> object:
    """Return a channel as the bot would see it. In a guild, it has the caller's permissions."""
    world = here.world
    last_id = world.log.last_id(channel.id)
    if here.snapshot.guild is None:
        return private_channel_object(channel, [world.user(here.who.user_id)], last_id)
    thread = here.snapshot.thread(channel.id)
    shown = channel_object(channel, last_id) if thread is None else thread_object(thread, last_id)
    return _with_permissions(shown, here.permissions_in(channel))


def _with_permissions(shown: object, bits: int) -> Raw:
    """Return an object as JSON with one more key, `permissions`."""
    return Raw(b'%s,"permissions":"%d"}' % (encode(shown)[:-1], bits))
