"""The setup code, and the text that shows it to a new server's operator."""

import os
import secrets
from typing import Literal

from hearth.config import Config
from hearth.config.values import MediaAddress
from hearth.util.addresses import LOOPBACK
from hearth.util.containers import container_networks, in_container
from hearth.util.hosts import format_origin, is_private

LogLocation = Literal["container", "journal", "terminal"]

_ALPHABET = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
"""Crockford's Base32. The page reads the missing I, L and O as the digits that they resemble."""


def generate_setup_code() -> str:
    """Return a code of 80 bits. It needs no attempt limit, which a stranger could use up."""
    return "-".join("".join(secrets.choice(_ALPHABET) for _ in range(4)) for _ in range(4))


def detect_log_location() -> LogLocation:
    """Return where the operator reads this process's standard error."""
    # A desktop's terminals inherit the variable, so it has to match. See systemd.exec(5).
    stderr = os.fstat(2)
    if os.environ.get("JOURNAL_STREAM") == f"{stderr.st_dev}:{stderr.st_ino}":
        return "journal"
    return "container" if in_container() else "terminal"


def is_containerized(config: Config) -> bool:
    """Return whether browsers may need another address and port than the server's own."""
    return not config.setup.host and in_container()


def container_host_address(config: Config) -> str | None:
    """Return the address of the container's host, or None if there is none or it is unknown.

    Browsers cannot reach a container's own address, but they must reach its voice address.
    """
    if not config.voice.addresses or not is_containerized(config):
        return None
    return MediaAddress(config.voice.addresses[0]).host


def format_instructions(config: Config, code: str, host: str) -> str:
    """Return the startup text. `host` is this machine's address, on which the page listens.

    Scripts read the links, so each one is a working URL at the end of its line.
    """
    port, voice = config.setup.port, config.voice
    origin = format_origin("http", host, port)
    claim = f"{format_origin('http', LOOPBACK, port)}/#claim={code}"
    has_claim = config.http.public_url is None
    if "voice.addresses" in config.source.names and (outer := container_host_address(config)):
        origin = format_origin("http", outer, voice.public_tcp_port or voice.public_port or port)
        note = "If it does not open, use another of the host's addresses, and the published port."
        has_claim = False
    elif is_containerized(config) and container_networks():
        return (
            f"\nSetup code: {code}\n\n"
            "Open Hearth in a browser, and enter this code within a day. Use the Open button of\n"
            f"your NAS or panel, or the host's address and the port published for {port}.\n\n"
            f"Only for scripts inside the container:\n    {origin}/setup#{code}\n"
        ) + (f"    {claim}\n" if has_claim else "")
    elif host == LOOPBACK:
        note = (
            "It works on this machine only. For other devices, connect this machine to their"
            " network and restart, or set setup.host to its address."
        )
    else:
        note = "It also works from another device."
        if is_private(host):
            note += f" From another network, replace {host} with the public address."
    if has_claim:
        note += f"\nTo try Hearth on this machine only, create your account here: {claim}"
    return (
        f"\nSetup code: {code}\n\n"
        "Set up your server with this link. It is valid for a day:\n\n"
        f"    {origin}/setup#{code}\n\n{note}\n"
    )
