"""The address of a machine that has no route to the internet, in a network of its own."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.requirements import probe, require_program

ASK = "from hearth.util.addresses import local_ipv4; print(local_ipv4())"

# The renamed loopback stands for a network card: every kernel has it, and it runs at once.
MACHINE = """
ip link set lo name "$1" && ip link set "$1" up && ip address flush dev "$1" &&
ip address add "$2/24" dev "$1" && exec "$3" -c "$4"
"""


@pytest.mark.parametrize(
    ("interface", "address", "found"),
    [
        ("eth0", "192.168.77.5", "192.168.77.5"),
        ("docker0", "172.17.0.1", "127.0.0.1"),
        ("eth0", "203.0.113.7", "127.0.0.1"),
    ],
)
@pytest.mark.slow
def test_only_a_local_network_is_found(interface: str, address: str, found: str) -> None:
    folder = Path(require_program("ip")).parent
    path = f"PATH={os.environ['PATH']}:{folder}"
    args = ["env", path, "unshare", "-r", "-n", "sh", "-c", MACHINE, "sh", interface, address]
    probe("network namespaces", *args, "sh", "true")
    done = subprocess.run([*args, sys.executable, ASK], capture_output=True, text=True, check=True)
    assert done.stdout.strip() == found
