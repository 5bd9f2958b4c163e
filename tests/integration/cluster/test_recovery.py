"""A few rounds of `make chaos`."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.cluster.chaos.machines import SANDBOX
from tests.support.paths import ROOT
from tests.support.requirements import probe, require_program
from tests.support.services import cassandra, postgres, valkey
from tests.support.sizes import pick

KINDS = "kill-leader:2", "kill-worker:2", "freeze-node:5", "promote-valkey:2", "skew-node:2"


@pytest.mark.timeout(900)
def test_full_servers_recover(tmp_path: Path) -> None:
    cassandra.require_programs()
    postgres.require_programs()
    valkey.require_server()
    require_program("gcc")
    probe("virtual Ethernet", *SANDBOX, require_program("ip"), "link", "add", "type", "veth")
    probe("nftables", *SANDBOX, require_program("nft"), "add table ip probe")
    kinds = "freeze-cassandra:8", "kill-node+promote-postgres:1", *pick(KINDS, "chaos")
    command = sys.executable, "-m", "tests.support.cluster.chaos", "--logs", tmp_path, *kinds
    assert subprocess.call(command, cwd=ROOT) == 0
