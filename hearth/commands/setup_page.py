"""`hearth serve` on a new server: offers the setup page and prints its code."""

import os
from collections.abc import Callable
from contextlib import suppress
from functools import partial

import click
from msgspec.structs import replace

from hearth.config import Config
from hearth.config.derived import SETUP_CHOICE_FILE, ConfigValues, is_network_unconfigured
from hearth.store.data_directory import has_data
from hearth.util.addresses import LOOPBACK
from hearth.util.hosts import format_host_port

SETUP_PENDING_FILE = "setup.pending"
"""Marker file that exists from the first start with a setup page until the first account."""


def should_offer_setup(config: Config, explicit: ConfigValues) -> bool:
    """Return whether to offer the setup page. `explicit` are the values that the operator set.

    The page opens a port to other machines. It is therefore never offered for existing data, or if
    the configuration already sets the addresses.
    """
    data, storage = config.server.data, config.storage
    inherits = os.environ.get("LISTEN_PID") == str(os.getpid())
    if not config.setup.enabled or inherits or not is_network_unconfigured(explicit):
        return False
    if (data / SETUP_PENDING_FILE).exists():
        return True
    # An external database may hold data even if this directory is empty.
    return not has_data(data) and storage.metadata is None and storage.messages is None


def serve_with_setup(
    read: Callable[[], Config], ready: Callable[[str], None], claim: Callable[[str], None]
) -> int:
    """Serve until SIGTERM or SIGINT, and return the exit code.

    After each choice on the page, restart with the configuration from `read`. Workers start only
    after the page has closed.
    """
    from hearth.commands.workers import get_worker_count, serve_with_workers
    from hearth.server.run import run, serve
    from hearth.server.shutdown import StopSignal
    from hearth.server.tls.setup_page import SetupPage
    from hearth.server.upgrades.restart import continue_after_stop
    from hearth.server.workers.supervisor import EXIT_RESTART, Worker

    first, code = True, EXIT_RESTART

    def serve_once(config: Config, worker: Worker | None = None) -> int:
        stops: list[StopSignal] = []

        async def main() -> None:
            stops.append(stop := StopSignal(worker))
            closed = (lambda: None) if worker is None else worker.signal_ready
            pending = config.server.data / SETUP_PENDING_FILE
            setup = SetupPage(config, pending, _print_instructions, closed, keeps_code=not first)
            await serve(config, ready, claim, worker, stop=stop, setup=setup)

        run(main)
        if not stops[0].should_reopen:
            return 0
        continue_after_stop()
        return EXIT_RESTART

    while code == EXIT_RESTART:
        config = settings_for_setup(read())
        if first:
            config.server.data.mkdir(mode=0o700, parents=True, exist_ok=True)
            (config.server.data / SETUP_PENDING_FILE).touch(0o600)
        if (count := get_worker_count(config)) == 1:
            code = serve_once(config)
        else:
            code = serve_with_workers(config, count, ready, claim, partial(serve_once, config))
        first = False
    return code


def settings_for_setup(config: Config) -> Config:
    """Return the configuration, restricted to loopback until a choice is made."""
    if (config.server.data / SETUP_CHOICE_FILE).exists():
        return config
    loopback = (format_host_port(LOOPBACK, config.setup.port),)
    return replace(config, http=replace(config.http, listen=loopback))


def _print_instructions(text: str) -> None:
    # The code is a secret. Keep it out of stdout, which scripts read, and out of the logger.
    with suppress(OSError):  # The terminal can be gone when a code is replaced.
        click.echo(text, err=True)
