"""The test of notifications for the operator, who runs it as `hearth doctor push`."""

from msgspec import Struct

from hearth.actions.notifications.devices import send_test
from hearth.actions.operator.admin import UserNamed, find_user
from hearth.core.operations import operation
from hearth.world.scopes import AsOperator


class DeviceReport(Struct, gc=False, kw_only=True):
    """The result of a test notification to one device."""

    name: str
    provider: str
    result: str
    reason: str


class PushReport(Struct, gc=False, kw_only=True):
    """The contact that push services get, and the result for each device of a person."""

    contact: str | None
    devices: list[DeviceReport]


@operation(name="report_push")
async def report_push(here: AsOperator, body: UserNamed) -> PushReport:
    """Send a test notification to each device of a person, and return the results."""
    world = here.world
    user = await find_user(world, body.user)
    # Read before the test, which forgets devices that are gone.
    known = {str(each.id): each for each in await world.directory.devices(user.id)}
    results = await send_test(world, user.id)
    return PushReport(
        contact=world.settings.push_contact,
        devices=[
            DeviceReport(
                name=known[each.id].name,
                provider=known[each.id].provider,
                result=each.result,
                reason=each.reason,
            )
            for each in results
            if each.id in known
        ],
    )
