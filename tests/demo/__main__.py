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

from tests.demo.community import create_demo
from tests.demo.content import MEMBER, OWNER
from tests.support.harness import PASSWORD, Server


async def serve(server: Server, wait: Callable[[], Awaitable[object]]) -> None:
    """Fill the server, and keep some members online until the program is interrupted."""
    click.echo("Creating the demo community...")
    demo = await create_demo(server)
    async with demo.online():
        click.echo(f"\nOpen {server.url} and log in with the password '{PASSWORD}':")
        click.echo(f"  {OWNER} owns the community and operates the server")
        click.echo(f"  {MEMBER} is an ordinary member")
        click.echo("Ctrl+C stops the demo and deletes its data.")
        await wait()


@click.command()
@click.option("--port", type=click.IntRange(1, 65535), default=8080, show_default=True)
@click.option("--cluster", is_flag=True, help="Run three nodes and their storage engines.")
def main(port: int, cluster: bool) -> None:
    """Start a temporary server with a demo community."""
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
            asyncio.run(serve(nodes[0], partial(operate, nodes)))
        else:
            server = Server(folder / "data", port=port).start()
            stack.callback(server.stop)
            asyncio.run(serve(server, asyncio.Event().wait))


if __name__ == "__main__":
    main()
