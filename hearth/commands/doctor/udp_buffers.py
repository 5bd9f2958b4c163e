"""Doctor check for the media socket's buffers, and the packets that it has dropped."""

import socket
import sys

from hearth.commands.doctor.findings import Finding
from hearth.sfu.transport.udp import RECEIVE_BUFFER_BYTES, SEND_BUFFER_BYTES, request_buffers

NOTABLE_DROPS = 100
"""Fewer drops are normal, for example when a route disappears for a moment."""

_LIMITS = (
    ("net.core.rmem_max", socket.SO_RCVBUF, RECEIVE_BUFFER_BYTES),
    ("net.core.wmem_max", socket.SO_SNDBUF, SEND_BUFFER_BYTES),
)


def find_low_limits() -> dict[str, int]:
    """Return the kernel settings that cap the buffers, each with the value that it needs."""
    if sys.platform != "linux":
        return {}
    # Many containers hide these settings, so ask for the buffers. Linux reports twice their size.
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
        request_buffers(sock)
        return {
            name: needed
            for name, option, needed in _LIMITS
            if sock.getsockopt(socket.SOL_SOCKET, option) < 2 * needed
        }


def check_buffers(low_limits: dict[str, int], drops: int) -> list[Finding]:
    """Evaluate the drops. Low limits alone are no problem, because most calls fit in them."""
    settings = " ".join(f"{name}={needed}" for name, needed in low_limits.items())
    raise_limits = (
        f"run `sysctl -w {settings}` on the host, add the values to a file in /etc/sysctl.d, and"
        " restart Hearth."
    )
    if drops < NOTABLE_DROPS:
        text = "The UDP buffers are large enough."
        if low_limits:
            text = f"The system limits the UDP buffers. For large streams, {raise_limits}"
        return [Finding("buffers", "ok", text)]
    text = f"The media server has dropped {drops:,} packets since it started."
    remedy = (
        "Its uplink or its CPU was probably full. Limit voice.upload_kbps, or raise"
        " voice.processes if hearth_voice_lag_seconds is high."
    )
    if low_limits:
        remedy = f"The system limits the UDP buffers. To raise them, {raise_limits}"
    return [Finding("buffers", "warning", text, remedy)]
