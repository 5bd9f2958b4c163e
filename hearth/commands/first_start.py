"""`hearth serve` on a new server: decides whether it has a setup page, and prints its link."""

import os
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from urllib.parse import urlsplit

import click
from msgspec.structs import replace

from hearth.config import Config
from hearth.config.derived import CHOSEN, Values, leaves_reach_open
from hearth.edge.addresses import LOOPBACK
from hearth.edge.hosts import is_private, place_of
from hearth.store.whole import has_data

PENDING = "setup.pending"
"""File in the data directory from the first start with a setup page until the first account."""


def offers_setup(config: Config, own: Values) -> bool:
    """Return whether this start has a setup page. `own` are the settings of the operator.

    The page opens a port to other machines. A server that an earlier version has run, or whose
    settings name its addresses, never gets it.
    """
    data, storage = config.server.data, config.storage
    inherits = os.environ.get("LISTEN_PID") == str(os.getpid())
    if not config.setup.enabled or inherits or not leaves_reach_open(own):
        return False
    if (data / PENDING).exists():
        return True
    # A database elsewhere can have data that this directory knows nothing of.
    return not has_data(data) and storage.metadata is None and storage.messages is None


def serve_with_setup(
    read: Callable[[], Config], ready: Callable[[str], None], claim: Callable[[str], None]
) -> int:
    """Serve until SIGTERM or SIGINT; return the exit code.

    After each choice, continue with the settings of `read`. Of several workers, only the first one
    runs until the page has closed.
    """
    from hearth.commands.workers import serve_with_workers, workers_of
    from hearth.server.crew import AGAIN, Worker
    from hearth.server.run import Stop, run, serve
    from hearth.server.setup import Setup

    first, code = True, AGAIN

    def ready_again(address: str) -> None:
        with suppress(BrokenPipeError):  # A script may have read the first line only.
            ready(address)

    def serve_once(config: Config, worker: Worker | None = None) -> int:
        stops: list[Stop] = []

        async def main() -> None:
            stops.append(stop := Stop(worker))
            closed = (lambda: None) if worker is None else worker.up
            setup = Setup(config, config.server.data / PENDING, _tell if first else None, closed)
            say = ready if first else ready_again
            await serve(config, say, claim, worker, stop=stop, setup=setup)

        run(main)
        return AGAIN if stops[0].again else 0

    while code == AGAIN:
        config = _settings_for_setup(read())
        if first:
            config.server.data.mkdir(mode=0o700, parents=True, exist_ok=True)
            (config.server.data / PENDING).touch(0o600)
        if (count := workers_of(config)) == 1:
            code = serve_once(config)
        else:
            code = serve_with_workers(config, count, ready, claim, partial(serve_once, config))
        first = False
    return code


def _settings_for_setup(config: Config) -> Config:
    """Return the settings with the address that a server has until a choice is made."""
    if (config.server.data / CHOSEN).exists():
        return config
    here = (place_of(LOOPBACK, config.setup.port),)
    return replace(config, http=replace(config.http, listen=here))


def _tell(page: str, claim: str) -> None:
    """Print the link to the setup page, and the same code as a claim link."""
    lines = ["", "Set up your server with this link. It is valid for a day:", "", f"    {page}", ""]
    host = urlsplit(page).hostname or LOOPBACK
    if host != LOOPBACK:
        lines.append("It also works from another device.")
        if is_private(host):
            lines[-1] += f" From another network, replace {host} with the public address."
    else:
        lines.append(
            "It works on this machine only. For other devices, connect this machine to their"
            " network and restart, or set [setup] host to its address."
        )
    if urlsplit(claim).hostname == LOOPBACK:
        lines.append(f"To try Hearth on this machine only, create your account here: {claim}")
    # Scripts read standard output, and the log is kept, so the link goes to neither.
    click.echo("\n".join([*lines, ""]), err=True)
