"""Sends the test notifications of `hearth doctor push`."""

from msgspec import Struct

from hearth.actions.notifications.push.devices import send_test_notification
from hearth.actions.operator.provisioning import UserSelector, find_user
from hearth.core.operations import operation
from hearth.runtime.scopes import OperatorScope


class DeviceReport(Struct, gc=False, kw_only=True):
    """The result of a test notification to one device."""

    name: str
    provider: str
    result: str
    reason: str


class PushReport(Struct, gc=False, kw_only=True):
    """The contact that push services get, and the result for each device of a user."""

    contact: str | None
    devices: list[DeviceReport]


@operation()
async def report_push(scope: OperatorScope, body: UserSelector) -> PushReport:
    """Send a test notification to each device of a user, and return the results."""
    runtime = scope.runtime
    user = await find_user(runtime, body.user)
    # Read before the test, which forgets devices that are gone.
    known = {str(device.id): device for device in await runtime.metadata.list_devices(user.id)}
    results = await send_test_notification(runtime, user.id)
    return PushReport(
        contact=runtime.settings.push_contact,
        devices=[
            DeviceReport(
                name=known[result.id].name,
                provider=known[result.id].provider,
                result=result.result,
                reason=result.reason,
            )
            for result in results
            if result.id in known
        ],
    )
