"""Hearth works through PgBouncer in session mode, and rejects its other modes."""

import os
import subprocess
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.commands.doctor.postgres import check_database
from hearth.core.ports.errors import StorageOpenError, StorageUnreachableError
from hearth.core.users.models import User
from hearth.store.sql.postgres_cluster import PostgresClusterStore
from tests.support.contract.leases import (
    check_one_holder_at_a_time,
    check_revoked_leader_writes_nothing,
)
from tests.support.harness import reserve_port, wait_until
from tests.support.requirements import require_program
from tests.support.services import postgres
from tests.support.services.cassandra import is_listening

pytestmark = pytest.mark.slow


@pytest.fixture(params=[0, 1], ids=["newest-first", "round-robin"])
async def pool(request: pytest.FixtureRequest, tmp_path: Path) -> AsyncIterator[str]:
    """Return the URL of a PgBouncer whose databases are named after their pool modes."""
    program = require_program("pgbouncer")
    server, port = postgres.server(), reserve_port()
    name = server.create().rpartition("/")[2]
    lines = [
        "[databases]",
        *(
            f"{mode} = host=127.0.0.1 port={server.port} dbname={name} user=hearth pool_mode={mode}"
            for mode in ("session", "transaction", "statement")
        ),
        f"[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =",
        f"auth_type = any\nmin_pool_size = 2\nserver_round_robin = {request.param}\n",
    ]
    (tmp_path / "ini").write_text("\n".join(lines))
    user = ["--user", "postgres"] if os.geteuid() == 0 else []
    with subprocess.Popen([program, *user, tmp_path / "ini"]) as process:  # noqa: ASYNC220
        try:
            await wait_until(lambda: is_listening(port))
            yield f"postgresql://hearth@127.0.0.1:{port}"
        finally:
            process.kill()


async def test_only_session_mode_is_accepted(pool: str) -> None:
    refusals = {"transaction": "pool_mode", "statement": "pool_mode", "typo": "typo"}
    for name, text in refusals.items():
        [found] = [
            finding for finding in check_database(f"{pool}/{name}") if finding.state == "trouble"
        ]
        assert text in found.text + found.todo
        with pytest.raises(StorageOpenError, match=text) as refused:
            await postgres.open_store(f"{pool}/{name}")
        assert not isinstance(refused.value, StorageUnreachableError)
    store = await postgres.open_store(f"{pool}/session")
    await store.commit([User(id=1, username="ann")], [])
    assert {finding.state for finding in check_database(f"{pool}/session")} == {"ok"}
    await store.close()


async def test_leases_and_the_fence_work_through_the_pool(pool: str) -> None:
    store = await PostgresClusterStore.open(f"{pool}/session")
    await check_one_holder_at_a_time(store)
    await check_revoked_leader_writes_nothing(f"{pool}/session", store)
    await store.close()
