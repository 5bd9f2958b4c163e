"""Runs `make demo-cluster`: three nodes on loopback addresses, which the user can kill."""

import asyncio
import subprocess
import sys
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from threading import Thread

import click
import pytest

from tests.support.cluster.nodes import Node, cluster, wait_balanced
from tests.support.cluster.outages import START_TIMEOUT_S, kill, start_all
from tests.support.services.s3 import S3Server


def start_cluster(stack: ExitStack, folder: Path, port: int) -> list[Node]:
    """Start the engines and the nodes. `stack` stops them."""
    click.echo("Starting PostgreSQL, Cassandra, Valkey, S3 and three nodes (a minute or two)...")
    s3 = S3Server(folder)
    stack.callback(s3.kill)
    try:
        nodes = asyncio.run(cluster(folder, s3, count=3))
    except pytest.skip.Exception as error:
        remedy = "Run `sudo packaging/test-deps.sh cluster --system-only`, and try again."
        raise click.ClickException(f"{error}. {remedy}") from None
    for node in nodes:
        node.port = port
        node.env["HEARTH_HTTP_PUBLIC_URL"] = nodes[0].url
        stack.callback(kill, node)
    nodes[0].start()
    for step in (start_all, wait_balanced):
        asyncio.run(asyncio.wait_for(step(nodes), START_TIMEOUT_S))
    return nodes


async def operate(nodes: Sequence[Node]) -> None:
    """Show the cluster's status, and kill or restart the nodes that the user picks."""
    loop, lines = asyncio.get_running_loop(), asyncio.Queue[str]()

    def read_input() -> None:
        # Buffered input would hold a lock that blocks the interpreter's shutdown.
        with open(sys.stdin.fileno(), "rb", buffering=0, closefd=False) as keyboard:
            for line in keyboard:
                loop.call_soon_threadsafe(lines.put_nowait, line.decode(errors="replace").strip())

    Thread(target=read_input, daemon=True).start()
    click.echo(f"The other nodes are at {nodes[1].url} and {nodes[2].url}.")
    click.echo(f"The logs are in {nodes[0].log.parent}.")
    while True:
        await wait_balanced([node for node in nodes if node.process])
        click.echo(f"\n{await asyncio.to_thread(_status, nodes[0])}")
        click.echo("Enter 2 or 3 to kill or restart that node, or nothing to refresh.")
        if (choice := await lines.get()) in ("2", "3"):
            node = nodes[int(choice) - 1]
            if node.process:
                click.echo(f"Killing node{choice}, and waiting for the others to take over...")
                await asyncio.to_thread(kill, node)
            else:
                click.echo(f"Starting node{choice}, and waiting for it to take its partitions...")
                await start_all([node])


def _status(node: Node) -> str:
    command = sys.executable, "-m", "hearth", "cluster", "--data", node.data
    done = subprocess.run(command, env=node.env, capture_output=True, text=True)
    return done.stdout + done.stderr
