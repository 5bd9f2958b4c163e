"""The findings of `hearth doctor` about socket buffers and dropped packets."""

import socket

from hearth.commands.doctor import udp_buffers
from hearth.commands.doctor.udp_buffers import NOTABLE_DROPS, check_buffers, find_low_limits


def test_default_limits_are_named_and_become_a_warning_with_drops(monkeypatch):
    def grant_the_default(sock: socket.socket) -> None:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 212_992)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 212_992)

    monkeypatch.setattr(udp_buffers, "request_buffers", grant_the_default)
    command = "sysctl -w net.core.rmem_max=4194304 net.core.wmem_max=1048576"
    (quiet,) = check_buffers(find_low_limits(), NOTABLE_DROPS - 1)
    assert quiet.state == "ok"
    assert command in quiet.text
    (dropping,) = check_buffers(find_low_limits(), NOTABLE_DROPS)
    assert dropping.state == "warning"
    assert command in dropping.todo


def test_drops_with_large_buffers_point_to_the_uplink():
    (finding,) = check_buffers({}, 5000)
    assert "5,000" in finding.text
    assert "voice.upload_kbps" in finding.todo
    assert "sysctl" not in finding.todo
