"""`hearth serve` with several workers: what the launcher says, and what each worker does."""

import os
from collections.abc import Callable, Sequence
from importlib import import_module

import click

from hearth.commands.settings import failures
from hearth.config import Config
from hearth.server.crew import OWNER, Crew, Worker

_READY, _CLAIM = "ready ", "claim "


def workers_of(config: Config) -> int:
    """Return the number of workers that the settings ask for."""
    wanted = config.server.workers
    return len(os.sched_getaffinity(0)) if wanted == "auto" else wanted


def serve_with_workers(
    config: Config,
    count: int,
    ready: Callable[[str], None],
    claim: Callable[[str], None],
    set_up: Callable[[Worker], int] | None = None,
) -> int:
    """Serve with `count` workers until SIGTERM or SIGINT; return the exit code.

    `ready` gets each address, and `claim` a claim link if nobody can log in yet. On a new server,
    the first owner runs `set_up`, which returns its exit code.
    """
    from hearth.net.rest.static import read_assets
    from hearth.server.door import serve_door
    from hearth.server.run import run, serve
    from hearth.server.succession import Changed, is_trial, legacy
    from hearth.server.upgrades import try_upgrade
    from hearth.store.metadata import postgres

    try:
        left = legacy(config.http.listen, count)
    except Changed:
        raise click.ClickException(
            "[http] listen or [server] workers has changed. Stop the server and start it again."
        ) from None
    if is_trial():
        try_upgrade(config)
        return 0

    read_assets()
    is_node = config.cluster.address is not None
    if is_node:
        postgres()  # Says how to install the driver, which the next import needs.
        import_module("hearth.server.node_door")  # All processes then share its memory.

    def work(worker: Worker) -> int:
        try:
            with failures(config):
                if is_node:
                    run(lambda: _serve_in_cluster(config, worker, ready, claim))
                elif set_up is not None and worker.number == OWNER and not worker.others:
                    return set_up(worker)
                elif worker.number == OWNER:
                    run(
                        lambda: serve(
                            config,
                            lambda address: worker.say(_READY + address),
                            lambda link: worker.say(_CLAIM + link),
                            worker,
                        )
                    )
                else:
                    run(lambda: serve_door(config, worker))
        except click.ClickException as error:
            error.show()
            return error.exit_code
        return 0

    def tell(said: Sequence[str]) -> None:
        for line in said:
            if line.startswith(_CLAIM):
                claim(line.removeprefix(_CLAIM))
        for line in said:
            if line.startswith(_READY):
                ready(line.removeprefix(_READY))

    return Crew(config.http.listen, count, work, left, node=is_node).run(tell)


async def _serve_in_cluster(
    config: Config, worker: Worker, ready: Callable[[str], None], claim: Callable[[str], None]
) -> None:
    """Run one process of a node. It prints by itself, because an owner can come much later."""
    from hearth.server.node import serve_node
    from hearth.server.node_door import serve_node_door

    if worker.place == OWNER:
        await serve_node(config, claim, worker)
    elif worker.place == OWNER + 1 and not worker.replaces:
        await serve_node_door(config, worker, lambda url: click.echo(f"waiting {url}"), ready)
    else:
        await serve_node_door(config, worker, lambda url: None, lambda url: None)
