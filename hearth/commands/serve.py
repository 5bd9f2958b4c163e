"""`hearth serve`: run the server."""

import logging
import sys
from pathlib import Path

import click

from hearth.commands.first_start import offers_setup, serve_with_setup
from hearth.commands.ownership import acting_for_owner
from hearth.commands.settings import failures, own_settings, settings
from hearth.config.permissions import permission_problems
from hearth.edge import logs
from hearth.edge.memory import importing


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
    with importing():
        from hearth.commands.workers import serve_with_workers, workers_of
        from hearth.server.going_back import carry_out, complete
        from hearth.server.remains import wait_for_remains
        from hearth.server.restart import ask, is_going_back, restarting
        from hearth.server.run import run
        from hearth.server.run import serve as serve_until_stopped
        from hearth.server.succession import is_successor, is_trial
        from hearth.server.upgrades import require_expected_data

    given = config, data, ",".join(listen) or None
    chosen = settings(*given)
    logs.setup(chosen.log.level)
    for text, remedy in permission_problems(chosen):
        logging.getLogger(__name__).warning("%s %s", text, remedy)

    def ready(address: str) -> None:
        click.echo(f"ready {address}")

    def claim(link: str) -> None:
        # Scripts read standard output, and the log is kept, so the link goes to neither.
        click.echo(f"There is no account yet. Create yours within a day: {link}", err=True)

    with failures(chosen), restarting(), acting_for_owner(chosen.server.data):
        require_expected_data(chosen)
        count = workers_of(chosen)
        follows = is_successor() or is_trial()
        if not follows:
            wait_for_remains(chosen)
            if complete(chosen):
                ask()
                return
        if not follows and offers_setup(chosen, own_settings(*given)):
            if code := serve_with_setup(lambda: settings(*given), ready, claim):
                sys.exit(code)
        elif count > 1 or chosen.cluster.address or follows:
            if code := serve_with_workers(chosen, count, ready, claim):
                sys.exit(code)
        else:
            run(lambda: serve_until_stopped(chosen, ready, claim))
        if is_going_back():
            carry_out(chosen)
