"""A guest can call only the listed operations, and nothing that others do shows them a mark.

Every ID outside the guest's call counts as a mark, because each object comes with one.
"""

import re
from collections import defaultdict
from contextlib import suppress

import msgspec
import pytest

from hearth.core.errors import MISSING_ACCESS, ApiError
from hearth.core.events.base import Event
from hearth.core.operations import OPERATIONS
from hearth.net.gateway.commands import commands_by_opcode, handle_command
from hearth.net.gateway.protocol import (
    CLIENT_OPCODES,
    HEARTBEAT,
    IDENTIFY,
    QOS_HEARTBEAT,
    READ_MARKS,
    RESUME,
    GatewayCommand,
)
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.app import TEXT, AppHarness
from tests.support.actions.crashes import settle
from tests.support.actions.listeners import Listener, open_hub
from tests.support.growth.cases import all_cases
from tests.support.growth.recipes import GROWTH_RECIPES
from tests.support.sweeps.account_recipes import ACCOUNT_SAMPLES
from tests.support.sweeps.requests import Request, client_operations
from tests.support.sweeps.samples import samples
from tests.support.sweeps.tenant import Tenant

OPEN_OPERATIONS = """
    add_my_message_reaction create_message delete_message delete_my_message_reaction get_message
    get_server_config list_message_reactions_by_emoji list_messages remove_guest
    request_voice_state stay_as_member trigger_typing_indicator update_message
"""

OPEN_EVENTS = """
    GUILD_MEMBER_UPDATE MESSAGES_RESTORE MESSAGE_CREATE MESSAGE_DELETE MESSAGE_DELETE_BULK
    MESSAGE_REACTION_ADD MESSAGE_REACTION_REMOVE MESSAGE_REACTION_REMOVE_ALL
    MESSAGE_REACTION_REMOVE_EMOJI MESSAGE_UPDATE TYPING_START USER_UPDATE VOICE_SERVER_UPDATE
    VOICE_STATE_UPDATE
"""

VIEW_EVENTS = """
    CHANNEL_CREATE CHANNEL_DELETE CHANNEL_UPDATE GUILD_CREATE GUILD_DELETE GUILD_ROLE_UPDATE
    GUILD_UPDATE
"""
"""These are never passed on. The gateway makes them when a guest's view changes."""

HINT = "Test its parameters and its data in tests/actions/voice/test_guest_view.py, then list it."

BY_SUBJECT = defaultdict[str, list[Request]](list)
for _name in client_operations():
    _subject = OPERATIONS[_name].handler.__module__.split(".")[2]
    BY_SUBJECT[_subject] += [r for r in ACCOUNT_SAMPLES if r.name == _name] or samples(_name)
# The console's routes only pass a call on to these.
for _case in all_cases():
    if _case.request and _case.request.by == "operator" and _case.label in OPERATIONS:
        BY_SUBJECT["console"].append(_case.request)


async def unknown(tenant: Tenant) -> int:
    return 1


RECIPES = GROWTH_RECIPES | {"pack": unknown, "ticket": unknown}
"""Two downloads need objects that only a running server has."""


def subclasses(kind: type[Event]) -> set[type[Event]]:
    return {kind}.union(*map(subclasses, kind.__subclasses__()))


def test_only_the_listed_operations_and_events_are_open() -> None:
    operations = {name for name, operation in OPERATIONS.items() if operation.guests}
    assert operations == {*OPEN_OPERATIONS.split()}, HINT
    assert {kind.name for kind in subclasses(Event) if kind.guests} == {*OPEN_EVENTS.split()}, HINT


async def test_all_other_operations_are_refused_before_they_begin(app: AppHarness) -> None:
    guest = app.principals[await app.add_guest(TEXT)]
    app.take_events()
    before = await app.state()
    for name in OPERATIONS.keys() - OPEN_OPERATIONS.split():
        with pytest.raises(ApiError) as refusal:
            await dispatch_operation(app.entry, OPERATIONS[name], guest, {})
        assert refusal.value.error is MISSING_ACCESS, name
    assert app.take_events() == []
    await app.assert_unchanged(before, "call")


async def test_all_other_gateway_commands_do_nothing(tenant: Tenant) -> None:
    app, hub, commands = tenant.app, open_hub(tenant.app), commands_by_opcode()
    # The connection handles the rest. `tests/support/integration/guests.py` sends read marks.
    assert CLIENT_OPCODES - {*commands} == {HEARTBEAT, QOS_HEARTBEAT, IDENTIFY, RESUME, READ_MARKS}
    guild_id, host_id = await tenant.id("guild"), await tenant.id("user")
    guest_id = await app.add_guest(await tenant.id("voice"), host_id=host_id, guild_id=guild_id)
    guest = Listener(hub, guest_id, is_guest=True)
    await guest.join(guild_id)
    for opcode, operation in commands.items():
        for request in [] if operation.guests else samples(operation.name):
            body = request.fill((await tenant.prepare(request)).__getitem__)["body"]
            app.take_events()
            guest.take()
            command = GatewayCommand(opcode, msgspec.json.encode(body))
            assert await handle_command(hub, guest.session, command, "")
            await settle(app)
            assert (guest.take(), app.take_events()) == ([], []), operation.name


@pytest.mark.slow
@pytest.mark.parametrize("subject", sorted(BY_SUBJECT))
async def test_no_operation_of_others_shows_a_guest_a_mark(tenant: Tenant, subject: str) -> None:
    app, hub, leaks = tenant.app, open_hub(tenant.app), list[str]()
    accepted = 0
    known_events = {*OPEN_EVENTS.split(), *VIEW_EVENTS.split()}
    for request in BY_SUBJECT[subject]:
        home = Tenant(app, RECIPES)
        guild_id, host_id = await home.id("guild"), await home.id("user")
        channel = await home.call("create_guild_channel", {"name": "call", "type": 2})
        guest_id = await app.add_guest(int(channel["id"]), host_id=host_id, guild_id=guild_id)
        guest = Listener(hub, guest_id, is_guest=True)
        events = [("GUILD_UPDATE", await guest.join(guild_id))]  # It stands for READY.
        with suppress(ApiError):
            await home.send(request, gateway_url="")
            accepted += 1
        await settle(app)
        visible_ids = {str(guild_id), channel["id"], str(guest_id)}
        for name, data in (*events, *guest.take()):
            # The tenant's names contain a number too, and the guest may see the guild's.
            marks = {*re.findall(r"\b\d{15,}", str(data))} - visible_ids
            if marks or name not in known_events:
                leaks.append(f"{request.name}: {name} {data}")
        hub.end(guest.session)
    assert leaks == []
    assert accepted
