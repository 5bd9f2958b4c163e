"""Servers of tests never reach another host. Nothing here opens a connection."""

import socket
import subprocess
import sys
from typing import Any

import pytest

from tests.support import loopback

LOOKUPS = {None: True, "localhost": True, "127.0.0.1": True, "::1": True, "hearth.invalid": False}
CONNECTIONS = {"127.0.0.1": True, "::1": True, "192.0.2.1": False, "hearth.invalid": False}


def allows(event: str, *args: Any) -> bool:
    try:
        loopback.check(event, args)
    except OSError:
        return False
    return True


@pytest.mark.parametrize("host", LOOKUPS)
def test_only_this_machine_is_looked_up(host: str | None):
    assert allows("socket.getaddrinfo", host, 80, 0, 0, 0) is LOOKUPS[host]


@pytest.mark.parametrize("host", CONNECTIONS)
def test_only_this_machine_is_connected_to(host: str):
    with socket.socket() as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
        assert allows("socket.connect", tcp, (host, 80)) is CONNECTIONS[host]
        assert allows("socket.connect", udp, (host, 80))
        assert allows("socket.connect", udp, (host, 5351)) is CONNECTIONS[host]
    with socket.socket(socket.AF_UNIX) as unix:
        assert allows("socket.connect", unix, "/a/b.sock")


@pytest.mark.parametrize("namespace", [None, "net:[1]"])
def test_routers_are_off_limits_outside_the_namespace(
    namespace: str | None, monkeypatch: pytest.MonkeyPatch
):
    if namespace:
        monkeypatch.setenv(loopback.NAMESPACE_VARIABLE, namespace)
    assert not allows("socket.getaddrinfo", "239.255.255.250", 1900, 0, 0, 0)
    with socket.socket() as tcp:
        assert not allows("socket.connect", tcp, ("192.168.77.1", 80))


def test_the_rule_holds_for_the_whole_process():
    """`sys.audit` only reports an event, so nobody is asked even if the rule fails."""
    script = (
        "import sys; from tests.support import loopback; loopback.enforce()\n"
        "sys.audit('socket.getaddrinfo', 'hearth.invalid', 80, 0, 0, 0)"
    )
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True)
    assert done.returncode == 1
    assert "a test server must not reach host='hearth.invalid'" in done.stderr
