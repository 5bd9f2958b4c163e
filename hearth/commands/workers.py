"""`hearth serve` with several workers: starts the supervisor, and gives each child its role."""

import os
from collections.abc import Callable, Sequence
from importlib import import_module

import click

from hearth.commands.config import report_errors
from hearth.config import Config
from hearth.server.workers.reexec import count_running_workers
from hearth.server.workers.supervisor import LEADER_SLOT, Supervisor, Worker
from hearth.util import kept_sockets
from hearth.util.cgroups import count_usable_cores

_READY, _CLAIM = "ready ", "claim "


def get_worker_count(config: Config) -> int:
    """Return the number of workers that the settings ask for."""
    configured = config.server.workers
    if configured != "auto":
        return configured
    # A reload must keep the workers that were started without regard to a CPU quota.
    if (running := count_running_workers()) == len(os.sched_getaffinity(0)):
        return running
    return count_usable_cores()


def serve_with_workers(
    config: Config,
    count: int,
    ready: Callable[[str], None],
    claim: Callable[[str], None],
    set_up: Callable[[Worker], int] | None = None,
) -> int:
    """Serve with `count` workers until SIGTERM or SIGINT, and return the exit code.

    `ready` receives each URL, and `claim` a claim link if there are no accounts. On a new server,
    the first leader runs `set_up`, which returns its exit code.
    """
    from hearth.net.rest.static import preload_assets
    from hearth.server.run import run, serve
    from hearth.server.upgrades.dry_run import check_start
    from hearth.server.upgrades.restart import DRY_RUN_OUTPUT
    from hearth.server.workers.reexec import TopologyChangedError, is_dry_run, read_handover
    from hearth.server.workers.worker import serve_worker
    from hearth.store.metadata.backends import import_postgres

    try:
        handoff = read_handover(config.http.listen, count)
    except TopologyChangedError:
        raise click.ClickException(
            "http.listen or server.workers has changed. Stop the server and start it again."
        ) from None
    if is_dry_run():
        check_start(config, is_cold_start=handoff is None)
        click.echo(DRY_RUN_OUTPUT)
        return 0

    preload_assets()
    is_node = config.cluster.address is not None
    if is_node:
        import_postgres()  # Says how to install the driver, which the next import needs.
        import_module("hearth.server.cluster.worker")  # Import before forking, to share the memory.

    def work(worker: Worker) -> int:
        try:
            with report_errors(config):
                if is_node:
                    run(lambda: _serve_in_cluster(config, worker, ready, claim))
                elif (
                    set_up is not None and worker.number == LEADER_SLOT and not worker.running_peers
                ):
                    return set_up(worker)
                elif worker.number == LEADER_SLOT:
                    run(
                        lambda: serve(
                            config,
                            lambda address: worker.report_status(_READY + address),
                            lambda link: worker.report_status(_CLAIM + link),
                            worker,
                        )
                    )
                else:
                    run(lambda: serve_worker(config, worker))
        except click.ClickException as error:
            error.show()
            return error.exit_code
        return 0

    def on_status(lines: Sequence[str]) -> None:
        for line in lines:
            if line.startswith(_CLAIM):
                claim(line.removeprefix(_CLAIM))
        for line in lines:
            if line.startswith(_READY):
                ready(line.removeprefix(_READY))

    supervisor = Supervisor(config.http.listen, count, work, handoff, is_node=is_node)
    kept_sockets.close_unclaimed()  # Every child would hold them.
    return supervisor.run(on_status)


async def _serve_in_cluster(
    config: Config, worker: Worker, ready: Callable[[str], None], claim: Callable[[str], None]
) -> None:
    """Run one process of a node. It prints directly, since joining can take a long time."""
    from hearth.server.cluster.node import serve_node
    from hearth.server.cluster.worker import serve_node_worker

    if worker.slot == LEADER_SLOT:
        await serve_node(config, claim, worker)
    elif worker.slot == LEADER_SLOT + 1 and not worker.replaces:
        await serve_node_worker(config, worker, lambda url: click.echo(f"waiting {url}"), ready)
    else:
        await serve_node_worker(config, worker, lambda url: None, lambda url: None)
