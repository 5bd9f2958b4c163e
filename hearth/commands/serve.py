"""`hearth serve`: loads the configuration and chooses how to run the server.

A new server first offers its setup page (`setup_page`). With several workers or in a cluster, this
process becomes the supervisor (`workers`). Otherwise it runs `hearth.server.run.serve` itself.

The server's modules take about a second to import, and `hearth --help` loads this file.
That is why the functions import them locally.
"""

import logging
import os
import sys
from pathlib import Path
from typing import NamedTuple

import click

from hearth.commands.config import load_config, load_explicit_values, report_errors
from hearth.commands.file_ownership import preserve_ownership
from hearth.commands.image_hints import find_container_problems
from hearth.commands.setup_page import serve_with_setup, settings_for_setup, should_offer_setup
from hearth.config import Config
from hearth.config.file_permissions import find_permission_problems
from hearth.util import kept_sockets, logs, server_lock, signals
from hearth.util.memory import frozen_imports, import_lean_aiohttp

logger = logging.getLogger(__name__)


class _Options(NamedTuple):
    """The command line, which the setup page needs in order to reload the configuration."""

    config_file: Path | None
    data_dir: str | None
    listen: str | None


@click.command()
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory. Default: ./data.")
@click.option(
    "--listen",
    metavar="ADDRESS",
    multiple=True,
    help="Address: HOST:PORT (port 0 means any free port), unix:PATH, or inherited.",
)
def serve(config: Path | None, data: str | None, listen: tuple[str, ...]) -> None:
    """Run the server until SIGTERM or SIGINT."""
    signals.hold()
    with frozen_imports():
        import_lean_aiohttp()
        from hearth.server.upgrades.restart import exec_on_restart
        from hearth.store.backups.swap import STAGING_DIR
        from hearth.store.data_directory import PLAN_FILE

    options = _Options(config, data, ",".join(listen) or None)
    settings = load_config(*options)
    logs.setup(settings.log.level)
    for warning in (*settings.source.warnings, *find_container_problems(settings)):
        logger.warning("%s", warning)
    for problem, remedy in find_permission_problems(settings):
        logger.warning("%s %s", problem, remedy)
    data_dir = settings.server.data
    plan_file = data_dir / STAGING_DIR / PLAN_FILE
    with report_errors(settings), exec_on_restart(plan_file), preserve_ownership(data_dir):
        _serve_with_recovery(settings, options)


def _serve_with_recovery(config: Config, options: _Options) -> None:
    """Run the server. Restores and rollbacks happen before or after, with the stores closed."""
    with frozen_imports():
        from hearth.server.backups.apply_recovery import apply_recovery, resume_recovery
        from hearth.server.storage.damaged_start import halt_on_damage
        from hearth.server.upgrades.migration import require_expected_data
        from hearth.server.upgrades.restart import (
            continue_after_stop,
            is_recovery_requested,
            request_restart,
        )
        from hearth.server.workers.orphans import wait_for_orphans
        from hearth.server.workers.reexec import is_dry_run, is_successor

    require_expected_data(config)
    # During a rolling restart or its dry run, the old processes still have the stores open.
    is_cold_start = not (is_successor() or is_dry_run())
    if is_cold_start:
        if not kept_sockets.unclaimed():  # A restart leaves no orphans.
            wait_for_orphans(config)
        if resume_recovery(config):  # A rollback has replaced the executable.
            request_restart()
            return
    exit_code = halt_on_damage(
        lambda: _serve_until_stopped(config, options, is_cold_start=is_cold_start)
    )
    if exit_code:
        sys.exit(exit_code)
    if is_recovery_requested():
        continue_after_stop()
        apply_recovery(config)


def _serve_until_stopped(config: Config, options: _Options, *, is_cold_start: bool) -> int:
    """Run the server in the mode that the configuration calls for, and return the exit code."""
    with frozen_imports():
        from hearth.commands.workers import get_worker_count, serve_with_workers
        from hearth.server.run import run, serve
        from hearth.server.upgrades.dry_run import record_settings
        from hearth.server.workers.reexec import is_dry_run, is_successor
        from hearth.store.lock import lock_directory

    if is_cold_start and signals.is_stop_pending():
        return 0
    if is_cold_start:  # Once this server holds its lock, it doesn't notice that of another.
        os.close(lock_directory(config.server.data))
    if not is_dry_run():
        server_lock.hold(config.server.data)
        record_settings(config)
    if not is_successor() and should_offer_setup(config, load_explicit_values(*options)):
        if is_cold_start:
            return serve_with_setup(lambda: load_config(*options), _print_ready, _print_claim_link)
        config = settings_for_setup(config)
    worker_count = get_worker_count(config)
    if worker_count > 1 or config.cluster.address or not is_cold_start:
        return serve_with_workers(config, worker_count, _print_ready, _print_claim_link)
    run(lambda: serve(config, _print_ready, _print_claim_link))
    return 0


def _print_ready(url: str) -> None:
    try:
        click.echo(f"ready {url}")  # Scripts wait for this line, so its format must not change.
    except OSError:
        # A script has read the first line and left. The unwritten line would also fail the exit.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())


def _print_claim_link(link: str) -> None:
    # The link is a secret. Keep it out of stdout, which scripts read, and out of the logger.
    click.echo(f"There is no account yet. Create yours within a day: {link}", err=True)
