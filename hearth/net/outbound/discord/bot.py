"""The import bot's identity, intents and channel permissions."""

from msgspec import Struct

from hearth.core.bots.models import PRIVILEGED_INTENT_FLAGS
from hearth.core.guilds.channels import ChannelType
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild
from hearth.core.imports.ports import ImportSourceError
from hearth.core.permissions import DISCORD_PERMISSIONS, P
from hearth.net.outbound.discord.api import DiscordApi, DiscordRejectedError
from hearth.net.outbound.discord.parsing import get_id, get_int

READ_PERMISSIONS = P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY

IMPORT_PERMISSIONS = READ_PERMISSIONS | P.CONNECT | P.MANAGE_THREADS | P.BAN_MEMBERS
"""Permissions for a complete import, including voice channel chat, private threads and bans."""

REQUIRED_INTENTS = {
    "MESSAGE_CONTENT": "content_intent_missing",
    "GUILD_MEMBERS": "members_intent_missing",
}
"""The privileged intents that an import needs, with the reason if one is off."""


class ImportBot(Struct, frozen=True, kw_only=True):
    """The bot that a token belongs to."""

    id: int
    name: str
    application_id: int
    missing_intents: list[str]

    def require_intents(self) -> None:
        """Raise `ImportSourceError` if the bot cannot read message content or list members."""
        for name in self.missing_intents:
            raise ImportSourceError(REQUIRED_INTENTS[name], self.name)


async def fetch_bot(api: DiscordApi) -> ImportBot:
    """Fetch the token's bot. Raises `ImportSourceError`, including for user tokens."""
    try:
        user = await api.get_object("/users/@me")
        if user.get("bot") is not True:
            raise ImportSourceError("token_of_person")
        application = await api.get_object("/applications/@me")
    except DiscordRejectedError as denied:
        raise ImportSourceError("source_strange", f"HTTP {denied.status}") from None
    flags = get_int(application, "flags")
    return ImportBot(
        id=get_id(user),
        name=str(user.get("username", ""))[:100],
        application_id=get_id(application),
        missing_intents=[
            name for name in REQUIRED_INTENTS if not flags & PRIVILEGED_INTENT_FLAGS[name]
        ],
    )


def compute_source_permissions(
    guild: ForeignGuild, channel: ForeignChannel | None, user_id: int, roles: list[int]
) -> int:
    """Return the permissions of a member at the source: in a channel, or in the whole guild."""
    bits = 0
    for role in guild.roles:
        if role.id == guild.id or role.id in roles:
            bits |= role.permissions
    if bits & P.ADMINISTRATOR or user_id == guild.owner_id:
        return DISCORD_PERMISSIONS
    overwrites = (channel and channel.permission_overwrites) or []
    for target_ids in ([guild.id], roles, [user_id]):
        allow = deny = 0
        for overwrite in overwrites:
            if overwrite.id in target_ids:
                allow, deny = allow | overwrite.allow, deny | overwrite.deny
        bits = bits & ~deny | allow
    return bits


def can_read(channel: ForeignChannel, bits: int) -> bool:
    """Return whether these permissions allow reading a channel's history.

    We must check this ourselves: without READ_MESSAGE_HISTORY, Discord returns empty pages instead
    of an error.
    """
    voice = channel.type in (ChannelType.GUILD_VOICE, ChannelType.GUILD_STAGE_VOICE)
    needed = READ_PERMISSIONS | P.CONNECT if voice else READ_PERMISSIONS
    return bits & needed == needed
