"""`hearth serve`: run the server."""

import logging
import sys
from pathlib import Path

import click

from hearth.commands.config import load_config, load_explicit_values, report_errors
from hearth.commands.file_ownership import preserve_ownership
from hearth.commands.setup_page import serve_with_setup, should_offer_setup
from hearth.config.file_permissions import find_permission_problems
from hearth.util import logs
from hearth.util.memory import gc_paused


@click.command()
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory. Default: ./data.")
@click.option(
    "--listen",
    metavar="ADDRESS",
    multiple=True,
    help="Address: HOST:PORT (port 0 means any free port), unix:PATH, or inherited.",
)
def serve(config: Path | None, data: str | None, listen: tuple[str, ...]) -> None:
    """Run the server until SIGTERM or SIGINT."""
    # These modules take a second to load, and other commands do not need them.
    with gc_paused():
        from hearth.commands.workers import get_worker_count, serve_with_workers
        from hearth.server.backups.apply_recovery import apply_recovery, resume_recovery
        from hearth.server.run import run
        from hearth.server.run import serve as serve_until_stopped
        from hearth.server.upgrades.migration import require_expected_data
        from hearth.server.upgrades.restart import (
            exec_on_restart,
            is_recovery_requested,
            request_restart,
        )
        from hearth.server.workers.orphans import wait_for_orphans
        from hearth.server.workers.reexec import is_dry_run, is_successor

    options = config, data, ",".join(listen) or None
    settings = load_config(*options)
    logs.setup(settings.log.level)
    for text, remedy in find_permission_problems(settings):
        logging.getLogger(__name__).warning("%s %s", text, remedy)

    def ready(address: str) -> None:
        click.echo(f"ready {address}")

    def claim(link: str) -> None:
        # Scripts read standard output, and the log is kept, so the link goes to neither.
        click.echo(f"There is no account yet. Create yours within a day: {link}", err=True)

    with report_errors(settings), exec_on_restart(), preserve_ownership(settings.server.data):
        require_expected_data(settings)
        count = get_worker_count(settings)
        is_restart = is_successor() or is_dry_run()
        if not is_restart:
            wait_for_orphans(settings)
            if resume_recovery(settings):
                request_restart()
                return
        if not is_restart and should_offer_setup(settings, load_explicit_values(*options)):
            if code := serve_with_setup(lambda: load_config(*options), ready, claim):
                sys.exit(code)
        elif count > 1 or settings.cluster.address or is_restart:
            if code := serve_with_workers(settings, count, ready, claim):
                sys.exit(code)
        else:
            run(lambda: serve_until_stopped(settings, ready, claim))
        if is_recovery_requested():
            apply_recovery(settings)
