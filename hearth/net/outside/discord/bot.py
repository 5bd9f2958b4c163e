"""The owner's bot: who it is, which intents it has, and which channels it can read."""

from msgspec import Struct

from hearth.core.imports.foreign import ForeignChannel, ForeignGuild
from hearth.core.models.applications import PRIVILEGED
from hearth.core.models.channels import ChannelType
from hearth.core.permissions import ALL, P
from hearth.core.ports.imports import SourceFailed
from hearth.net.outside.discord.api import Api, Denied
from hearth.net.outside.discord.reading import amount, id_of

READING = P.VIEW_CHANNEL | P.READ_MESSAGE_HISTORY

NEEDED = READING | P.CONNECT | P.MANAGE_THREADS | P.BAN_MEMBERS
"""The permissions for a whole import: also the chat of voice channels, private threads and bans."""

INTENTS = {"MESSAGE_CONTENT": "content_intent_missing", "GUILD_MEMBERS": "members_intent_missing"}
"""The privileged intents that an import needs, with the reason if one is off."""


class Bot(Struct, frozen=True, kw_only=True):
    """The bot that a token belongs to."""

    id: int
    name: str
    application_id: int
    missing_intents: list[str]

    def require_intents(self) -> None:
        """Raise `SourceFailed` if messages would arrive without text, or members not at all."""
        for name in self.missing_intents:
            raise SourceFailed(INTENTS[name], self.name)


async def find_bot(api: Api) -> Bot:
    """Return the bot of the API's token. Raises `SourceFailed`, also for a person's token."""
    try:
        user = await api.one("/users/@me")
        if user.get("bot") is not True:
            raise SourceFailed("token_of_person")
        application = await api.one("/applications/@me")
    except Denied as denied:
        raise SourceFailed("source_strange", f"HTTP {denied.status}") from None
    flags = amount(application, "flags")
    return Bot(
        id=id_of(user),
        name=str(user.get("username", ""))[:100],
        application_id=id_of(application),
        missing_intents=[name for name in INTENTS if not flags & PRIVILEGED[name]],
    )


def permissions_in(
    guild: ForeignGuild, channel: ForeignChannel | None, user_id: int, roles: list[int]
) -> int:
    """Return the permissions of a member at the source: in a channel, or in the whole guild."""
    bits = 0
    for role in guild.roles:
        if role.id == guild.id or role.id in roles:
            bits |= role.permissions
    if bits & P.ADMINISTRATOR or user_id == guild.owner_id:
        return ALL
    overwrites = (channel and channel.permission_overwrites) or []
    for level in ([guild.id], roles, [user_id]):
        allow = deny = 0
        for each in overwrites:
            if each.id in level:
                allow, deny = allow | each.allow, deny | each.deny
        bits = bits & ~deny | allow
    return bits


def can_read(channel: ForeignChannel, bits: int) -> bool:
    """Return whether these permissions give a channel's history.

    Without READ_MESSAGE_HISTORY, Discord sends empty pages and no error. So Hearth must know.
    """
    voice = channel.type in (ChannelType.GUILD_VOICE, ChannelType.GUILD_STAGE_VOICE)
    needed = READING | P.CONNECT if voice else READING
    return bits & needed == needed
