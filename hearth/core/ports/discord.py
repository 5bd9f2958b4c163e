"""The port to Discord's API, for the owner's own bot. Another Hearth can stand in its place."""

from typing import Protocol

from msgspec import Struct

from hearth.core.imports.foreign import ForeignUser
from hearth.core.imports.state import SourceWish
from hearth.core.ports.imports import Source, SourceFailed


class BotCommunity(Struct, kw_only=True):
    """A community that a bot is in. `lacks` names the permissions that a whole import needs."""

    id: str
    name: str
    members: int | None
    administrator: bool
    lacks: list[str]


class BotReport(Struct, kw_only=True):
    """A bot, its communities, and the links that add it to another one.

    `invite_url` asks for the least permissions. With `administrator_invite_url`, the bot also reads
    private channels. `missing_intents` has MESSAGE_CONTENT and GUILD_MEMBERS until they are on.
    """

    id: str
    name: str
    invite_url: str
    administrator_invite_url: str
    missing_intents: list[str]
    communities: list[BotCommunity]


class Discord(Protocol):
    """Requests to Discord, or to the Hearth at `address`. Each can raise `SourceFailed`."""

    def source(self, token: str, guild_id: int, address: str | None = None) -> Source:
        """Return a community as the source of an import. Nothing is requested yet."""
        ...

    async def describe_bot(self, token: str, address: str | None = None) -> BotReport:
        """Return the bot that a token belongs to."""
        ...

    async def send_direct(
        self, token: str, user_id: int, text: str, address: str | None = None
    ) -> None:
        """Send a direct message. The reason is "direct_refused" if the person accepts none."""
        ...

    async def post(self, token: str, channel_id: int, text: str, address: str | None = None) -> int:
        """Post a message that mentions nobody, and return its ID.

        The reason is "post_refused" if the bot cannot write in the channel.
        """
        ...

    def login_url(self, client_id: str, redirect_uri: str, state: str) -> str:
        """Return the page where a person allows an application to learn who they are."""
        ...

    async def identify(
        self, client_id: str, client_secret: str, redirect_uri: str, code: str
    ) -> ForeignUser:
        """Return the person who came back from that page with `code`.

        The reason is "login_refused" for a bad code, and "application_refused" for a bad secret.
        """
        ...


async def source_by_bot(discord: Discord, wish: SourceWish) -> Source:
    """Return the community that `wish` names, or else the only one that its bot is in."""
    guild_id = wish.guild_id
    if guild_id is None:
        bot = await discord.describe_bot(wish.token, wish.address)
        if len(bot.communities) != 1:
            reason = "community_not_chosen" if bot.communities else "bot_not_in_community"
            raise SourceFailed(
                reason, ", ".join(f"{c.name} ({c.id})" for c in bot.communities[:10])
            )
        guild_id = int(bot.communities[0].id)
    return discord.source(wish.token, guild_id, wish.address)


def no_discord() -> Discord:
    """Refuse, in a process that sends no requests."""
    raise SourceFailed("source_unreachable")
