"""The accounts of operators, which can open the console and get the alerts of the server."""

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.operator.admin import UserNamed, find_user, operators_locked
from hearth.actions.operator.alerts import settle_alerts, tell_alerts
from hearth.actions.operator.operator_log import person_of, write_down
from hearth.actions.operator.statistics import STATES
from hearth.actions.people.accounts import links_made_by
from hearth.actions.people.users import my_user
from hearth.core.errors import ACCOUNT_DISABLED, INVALID_ACCOUNT_TYPE, Refused
from hearth.core.events.users import UserUpdate
from hearth.core.models.accounts import DELETED, Account
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.world.gate import call
from hearth.world.scopes import AsOperator, OfUser


class OperatorShown(Struct):
    """An operator. `verified` says whether the person has a confirmed e-mail address."""

    id: str
    username: str
    state: str
    verified: bool


class OperatorsShown(Struct):
    """All operators, by ID."""

    operators: list[OperatorShown]


class Appointment(Struct):
    """Whether a person is an operator from now on. With `keep_one`, the last operator stays."""

    operator: bool
    keep_one: bool = False


@operation(name="list_operators")
async def list_operators(here: AsOperator) -> OperatorsShown:
    """List the people who can open the console and get the alerts of the server."""
    return OperatorsShown(
        [
            OperatorShown(str(each.id), each.username, STATES[each.disabled], each.verified)
            for each in await here.world.directory.operators()
        ]
    )


@operation(name="add_operator")
async def add_operator(here: AsOperator, body: UserNamed) -> None:
    """Let a person open the console and get the alerts of the server."""
    await _appoint(here, body, Appointment(operator=True))


@operation(name="remove_operator")
async def remove_operator(here: AsOperator, body: UserNamed) -> None:
    """Take the console and the alerts of the server from a person."""
    await _appoint(here, body, Appointment(operator=False, keep_one=bool(person_of(here))))


async def _appoint(here: AsOperator, body: UserNamed, wish: Appointment) -> None:
    user = await find_user(here.world, body.user)
    if user.bot:
        raise Refused(INVALID_ACCOUNT_TYPE)
    await write_down(here, "add_operator" if wish.operator else "remove_operator", user.id)
    await call(here.world, OPERATIONS["set_operator"], SYSTEM, {"user_id": user.id}, wish)


@operation(name="set_operator", commits=True)
async def set_operator(here: OfUser, body: Appointment) -> None:
    """Add or remove an operator, under the lock of the person's home."""
    world, user_id = here.world, int(here.params["user_id"])
    account = await world.directory.account(user_id) or Account(user_id=user_id)
    if account.disabled == DELETED:
        raise Refused(ACCOUNT_DISABLED)
    await settle_alerts(world)
    alerts = world.alerts
    async with operators_locked(world, user_id, keep_one=body.keep_one):
        void = [] if body.operator else await links_made_by(world, user_id)
        await world.write([replace(account, operator=body.operator)], void)
        me = await my_user(world, user_id)
        shown = replace(me, operator=body.operator and world.settings.console)
        here.tell([UserUpdate(user_id, shown)])
        others = [each for each in alerts.operator_ids if each != user_id]
        alerts.operator_ids = [*others, user_id] if body.operator else others
        tell_alerts(world, user_id, alerts.active() if body.operator else [])
    alerts.changed.set()
