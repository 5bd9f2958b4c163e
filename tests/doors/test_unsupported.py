"""Operations of Discord that Hearth does not support have compatible answers.

Client libraries call some of them at log-in, and bots at any time. Lists are empty, requests by ID
get "unknown", and requests that would create something are refused. Every operation has a route.
"""

from collections.abc import AsyncIterator
from typing import Any

import pytest

from hearth.actions.all import MODULES
from hearth.actions.unsupported import UNSUPPORTED
from hearth.core.errors import ROUTE_NOT_FOUND
from hearth.core.operations import OPERATIONS
from hearth.net.rest.routes import Routes, parameters
from hearth.world.scopes import AsBot, InGuild, Open
from tests.conformance.facts import FACTS, reply_faults
from tests.doors.conftest import Den
from tests.harness import Answer, Client, Server

assert MODULES

DISCORD: dict[str, dict[str, Any]] = FACTS["operations"]
ROUTES = Routes([*OPERATIONS.values(), *UNSUPPORTED.values()])

BEYOND = {"list_skus": "of the reference, and not of its document"}

READS = {
    "get_application_role_connections_metadata",
    "get_application_user_role_connection",
    "get_current_user_application_entitlements",
    "get_entitlements",
    "get_sku_subscriptions",
    "list_my_connections",
    "list_skus",
}
"""Operations with an empty result. Remove an operation here when it is implemented."""

NO_CODE = {
    "applications_get_activity_instance",
    "get_sku_subscription",
}
"""Operations without an own error code in Discord's reference. They answer 404 with code 0."""


class House(Den):
    """A guild with a bot that has all permissions, and a user outside the guild."""

    def __init__(self, server: Server) -> None:
        super().__init__(server)
        self.administrator = self.bot(8)
        self.stranger = self.person("cat")


@pytest.fixture(scope="module")
def place(server: Server) -> House:
    """Create the guild. All tests share it, because they change nothing."""
    return House(server)


@pytest.fixture
async def house(place: House) -> AsyncIterator[House]:
    """Yield the guild, and close its connections, which belong to the event loop of one test."""
    yield place
    for client in place.clients:
        if client.session is not None:
            await client.session.close()


def path(name: str, house: House) -> str:
    """Return the path of an operation, with existing IDs where possible."""
    operation = UNSUPPORTED[name]
    names = [part[1:-1] for part in operation.path.split("/") if part.startswith("{")]
    there = {
        "guild_id": house.guild,
        "channel_id": house.channel,
        "application_id": house.administrator.id,
        "user_id": house.bob.id,
    }
    values = {each: there.get(each, house.guild + 1) for each in names}
    return operation.path.format(**values)


async def call(who: Client, name: str, house: House) -> Answer:
    method = UNSUPPORTED[name].method
    json = None if method in ("GET", "DELETE") else {}
    return await who.call(method, path(name, house), json=json)


def test_every_operation_of_discord_has_an_answer() -> None:
    assert {*DISCORD} <= {*OPERATIONS, *UNSUPPORTED}
    assert not {*OPERATIONS} & {*UNSUPPORTED}
    assert {*UNSUPPORTED} - {*DISCORD} == {*BEYOND}
    assert {*UNSUPPORTED} >= READS | NO_CODE


@pytest.mark.parametrize("name", DISCORD)
def test_operations_have_discords_path_and_parameters(name: str) -> None:
    facts = DISCORD[name]
    found, values = ROUTES.find(facts["method"], facts["path"].replace("{", "").replace("}", ""))
    assert found.name == name
    # Parameters are IDs, or words where Discord uses words.
    words = {each for each in values if found.parameters.get(each) is str}
    ids = {each: "1" for each in values if each not in words}
    assert parameters(found, {**values, **ids}).keys() == values.keys()


@pytest.mark.parametrize("name", UNSUPPORTED)
async def test_unsupported_operations_have_the_right_error(house: House, name: str) -> None:
    operation = UNSUPPORTED[name]
    answer = await call(house.administrator, name, house)
    if name in READS:
        assert answer.status == operation.status
        assert answer.status == 204 or answer.body is not None
        assert reply_faults(name, answer.body) == [] or answer.status == 204
    elif name in NO_CODE:
        assert (answer.status, answer.body) == (404, {"message": ROUTE_NOT_FOUND.text, "code": 0})
    else:
        assert (answer.status, answer.code) == (403, 40006) or (
            answer.status == 404 and 10_000 < answer.code < 20_000
        )
    if answer.status >= 400:
        assert {*answer.body} == {"message", "code"}


@pytest.mark.parametrize("name", UNSUPPORTED)
async def test_callers_without_access_get_the_usual_errors(house: House, name: str) -> None:
    scope: type = UNSUPPORTED[name].scope
    nobody = Client(house.server, 0, "", name="anonymous")
    house.clients.append(nobody)
    answer = await call(nobody, name, house)
    expected = (await call(house.bob, name, house)).status if issubclass(scope, Open) else 401
    assert answer.status == expected
    answer = await call(house.stranger, name, house)
    if issubclass(scope, InGuild):
        assert (answer.status, answer.code) == (403, 50001)
    elif issubclass(scope, AsBot):
        assert answer.code == 20002
    # 0x10400 is VIEW_CHANNEL and READ_MESSAGE_HISTORY, which bob has.
    if UNSUPPORTED[name].needs & ~0x10400:
        assert (await call(house.bob, name, house)).code == 50013


async def test_anonymous_requests_count_against_no_user(house: House) -> None:
    answer = await call(house.administrator, "list_my_connections", house)
    assert answer.headers["X-RateLimit-Remaining"]
    anonymous = Client(house.server, 0, "", name="anonymous")
    house.clients.append(anonymous)
    answer = await anonymous.call("POST", "/webhooks/1/secret", json={"content": "x"})
    assert (answer.status, answer.code) == (404, 10015)
