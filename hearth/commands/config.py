"""Loads a command's configuration, and turns startup errors into one-line messages."""

import errno
import os
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

import click
from msgspec.structs import replace

from hearth.commands.file_ownership import owner_name
from hearth.config import Config, ConfigError
from hearth.config.container import (
    add_container_advice,
    apply_image_defaults,
    find_loopback_settings,
)
from hearth.config.derived import ConfigValues
from hearth.config.load import apply_setup_choice, build_config, read_values
from hearth.config.normalize import Warn
from hearth.config.sections import ConfigSource
from hearth.util.containers import container_networks, in_container
from hearth.util.tcp_ports import ALLOW_LOW_PORTS


def load_config(
    config: Path | None, data: str | None, listen: str | None = None, *, skip_damaged: bool = False
) -> Config:
    """Load the configuration with command-line overrides. Exit if it is invalid."""
    warnings: list[str] = []
    explicit = load_explicit_values(config, data, listen, warnings.append)
    names = frozenset(f"{section}.{key}" for section, table in explicit.items() for key in table)
    try:
        values = apply_setup_choice(explicit, skip_damaged=skip_damaged)
        apply_image_defaults(values)
        loaded = build_config(values)
    except ConfigError as error:
        raise click.ClickException(_advise(str(error), config)) from None
    if (unreachable := find_loopback_settings(values)) and container_networks():
        warnings += unreachable
    if loaded.outside.proxy is None and (variable := _find_proxy_variable()):
        warnings.append(
            f"{variable} applies only to buckets. If link previews, feeds, push notifications and"
            " other requests need the proxy too, set outside.proxy."
        )
    advice = tuple(_advise(warning, config) for warning in warnings)
    return replace(loaded, source=ConfigSource(config, names, warnings=advice))


def _find_proxy_variable() -> str | None:
    for name, value in sorted(os.environ.items()):
        if value and name.upper() in ("HTTPS_PROXY", "HTTP_PROXY", "ALL_PROXY"):
            return name
    return None


def load_explicit_values(
    config: Path | None, data: str | None, listen: str | None, warn: Warn = lambda _: None
) -> ConfigValues:
    """Return only the settings that the operator has set. Exit if one is invalid."""
    overrides = {
        name: text
        for name, text in (("server.data", data), ("http.listen", listen))
        if text is not None
    }
    try:
        return read_values(config, given=overrides, warn=warn)
    except ConfigError as error:
        raise click.ClickException(_advise(str(error), config)) from None


def _advise(message: str, file: Path | None) -> str:
    """Name the variables in a container, unless its operator uses a config file."""
    return add_container_advice(message) if file is None and in_container() else message


def require_data(config: Config) -> None:
    """Exit with 1 if the data directory has never been used.

    Cluster nodes are exempt, because the data may be on another node.
    """
    from hearth.store.data_directory import has_data  # A health check that succeeds needs none.

    data = config.server.data
    if config.cluster.address is not None:
        return
    try:
        exists = has_data(data)
    except PermissionError as error:
        raise click.ClickException(_permission_denied_message(Path(error.filename))) from None
    if not exists:
        raise click.ClickException(
            f"There is no data in {data.absolute()}. Specify the server's data directory with"
            " --data, or its config file with --config."
        )


@contextmanager
def report_errors(config: Config) -> Generator[None]:
    """Turn storage and listener errors into a one-line message, and exit."""
    # Most commands ask a running server and need none of these modules.
    from hearth.commands.image_hints import explain_container_errors
    from hearth.core.ports.errors import StorageError, StorageOpenError
    from hearth.net.listeners import NoInheritedSocketError
    from hearth.net.tls.certificate import CertificateError
    from hearth.store.lock import AlreadyRunningError

    try:
        with explain_container_errors(config):
            yield
    except (
        AlreadyRunningError,
        CertificateError,
        NoInheritedSocketError,
        StorageError,
        StorageOpenError,
    ) as error:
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
        raise click.ClickException(
            _permission_denied_message(Path(os.fsdecode(error.filename)))
        ) from None
    except OSError as error:
        # Errors without a file name come from an address.
        where = error.filename or ", ".join(config.http.listen)
        number = error.errno or 0
        reason = os.strerror(number) if number > 0 else error.strerror or error
        message = f"{where}: {reason}."
        if number == errno.EADDRNOTAVAIL and container_networks():
            message += (
                " A container doesn't have its host's addresses. Use 0.0.0.0 in HEARTH_HTTP_LISTEN,"
                " and publish the port."
            )
        raise click.ClickException(message) from None


def _permission_denied_message(path: Path) -> str:
    owner = owner_name(path)
    users = owner if owner == "root" else f"{owner} or root"
    message = f"{path}: Permission denied. It belongs to {owner}: run the command as {users}."
    if in_container():
        ids = f"{os.geteuid()}:{os.getegid()}"
        message += f" For a bind mount, run `chown -R {ids} DIRECTORY` on the host instead."
    return message
