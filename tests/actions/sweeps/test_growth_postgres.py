"""The sweep of `test_growth.py`, by the rows that PostgreSQL reads."""

from contextlib import ExitStack
from pathlib import Path

import pytest

from hearth.core.backups.manifest import METADATA_FILE
from hearth.store.metadata.queries import cascades
from tests.support.growth import sweep
from tests.support.growth.cases import Case
from tests.support.growth.meter import Meter, Work
from tests.support.growth.postgres import PostgresCopy
from tests.support.growth.server import SweptServer
from tests.support.variants import variants

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

SQLITE_ONLY = {"compact_storage"}

GENERIC_SCANS = {
    # A generic plan expects a third of all threads to be recent.
    "ban_user_from_guild with deletion",
    "delete_recent_messages",
    "get_bridge",
    # It expects each deleted channel to have an average share of all threads.
    "delete_abandoned_channel",
    "erase_moderator_action",
    "job expiry when due",
    "job retention with expired messages",
}
"""Cases whose generic plan scans `channels`. PostgreSQL picks one only if it looks cheaper."""

ONE_BATCH = {"erase_my_former_guild"}
"""Cases that erase one batch of rows, which has no limit in this test."""

LEFT_OUT = {"custom": SQLITE_ONLY | ONE_BATCH, "generic": SQLITE_ONLY | ONE_BATCH | GENERIC_SCANS}


# The driver prepares each frequent statement, and PostgreSQL may then stop planning for its values.
@pytest.mark.parametrize("plans", variants("custom", "generic"))
def test_no_plan_grows_with_the_data(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, plans: str
) -> None:
    # A case runs in one transaction, where each batch would read the erased rows again.
    monkeypatch.setattr(cascades, "BATCH_SIZE", 1_000_000)
    meter = Meter(counts_lines=False)
    copies: dict[SweptServer, PostgresCopy] = {}

    async def run_case(server: SweptServer, case: Case) -> Work:
        if case.label in LEFT_OUT[plans]:
            return Work()
        async with server.open_copy() as tenant, copies[server].attach(tenant.app.leader):
            work = await sweep.measure(server, tenant, case, meter)
        return Work({site: count for site, count in work.items() if site.unit == "rows"})

    async def compare() -> dict[str, sweep.Growth]:
        servers = await sweep.create_servers(tmp_path, meter)
        for server in servers:
            copies[server] = PostgresCopy(server.data / METADATA_FILE, meter, f"force_{plans}_plan")
            stack.callback(copies[server].disconnect)
        return await sweep.find_growth(*servers, run_case)

    with meter.install(), ExitStack() as stack:
        growing = sweep.run(compare())

    faults = sweep.describe_faults(growing)
    assert not faults, "\n".join(faults)
    assert sweep.SELECTION or "erase_guild_as_operator" in growing, (
        "the rows of cascades aren't counted"
    )
