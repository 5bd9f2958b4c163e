"""A step costs what it touches: all operations and jobs, on two sizes of the lived-in server."""

import logging
from pathlib import Path

import pytest

from hearth.core.operations import OPERATIONS
from tests.support.growth import sweep
from tests.support.growth.cases import Case
from tests.support.growth.exceptions import LINEAR, SCANNED_TABLES, SCANNING, UNMEASURED, listed
from tests.support.growth.meter import Meter, Work
from tests.support.growth.server import SweptServer
from tests.support.sweeps.requests import is_listed

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]


def test_no_cost_grows_with_the_data(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    meter = Meter()
    scans: dict[tuple[str, str], str] = {}

    async def run_case(server: SweptServer, case: Case) -> Work:
        async with server.open_copy() as tenant:
            work = await sweep.measure(server, tenant, case, meter)
        for site in work:
            scans.update(
                {(case.label, table): site.name for table in meter.scans.get(site.name, ())}
            )
        return work

    async def compare() -> dict[str, sweep.Growth]:
        return await sweep.find_growth(*await sweep.create_servers(tmp_path, meter), run_case)

    with meter.install():
        growing = sweep.run(compare())

    # A job or a background step that fails would look cheap.
    faults = [record.getMessage() for record in caplog.records if record.levelno >= logging.ERROR]
    faults += sweep.describe_faults(growing)
    # Most tables are nearly empty even on the lived-in server, so their scans wouldn't grow.
    scans = {key: sql for key, sql in scans.items() if key[1] not in listed(SCANNED_TABLES)}
    for (label, table), sql in scans.items():
        if not is_listed(listed(SCANNING), label):
            faults.append(f"{label} scans {table}. Add an index, or list it in SCANNING: {sql}")
    if not sweep.SELECTION:
        faults += find_stale(LINEAR, [*growing])
        faults += find_stale(SCANNING, [label for label, _ in scans])
        faults += find_stale(SCANNED_TABLES, [*set().union(*meter.scans.values())])
        unmeasured = [name for name in OPERATIONS if name not in meter.operations]
        faults += find_stale(UNMEASURED, unmeasured)
        for name in sorted({*unmeasured} - {*listed(UNMEASURED)}):
            faults.append(f"No case runs {name}. Add one, or list it in UNMEASURED.")
    assert not faults, "\n".join(faults)


def find_stale(exceptions: dict[str, str], labels: list[str]) -> list[str]:
    return [
        f"The exception '{entry}' is no longer needed. Remove it."
        for entry in listed(exceptions)
        if not any(is_listed([entry], label) for label in labels)
    ]
