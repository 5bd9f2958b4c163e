"""Finds what would keep the server from starting, while the old process can still go on serving."""

import asyncio
import errno
import json
import os
import socket
from contextlib import suppress
from itertools import permutations

from hearth.config import Config
from hearth.core.operator.releases import PREVIOUS_FORMAT, describe_outdated
from hearth.core.operator.upgrade_notes import get_data_format
from hearth.core.ports.errors import StorageOpenError, StorageUnreachableError
from hearth.net.listeners import INHERITED, bind_sockets, unlink_unix_sockets
from hearth.net.rest.trust_page import CA_FILE
from hearth.net.tls.certificate import ServerCertificate
from hearth.server.storage.cache import check_cache
from hearth.server.storage.checks import check_stores, require_newest_data
from hearth.server.storage.files import check_files
from hearth.server.upgrades.migration import preflight_upgrade
from hearth.server.workers.reexec import REPLACES_DATA_ENV
from hearth.store.transfer.state import get_storage_layout, require_no_transfer
from hearth.store.upgrades.metadata import StoredMetadata
from hearth.util.hosts import split_host_port

_LISTENING_ENV = "_HEARTH_LISTENING"
"""The addresses of the running server."""

_SETTINGS_ENV = "_HEARTH_STARTED_WITH"
"""Some settings of the running server, in JSON."""

_FIXED_SETTINGS = ("server.data", "cluster.address", "cluster.name")
"""With other values, a start would succeed as an empty server, or fail only when it joins."""


def record_addresses(config: Config) -> None:
    """Tell later dry runs which addresses the server is going to hold."""
    if os.environ.get("LISTEN_PID") != str(os.getpid()) or INHERITED in config.http.listen:
        os.environ[_LISTENING_ENV] = "\n".join(config.http.listen)


def record_settings(config: Config) -> None:
    """Tell later dry runs which server this is."""
    os.environ[_SETTINGS_ENV] = json.dumps(_describe(config))


def _describe(config: Config) -> dict[str, str | None]:
    layout = get_storage_layout(config.storage)
    return {
        "server.data": str(config.server.data.resolve()),
        "cluster.address": config.cluster.address,
        "cluster.name": config.cluster.name,
        "storage.metadata": layout.metadata,
        "storage.messages": layout.messages,
    }


def check_start(config: Config, *, is_cold_start: bool) -> None:
    """Raise the error with which a start would fail."""
    _require_unchanged(config, *_FIXED_SETTINGS)
    _check_certificates(config)
    if is_cold_start:
        _check_new_addresses(config)
    else:
        _require_recent_workers(config)
    is_run_by_server = (
        not is_cold_start or _SETTINGS_ENV in os.environ or _LISTENING_ENV in os.environ
    )
    if REPLACES_DATA_ENV in os.environ:  # Damaged data must not prevent its own restore.
        _require_unchanged(config, "storage.metadata", "storage.messages")
        asyncio.run(check_files(config, has_files=True))
    elif is_run_by_server:
        check_stores(config)
        if config.cluster.address is not None:
            from hearth.server.cluster.join import check_rejoin

            asyncio.run(check_rejoin(config))
    else:  # The shell of `hearth upgrade` may lack the server's variables.
        require_no_transfer(config.server.data, get_storage_layout(config.storage))
        require_newest_data(config)
    preflight_upgrade(config)
    asyncio.run(check_cache(config))


def _require_recent_workers(config: Config) -> None:
    """Refuse a reload in which this version would meet workers that it can't talk to."""
    with suppress(StorageUnreachableError):  # The reload must work during an outage too.
        schema = StoredMetadata(config.server.data, config.storage.metadata).schema()
        if 0 < get_data_format(schema) < PREVIOUS_FORMAT:
            raise StorageOpenError(describe_outdated("This server"))


def _require_unchanged(config: Config, *names: str) -> None:
    old = json.loads(os.environ.get(_SETTINGS_ENV, "{}"))
    new = _describe(config)
    for name in names:
        if name in old and old[name] != new[name]:
            raise StorageOpenError(f"{name} has changed. Stop the server and start it again.")


def _check_certificates(config: Config) -> None:
    tls = config.tls
    if tls.uses_local_ca:
        from hearth.net.tls.local_ca import LocalCa

        LocalCa.read(config.server.data / CA_FILE)
    elif tls.certificate is not None and tls.key is not None and not tls.names:
        ServerCertificate(tls.certificate, tls.key)


def _check_new_addresses(config: Config) -> None:
    held = os.environ.get(_LISTENING_ENV, "").splitlines()
    addresses = [*config.http.listen]
    if _SETTINGS_ENV in os.environ and INHERITED in addresses and not held:
        held = [INHERITED]  # Until now, the inherited sockets have replaced all addresses.
    if not held or addresses == held:
        return
    held_ports = {address.rpartition(":")[2] for address in held}
    for address in {*addresses} - {*held}:
        try:
            opened = bind_sockets([address], [])
        except OSError as error:
            if error.errno != errno.EADDRINUSE or address.rpartition(":")[2] not in held_ports:
                raise
        else:
            unlink_unix_sockets(opened)
            for sock in opened:
                sock.close()
    for first, second in permutations(addresses, 2):
        if _covers(first, second):
            raise OSError(errno.EADDRINUSE, os.strerror(errno.EADDRINUSE), second)


def _covers(first: str, second: str) -> bool:
    """Return whether listening on `first` takes `second`. Binding can't tell on a port in use."""
    if any(address == INHERITED or address.startswith("unix:") for address in (first, second)):
        return first == second
    port = split_host_port(first)[1]
    if not port or port != split_host_port(second)[1]:
        return False
    taken = _resolve(first)
    wanted = _resolve(second)
    if "0.0.0.0" in taken and any(":" not in host for host in wanted):  # noqa: S104
        return True
    return "::" in taken or not taken.isdisjoint(wanted)


def _resolve(address: str) -> set[str]:
    return {str(info[4][0]) for info in socket.getaddrinfo(*split_host_port(address))}
