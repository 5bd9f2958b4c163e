"""A change with several steps completes or leaves nothing, whichever step a crash hits."""

import asyncio
from collections import Counter
from contextlib import suppress
from math import inf
from typing import Any
from unittest.mock import Mock

import pytest
from msgspec.structs import replace

from hearth.actions.users.auth import registration
from hearth.actions.users.email_addresses import prepare_email_change
from hearth.core.errors import SHUTTING_DOWN, ApiError
from hearth.core.messages.record import decode_record
from hearth.core.ports.errors import StorageFullError
from hearth.runtime import dispatch
from hearth.runtime.follow_ups import drain_outbox
from hearth.runtime.outbox import Outbox, Step
from hearth.store.sql.database import Database
from tests.support.actions import accounts
from tests.support.actions.app import ANN, BOB, GUILD, TEXT, AppHarness, all_rows
from tests.support.memory_log import MemoryLog
from tests.support.sweeps.recipes import IN_GUILD, NAMED, OF_BOT, PROOF, RECIPES, after, result
from tests.support.sweeps.requests import Request
from tests.support.sweeps.tenant import Tenant

pytestmark = pytest.mark.slow


async def email(tenant: Tenant) -> int:
    runtime, user_id = tenant.app.leader, await tenant.id("user")
    for leader in tenant.app.leaders:
        leader.email.mailer = Mock()
    change = await prepare_email_change(runtime, user_id, f"{user_id}@mail.test")
    await runtime.write([replace(change.row, verified_at_ms=1)])
    return user_id


async def reset_link(tenant: Tenant) -> str:
    return await accounts.create_link_code(tenant.app.leader, "reset", await tenant.id("email"))


async def only_author(tenant: Tenant) -> int:
    """Forget earlier runs' imports, each of which would add a step."""
    runtime = tenant.app.leader
    await runtime.write([], await runtime.metadata.list_import_origins())
    return await tenant.id("author")


KINDS = RECIPES | {
    "email": email,
    "only_author": only_author,
    "reset_link": reset_link,
    "greeting": result("update_guild", {"system_channel_id": "{channel}"}, by="owner"),
    "last_use": result("create_channel_invite", {"max_uses": 1}, by="owner", given="greeting"),
    "private": after(
        "outsider", "update_user_settings", {"default_guilds_restricted": True}, by="outsider"
    ),
    "text": result("create_message", {"content": "x"}),
    "webhook_text": result("execute_webhook", {"content": "x"}),
    "dm_message": result("create_message", {"content": "x"}, by="member", channel_id="{dm}"),
    "own_invite": result("create_channel_invite", {"unique": True}),
    "decided": result("decide_report"),
}
IN_GROUP = {"channel_id": "{group}"}
SIGN_UP = PROOF | {"username": "{name}", "invite": "{last_use.code}"}

CHANGES = {
    "sign-up": Request("register", SIGN_UP, by="anonymous"),
    "sign-up with screening": Request("register", SIGN_UP, by="anonymous", given="screening"),
    "join": Request("accept_invite", by="private", code="{last_use.code}"),
    "bot install": Request(
        "answer_oauth2_request",
        {"authorize": True, **IN_GUILD},
        query={"client_id": "{application}", "scope": "bot"},
        given="greeting",
    ),
    "rename": Request("update_my_user", PROOF | {"username": "{name}"}, given="guild owned_guild"),
    "password reset": Request("reset_password", PROOF | {"token": "{reset_link}"}, by="anonymous"),
    "template": Request("create_guild_from_template", NAMED, code="{template.code}"),
    "command": Request("create_application_command", NAMED, **OF_BOT),
    "group": Request("create_dm", {"recipient_id": None, "recipients": ["{member}", "{owner}"]}),
    "group name": Request("update_channel", NAMED, **IN_GROUP),
    "group join": Request("add_group_dm_user", user_id="{friend}", **IN_GROUP),
    "group leave": Request("delete_channel", **IN_GROUP),
    "follow": Request("follow_channel", {"webhook_channel_id": "{target}"}, channel_id="{news}"),
    "pin": Request("create_pin", message_id="{text}"),
    "unpin": Request("delete_pin", message_id="{pinned}"),
    "deletion": Request("delete_message", message_id="{member_message}"),
    "bulk deletion": Request("bulk_delete_messages", {"messages": ["{member_message}", "{role}"]}),
    "cleanup": Request("delete_recent_messages", {"user_id": "{member}"}, given="member_message"),
    "thread": Request("create_thread", NAMED | {"type": 11}),
    "thread from message": Request("create_thread_from_message", NAMED, message_id="{text}"),
    "post": Request("create_thread", NAMED | {"message": {"content": "x"}}, channel_id="{forum}"),
    "DM report": Request("report_message", channel_id="{dm}", message_id="{dm_message}"),
    "outcomes": Request("ack_my_cases", by="owner", given="decided"),
    "operator": Request("add_operator", {"user": "{user}"}),
    "objection": Request("record_objection", {"id": "{only_author}"}),
    "webhook cleanup": Request("bulk_delete_webhook_messages", given="webhook_text"),
    "account deletion": Request("delete_my_account", PROOF, given="bot"),
    "purge": Request("delete_user", {"user": "{user}", "purge": True}, given="text own_invite"),
}

