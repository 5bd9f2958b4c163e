"""A few rounds of `make chaos`."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.cluster.chaos.machines import SANDBOX
from tests.support.paths import ROOT
from tests.support.requirements import probe, require_program
from tests.support.services import cassandra, postgres, valkey
from tests.support.variants import variants

KINDS = (
    "--nodes=1 --shards=1 freeze-cassandra:8",
    "freeze-cassandra:8 kill-node+promote-postgres:1",
    "kill-leader:2",
    "kill-worker:2",
    "freeze-node:5",
    "promote-valkey:2",
    "skew-node:2",
)


@pytest.mark.timeout(900)
@pytest.mark.parametrize("kinds", variants(*KINDS))
def test_full_servers_recover(tmp_path: Path, kinds: str) -> None:
    cassandra.require_programs()
    postgres.require_programs()
    valkey.require_server()
    require_program("gcc")
    probe("virtual Ethernet", *SANDBOX, require_program("ip"), "link", "add", "type", "veth")
    probe("nftables", *SANDBOX, require_program("nft"), "add table ip probe")
    command = sys.executable, "-m", "tests.support.cluster.chaos", "--logs", tmp_path
    assert subprocess.call([*command, *kinds.split()], cwd=ROOT) == 0
