"""Reads the settings of a command, and explains in one sentence why data cannot be opened."""

import os
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

import click
from msgspec.structs import replace

from hearth.commands.ownership import owner_name
from hearth.config import Config, ConfigError
from hearth.config.derived import Values
from hearth.config.load import gather, settle, with_choice
from hearth.config.sections import Source
from hearth.edge.ports import ALLOW_LOW_PORTS
from hearth.store.whole import has_data


def settings(config: Path | None, data: str | None, listen: str | None = None) -> Config:
    """Return the settings, with the options of the command line on top. Exit if one is invalid."""
    own = own_settings(config, data, listen)
    names = frozenset(f"{section}.{key}" for section, table in own.items() for key in table)
    try:
        return replace(settle(with_choice(own)), source=Source(config, names))
    except ConfigError as error:
        raise click.ClickException(str(error)) from None


def own_settings(config: Path | None, data: str | None, listen: str | None) -> Values:
    """Return only the settings that the operator has set. Exit if one is invalid."""
    given = {
        name: text
        for name, text in (("server.data", data), ("http.listen", listen))
        if text is not None
    }
    try:
        return gather(config, given=given)
    except ConfigError as error:
        raise click.ClickException(str(error)) from None


def require_data(config: Config) -> None:
    """End the command with 1 if no server has ever stored anything in the data directory.

    A node of a cluster may have none, because another node serves.
    """
    data = config.server.data
    if config.cluster.address is not None:
        return
    try:
        found = has_data(data)
    except PermissionError as error:
        raise click.ClickException(_closed(Path(error.filename))) from None
    if not found:
        raise click.ClickException(
            f"There is no data in {data.absolute()}. Name the server's data directory with"
            " --data, or its settings with --config."
        )


@contextmanager
def failures(config: Config) -> Generator[None]:
    """Explain in one sentence why the data cannot be opened or an address not be used, and exit."""
    # Most commands ask a running server and need none of these modules.
    from hearth.core.ports.failures import StorageFull, Unusable
    from hearth.net.listen import NotInherited
    from hearth.net.tls import BadCertificate
    from hearth.store.lock import AlreadyRunning

    try:
        yield
    except (AlreadyRunning, BadCertificate, NotInherited, StorageFull, Unusable) as error:
        raise click.ClickException(str(error)) from None
    except PermissionError as error:
        if error.filename in config.http.listen and not error.filename.startswith("unix:"):
            raise click.ClickException(
                f"{error.filename}: Permission denied. Only root may open ports below 1024. Choose"
                f" a higher port, or allow it for all users: {ALLOW_LOW_PORTS}"
            ) from None
        if not error.filename:
            where = ", ".join(config.http.listen)
            raise click.ClickException(f"{where}: {error.strerror}.") from None
        raise click.ClickException(_closed(Path(os.fsdecode(error.filename)))) from None
    except OSError as error:
        # Errors without a file name come from an address.
        where = error.filename or ", ".join(config.http.listen)
        number = error.errno or 0
        why = os.strerror(number) if number > 0 else error.strerror or error
        raise click.ClickException(f"{where}: {why}.") from None


def _closed(path: Path) -> str:
    owner = owner_name(path)
    return f"{path}: Permission denied. It belongs to {owner}: run the command as {owner} or root."
