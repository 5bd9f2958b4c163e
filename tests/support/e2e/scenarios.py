"""Runs a scenario with several input devices and deployments."""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.support.cluster.outages import three_nodes
from tests.support.harness import PASSWORD, Server
from tests.support.services.s3 import S3Server
from tests.support.variants import variants

VARIANTS = variants(
    ("mouse", "standalone"),
    ("keyboard", "standalone"),
    ("touch", "standalone"),
    ("mouse", "cluster"),
)
"""Parameters of the `input_device` and `server` fixtures."""


def scenario(test: Callable[..., Any]) -> Callable[..., Any]:
    """Run a test by mouse on one process, and with the other variants in their turns."""
    test = pytest.mark.usefixtures("input_device")(test)
    return pytest.mark.parametrize(("input_device", "server"), VARIANTS, indirect=True)(test)


def cluster_server(folder: Path, s3: S3Server) -> Iterator[Server]:
    """Yield a node that cannot become the leader, on PostgreSQL, Cassandra and S3."""
    roles = "jobs", "voice", "gateway,rest,voice"
    with three_nodes(folder, s3, roles=roles, front=2) as nodes:
        node = nodes[2]
        for name in ("ann", "bob"):
            node.admin_call("create_user", {"username": name, "password": PASSWORD})
        node.join(node.guild("Den", "ann")[0], "bob")
        yield node
        assert not any("Traceback" in node.log.read_text() for node in nodes)