IGNORED_TABLES = {
    "tokens",  # A login follows a sign-up or reset. The user can log in again.
    "operator_log",  # It records attempts.
    "moderator_actions",  # Undo copies precede a deletion.
    "kept_messages",
}


class KillSwitch:
    """Counts calls and writes. Once none are `left`, nothing runs and nothing is stored."""

    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        self.left = inf
        self._guard(patch, Database, "write", StorageFullError("killed"))
        self._guard(patch, MemoryLog, "put", StorageFullError("killed"))
        self._guard(patch, dispatch, "_dispatch_in_leader", ApiError(SHUTTING_DOWN))

    def _guard(self, patch: pytest.MonkeyPatch, owner: Any, name: str, error: Exception) -> None:
        original = getattr(owner, name)

        def guarded(*args: Any) -> Any:
            self.left -= 1
            if self.left < 0:
                raise error
            return original(*args)

        patch.setattr(owner, name, guarded)


async def settle(app: AppHarness) -> None:
    for name in "follow-up", "outbox-delete":
        await asyncio.wait_for(app.leader.tasks.wait(name), 20)


async def restart(app: AppHarness) -> None:
    """Forget all work in progress, and run the job."""
    for leader in app.leaders:
        if leader.outbox._deleting is not None:
            leader.outbox._deleting.cancel()
        leader.outbox = Outbox(leader.metadata, leader.tasks, leader.partitions)
    await app.run_job(drain_outbox)
    await settle(app)


async def stored(app: AppHarness) -> set[tuple[object, object]]:
    """Return all rows, messages and pins, each with its kind."""
    database = app.leader.metadata._database
    tables = await database.read(all_rows)
    found = {(name, row) for name in tables.keys() - IGNORED_TABLES for row in tables[name]}
    found.update(
        await database.read(lambda sql: sql.all("SELECT usage_count, code FROM templates"))
    )
    for channel_id in [*app.log.data.ids]:
        found.update(("pin", pin) for pin in await app.log.pins(channel_id))
        for message in map(decode_record, await app.log.page(channel_id, 100)):
            found.add(((message.type, message.flags), message.id))
    return found


@pytest.mark.parametrize("change", CHANGES)
async def test_a_change_is_all_or_nothing(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, change: str
) -> None:
    switch, request = KillSwitch(monkeypatch), CHANGES[change]

    async def run(steps: float) -> tuple[Counter, set[str], bool]:
        tenant = Tenant(app, KINDS)
        await tenant.prepare(request)
        await settle(app)
        before, _, switch.left = await stored(app), app.take_events(), steps
        with suppress(*(() if steps is inf else (ApiError, StorageFullError))):
            await tenant.send(request)
        await app.leader.tasks.wait("follow-up")
        was_killed, switch.left = switch.left < 0, inf
        await restart(app)
        assert await app.leader.metadata.outbox_entries() == []
        changed = Counter((row[0], row in before) for row in before ^ await stored(app))
        if changed["letters", False] == 2:  # An email can be sent twice.
            changed["letters", False] = 1
        return changed, {*app.take_events()}, was_killed

    await run(inf)  # The first run may create rows for the whole server.
    whole, all_events, _ = await run(inf)
    assert whole
    for steps in range(1, 50):
        changed, events, was_killed = await run(steps)
        if changed or not was_killed:
            assert (changed, all_events - events) == (whole, set()), f"killed after {steps} steps"
        if not was_killed:
            break
    assert not was_killed


async def test_a_sign_up_that_loses_the_race_for_its_name_keeps_the_invite(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    code = (await app.call("create_channel_invite", ANN, {"max_uses": 1}, channel_id=TEXT))["code"]
    monkeypatch.setattr(registration, "_username_conflict", lambda *_: asyncio.sleep(0))
    body = PROOF | {"username": "bob", "invite": code}
    assert await accounts.field_error(app, None, "register", body) == "USERNAME_ALREADY_TAKEN"
    await accounts.register(app, "dan", invite=code)


async def test_a_bad_entry_holds_up_no_other(app: AppHarness) -> None:
    steps = [
        Step("from_a_newer_version", {}),
        Step("show_user", {"guild_id": GUILD}),  # Raises KeyError.
        Step("show_user", {"guild_id": 999, "user_id": BOB}),
        Step("show_user", {"guild_id": GUILD, "user_id": BOB}),
    ]
    entries = app.leader.outbox.claim(GUILD, steps)
    await app.leader.write(entries)
    await app.run_job(drain_outbox)
    await settle(app)
    assert app.take_events() == []  # Their caller is still at work.
    await restart(app)
    assert app.take_events() == ["GUILD_MEMBER_UPDATE"]
    assert await app.leader.metadata.outbox_entries() == entries[:2]
