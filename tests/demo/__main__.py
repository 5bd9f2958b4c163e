"""Runs `make demo`: a temporary server with the demo community, for this machine only."""

import asyncio
import signal
import socket
import tempfile
from collections.abc import Awaitable, Callable
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path

import click

from tests.demo.busy import make_busy
from tests.demo.community import create_demo
from tests.demo.content import MEMBER, OWNER
from tests.support.harness import PASSWORD, Server
from tests.support.lived_in.cache import copy_lived_in
from tests.support.lived_in.model import ACCOUNTS, FULL


async def serve(server: Server, wait: Callable[[], Awaitable[object]], *, busy: bool) -> None:
    """Fill the server, and keep some members online until the program is interrupted."""
    click.echo("Creating the demo community...")
    demo = await create_demo(server)
    async with demo.online():
        if busy:
            await make_busy(server, demo, MEMBER)
        accounts = {
            OWNER: "owns the community and operates the server",
            MEMBER: "is an ordinary member",
        }
        print_logins(server, accounts)
        await wait()


def serve_lived_in(stack: ExitStack, server: Server) -> None:
    """Serve the lived-in server at full size until the program is interrupted."""
    click.echo("Preparing the lived-in server. Unless it is cached, this takes a few minutes...")
    copy_lived_in(server.data, FULL)
    stack.callback(server.start().stop)
    print_logins(server, ACCOUNTS)
    signal.pause()


def print_logins(server: Server, accounts: dict[str, str]) -> None:
    """Say where to log in, and as whom."""
    click.echo(f"\nOpen {server.url} and log in with the password '{PASSWORD}':")
    for name, description in accounts.items():
        click.echo(f"  {name} {description}")
    click.echo("Ctrl+C stops the demo and deletes its data.")


@click.command()
@click.option("--port", type=click.IntRange(1, 65535), default=8080, show_default=True)
@click.option("--cluster", is_flag=True, help="Run three nodes and their storage engines.")
@click.option("--lived-in", is_flag=True, help="Serve three years of data and 100,000 members.")
@click.option("--busy", is_flag=True, help="Give the member 20 communities and 300 DMs.")
def main(port: int, cluster: bool, lived_in: bool, busy: bool) -> None:
    """Start a temporary server with a demo community."""
    if cluster and lived_in:
        raise click.UsageError("The lived-in server has only one node. Use make demo.")
    try:
        socket.create_server(("127.0.0.1", port)).close()
    except OSError as error:
        target = "demo-cluster" if cluster else "demo"
        raise click.ClickException(
            f"Port {port} is not available. Choose another one: make {target} ARGS='--port 9000'"
        ) from error
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    with suppress(KeyboardInterrupt), ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="hearth-demo-")))
        if cluster:
            from tests.demo.cluster import operate, start_cluster  # Needs the test dependencies.

            nodes = start_cluster(stack, folder, port)
            asyncio.run(serve(nodes[0], partial(operate, nodes), busy=busy))
        elif lived_in:
            serve_lived_in(stack, Server(folder / "data", port=port))
        else:
            server = Server(folder / "data", port=port).start()
            stack.callback(server.stop)
            asyncio.run(serve(server, asyncio.Event().wait, busy=busy))


if __name__ == "__main__":
    main()
