"""The section that says where imports come from."""

from typing import Annotated

from msgspec import Meta, Struct

from hearth.config.sso import ClientId, ClientSecret
from hearth.config.values import Boolean, Origin

RequestRate = Annotated[int, Meta(ge=1, le=10_000, description="a number from 1 to 10000")]


class ImportsConfig(Struct, frozen=True, kw_only=True):
    """[Imports](import.md) of communities from other services."""

    discord_client_id: ClientId | None = None
    """The client ID of your application at Discord. With it and its secret, people can
    [log in with Discord](import.md#authors-and-their-claims) to claim their messages."""

    discord_client_secret: ClientSecret | None = None
    """The client secret of that application. The environment variable keeps it out of the settings
    file."""

    discord_url: Origin = "https://discord.com"
    """The address of Discord's API and login page. Bot tokens are sent there. Change it only to try
    an import with a stand-in."""

    discord_files_url: Origin = "https://cdn.discordapp.com"
    """The address of Discord's images, emojis and stickers."""

    requests_per_second: RequestRate = 40
    """The most requests that Hearth sends with one bot token in a second. Discord allows 50 to most
    bots. Lower the number if another program uses the same bot."""

    slack_files: Boolean = True
    """Whether an import from Slack downloads attachments and profile images from Slack's file
    hosts, and GIFs from Giphy's. Turn it off on a server that cannot reach them.
    """

    slack_files_url: Origin | None = None
    """An address that gets the requests for Slack's file hosts. Set it only to try an import with a
    stand-in."""
