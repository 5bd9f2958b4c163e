"""A deleted guild whose rows still exist is as gone as one that is erased."""

import pytest

from hearth.core.errors import ApiError
from hearth.core.operations import OPERATIONS
from hearth.runtime.maintenance import finish_purges
from hearth.server.jobs import CLEANUP_JOBS, LOG_JOBS
from tests.support.actions import exports
from tests.support.sweeps.recipes import RECIPES
from tests.support.sweeps.requests import client_operations
from tests.support.sweeps.samples import samples
from tests.support.sweeps.tenant import CALLERS, Tenant

pytestmark = pytest.mark.parametrize("app", [1], indirect=True)

KINDS = {*RECIPES, *CALLERS, "name"}


def is_swept(request):
    """Leave out the steps of logging in, and the console's proxy for other operations."""
    operation = OPERATIONS[request.name]
    kinds = {slot.kind for slot in request.slots()}
    if "name" in operation.parameters or not {request.by, *request.given, *kinds} <= KINDS:
        return False
    return operation.method == "GET" or bool(kinds - {"name"})


async def delete_after(app, request):
    """Return a tenant that has all objects of a request, and whose guild is deleted."""
    tenant = Tenant(app, RECIPES)
    await tenant.prepare(request)
    if not request.slots():  # A list across guilds needs something to list.
        for kind in "member_message", "report", "saved", "scheduled":
            await tenant.get(kind)
    await exports.made(app)
    await tenant.call("delete_guild", by="operator")
    return tenant


async def send(tenant, request):
    """Return the response to a read, True for an accepted change, or the error."""
    try:
        response = await tenant.send(request, gateway_url="ws://here")
    except ApiError as error:
        return error.error.status
    return response if OPERATIONS[request.name].method == "GET" else True


@pytest.mark.low_thresholds
async def test_no_operation_finds_a_deleted_guild(app, tenant):
    differences = {}
    for name in client_operations():
        request = samples(name)[0]
        if not is_swept(request):
            continue
        home = await delete_after(app, request)
        pending = await send(home, request)
        if pending is True:  # The same change may not work twice.
            home = await delete_after(app, request)
        assert await app.leader.metadata.get_guild_row(await home.id("guild"))
        await home.call("erase_guild_as_operator", {"guild": "{guild}"}, by="operator")
        await finish_purges(app.leader)
        erased = await send(home, request)
        if pending != erased:
            differences[name] = pending, erased
    # Deleting your own pending upload does no harm.
    assert differences == {"delete_attachment": (True, 404)}


@pytest.mark.low_thresholds
async def test_no_job_trips_over_a_deleted_guild(app, tenant):
    for kind in "poll", "thread", "event", "scheduled", "action", "attachment":
        await tenant.get(kind)
    await tenant.call("delete_guild", by="operator")
    app.clock.seconds += 6 * 86_400
    for job in *LOG_JOBS, *CLEANUP_JOBS:
        if job.interval_s and job.run:
            await job.run(app.leader)
    assert await app.leader.metadata.list_owner_actions()
