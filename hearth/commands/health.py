"""`hearth health`: the health check for containers.

It uses the admin socket, because the HTTP port, scheme and certificate change during the setup.
"""

import os
from pathlib import Path

import click

from hearth.net.admin_client import send_admin_request

_SOCKET_NAME = "admin.sock"


@click.command()
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
@click.option(
    "--timeout",
    type=click.IntRange(1, 3600),
    default=10,
    metavar="SECONDS",
    help="How long to wait for the server. Default: 10.",
)
def health(config: Path | None, data: str | None, timeout: int) -> None:
    """Exit with 0 if the server is running and responsive, and with 1 otherwise."""
    socket_path = _find_socket(config, data)
    try:
        response = send_admin_request(socket_path, {"operation": "report_health"}, timeout)
    except TimeoutError:
        raise click.ClickException(f"The server did not respond within {timeout} s.") from None
    except OSError as error:
        from hearth.commands.config import load_config, require_data

        require_data(load_config(config, data))
        reason = error.strerror or error
        raise click.ClickException(f"Cannot reach a server at {socket_path}: {reason}.") from None
    if "error" in response:
        raise click.ClickException(response["error"]["message"])
    click.echo(f"Hearth {response['value']['version']} is running.")


def _find_socket(config: Path | None, data: str | None) -> Path:
    """Return the admin socket's path. Loading the settings would double the cost of a check."""
    named = os.environ.get("HEARTH_SERVER_DATA") if data is None else data
    if named is None and config is not None:
        named = _peek_data_setting(config)
    # A path that the settings would expand or reject leads to no socket as it is written.
    if named and os.path.exists(socket_path := Path(named, _SOCKET_NAME)):
        return socket_path
    from hearth.commands.config import load_config

    return load_config(config, data).server.data / _SOCKET_NAME


def _peek_data_setting(config: Path) -> str | None:
    """Return `server.data` as a config file has it, or None if the file needs a closer look."""
    import tomllib

    try:
        named = tomllib.loads(config.read_text())["server"]["data"]
    except (OSError, ValueError, LookupError, TypeError):
        return None
    return named if isinstance(named, str) else None
