"""The `hearth bot` group, and its commands that don't load the relay."""

import socket

import click

from hearth.commands.bot.options import TOKEN_VARIABLE, token_option
from hearth.commands.lazy import LazyCommands
from hearth.net.bot_relay.hosts import SIDECAR_PORT
from hearth.net.bot_relay.tokens import BotToken

_COMMANDS = {
    "map-ids": "bot.map_ids:map_ids",
    "relay": "bot.relay:run_sidecar",
    "run": "bot.relay:run",
}


@click.group(commands=LazyCommands(_COMMANDS))
def bot() -> None:
    """Run ready-made Discord bots against a Hearth server."""


@bot.command("token")
@token_option
def print_token(token: BotToken | None) -> None:
    """Print the stand-in token for a bot's configuration."""
    if token is None:
        raise click.UsageError(f"Pass the real token in {TOKEN_VARIABLE} or with --token-file.")
    click.echo(token.stand_in)


@bot.command()
def health() -> None:
    """Exit with 0 if the sidecar in this container is listening."""
    try:
        socket.create_connection(("127.0.0.1", SIDECAR_PORT), timeout=5).close()
    except OSError:
        raise click.ClickException("The relay isn't listening.") from None
