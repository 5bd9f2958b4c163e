"""`hearth bot run` and `hearth bot relay`: the two ways to connect a program to the relay."""

import asyncio
import logging
import os
import signal
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path

import click
from yarl import URL

from hearth.commands.bot.options import (
    TOKEN_VARIABLE,
    server_ca_option,
    server_option,
    token_option,
)
from hearth.commands.bot.program import Program, exit_like
from hearth.net.bot_relay.certificates import IDENTITY_FILE
from hearth.net.bot_relay.launcher import serve_on_loopback
from hearth.net.bot_relay.outer_proxy import ProxySettingError
from hearth.net.bot_relay.relay import Relay
from hearth.net.bot_relay.sidecar import Sidecar, prepare_volume
from hearth.net.bot_relay.tokens import BotToken
from hearth.net.bot_relay.upstream import RelayError, ServerDownError, Upstream
from hearth.util.hosts import is_private
from hearth.util.scratch import scratch_directory

logger = logging.getLogger(__name__)

_UNSUPPORTED = {
    **dict.fromkeys(["java", "mvn", "mvnw", "gradle", "gradlew", ".jar"], "Java"),
    **dict.fromkeys(["dotnet", "mono"], ".NET"),
    **dict.fromkeys(["docker", "docker-compose", "podman", "podman-compose"], "containers"),
    "bun": "Bun",
    "deno": "Deno",
}
"""Commands and file types whose connections would bypass the relay."""

_USE_SIDECAR = (
    "`hearth bot run` supports Python (without -E, -I or -S), Node and Go. For anything else, use"
    " the Compose sidecar, `hearth bot relay`. The application's page has its Compose file."
)
_CHECK_WIRING = (
    "Check that the bot shares the relay's network, and has the volume and certificate variables"
    " from the Compose file. A program with built-in CAs needs its base URLs changed instead."
)


@asynccontextmanager
async def _open_relay(
    server: URL, server_ca: bytes, token: BotToken | None, remedy: str, *, may_be_down: bool = False
) -> AsyncGenerator[Relay]:
    logging.basicConfig(format="hearth: %(message)s", level=logging.INFO)
    # Its messages about malformed requests quote them, tokens included.
    logging.getLogger("aiohttp").setLevel(logging.CRITICAL)
    if server.scheme == "http" and "." in (host := server.host or "") and not is_private(host):
        logger.warning("%s doesn't use HTTPS, so the token is sent unencrypted.", server)
    try:
        upstream = Upstream(server, server_ca)
    except ProxySettingError as error:
        raise click.ClickException(str(error)) from None
    try:
        try:
            await upstream.verify(token)
        except ServerDownError as error:
            if not may_be_down:
                raise
            logger.warning("%s", error)
        if token is None:
            logger.warning("No token was given. Bots need %s or --token-file.", TOKEN_VARIABLE)
        else:
            logger.info("Stand-in token for the bot's configuration: %s", token.stand_in)
        yield Relay(upstream, token, remedy)
    except (RelayError, ProxySettingError) as error:
        raise click.ClickException(str(error)) from None
    except OSError as error:
        raise click.ClickException(f"Cannot start the relay: {error}") from None
    finally:
        await upstream.session.close()


@click.command(context_settings={"allow_interspersed_args": False})
@server_option
@server_ca_option
@token_option
@click.argument("command", nargs=-1, required=True)
def run(server: URL, server_ca: bytes, token: BotToken | None, command: tuple[str, ...]) -> None:
    """Run an unmodified Python, Node or Go bot against a Hearth server.

    COMMAND reaches Hearth under Discord's hostnames. Wherever its arguments or environment contain
    the real token, it gets a stand-in that is useless to Discord.
    """
    executable = Path(command[0])
    if runtime := _UNSUPPORTED.get(executable.name) or _UNSUPPORTED.get(executable.suffix):
        raise click.ClickException(f"This command cannot relay {runtime}. {_USE_SIDECAR}")
    if not hasattr(signal, "sigwaitinfo"):
        raise click.ClickException("This command needs Linux. Use the sidecar, `hearth bot relay`.")
    env = dict(os.environ)
    if token is not None:
        command = tuple(map(token.conceal, command))
        env = {name: token.conceal(value) for name, value in env.items()}
        env[TOKEN_VARIABLE] = token.stand_in
    program = Program(command, click.get_current_context().meta["umask"])

    async def main(directory: Path) -> int:
        program.forward_signals()
        async with _open_relay(server, server_ca, token, _USE_SIDECAR) as relay:
            status = await program.run(env | await serve_on_loopback(relay, directory, server_ca))
            relay.report_silence(has_failed=status > 0)
            await relay.drain()
            return status

    with scratch_directory() as directory:
        try:
            status = asyncio.run(main(directory))
        except asyncio.CancelledError:
            status = -program.interrupted_by
    exit_like(status)


@click.command("relay")
@server_option
@server_ca_option
@token_option
@click.option(
    "--client",
    "clients",
    metavar="HOST",
    multiple=True,
    required=True,
    help="Hostname or address of the bot's container. Can be repeated.",
)
@click.option(
    "--directory",
    type=click.Path(file_okay=False, path_type=Path),
    required=True,
    help="Volume for the certificate, and for the trust stores that the bot reads.",
)
def run_sidecar(
    server: URL, server_ca: bytes, token: BotToken | None, clients: tuple[str, ...], directory: Path
) -> None:
    """Run the relay as a sidecar for a bot's container, on port 443."""
    # After a reboot, the bot already runs. Without the relay, it would reach the real Discord.
    has_run = os.access(directory / IDENTITY_FILE, os.F_OK)

    async def main() -> None:
        async with _open_relay(
            server, server_ca, token, _CHECK_WIRING, may_be_down=has_run
        ) as relay:
            prepare_volume(directory, server_ca)
            await Sidecar(relay, clients).listen(directory)
            stopped = asyncio.Event()
            for number in (signal.SIGINT, signal.SIGTERM):
                asyncio.get_running_loop().add_signal_handler(number, stopped.set)
            logger.info("Relaying %s to %s.", ", ".join(clients), server)
            await stopped.wait()

    asyncio.run(main())
