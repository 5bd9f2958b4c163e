"""A change with several steps completes or leaves nothing, whichever step a crash hits."""

import asyncio
import re
from collections import Counter
from contextlib import suppress
from math import inf
from typing import Any
from unittest.mock import AsyncMock, Mock
from urllib.parse import parse_qsl, urlsplit

import pytest
from msgspec.structs import replace

from hearth.actions.imports.claims import erasure
from hearth.actions.messages import automod_actions, bulk_delete
from hearth.actions.messages.consumers import unread
from hearth.actions.moderation import prune
from hearth.actions.oauth import incoming_webhooks, tokens
from hearth.actions.users import presence, relationships
from hearth.actions.users.auth import registration, security_emails
from hearth.actions.users.last_seen import flush_last_seen, today
from hearth.core.cluster.partitions import partition_of
from hearth.core.errors import SHUTTING_DOWN, ApiError
from hearth.core.messages.record import decode_record
from hearth.core.moderation.member_records import LastSeen
from hearth.core.ports.errors import StorageError, StorageFullError
from hearth.core.serialization import timestamp
from hearth.runtime.follow_ups import POLL_INTERVAL_S, drain_outbox
from hearth.runtime.outbox import Outbox, Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope
from hearth.server.jobs import LOG_JOBS
from hearth.store.sql.database import Database
from tests.support.actions import accounts
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness, all_rows
from tests.support.actions.automod import ALERT, BLOCK, CATS, HOLD, NAMES, alerts, rule
from tests.support.actions.crashes import KillSwitch, restart, settle
from tests.support.actions.messages import say
from tests.support.sweeps.account_recipes import ACCOUNT_RECIPES
from tests.support.sweeps.recipes import (
    IN_GUILD,
    NAMED,
    OF_BOT,
    PROOF,
    RECIPES,
    ROLE_MENU,
    after,
    result,
)
from tests.support.sweeps.requests import Request
from tests.support.sweeps.samples import NEW_PASSKEY, samples
from tests.support.sweeps.tenant import Tenant

pytestmark = pytest.mark.slow


async def only_author(tenant: Tenant) -> int:
    """Forget earlier runs' imports, each of which would add a step."""
    runtime = tenant.app.leader
    await runtime.write([], await runtime.metadata.list_import_origins())
    return await tenant.id("author")


async def install_code(tenant: Tenant, grant: Request) -> str:
    runtime = tenant.app.leader
    application = await runtime.applications.find(await tenant.id("application"))
    await runtime.save([replace(application, bot_require_code_grant=True)])
    return dict(parse_qsl(urlsplit((await tenant.send(grant))["location"]).query))["code"]


async def client_secret(tenant: Tenant) -> str:
    return f"s{await tenant.id('application')}"


GRANT = Request(
    "answer_oauth2_request",
    {"authorize": True, **IN_GUILD},
    query={"client_id": "{application}", "scope": "bot identify", "response_type": "code"},
)
WEBHOOK_GRANT = Request(
    "answer_oauth2_request",
    {"authorize": True, "webhook_channel_id": "{channel}", **IN_GUILD},
    query={"client_id": "{application}", "scope": "bot webhook.incoming", "response_type": "code"},
)
EXCHANGE = {
    "grant_type": "authorization_code",
    "code": "{install_code}",
    "client_id": "{application}",
    "client_secret": "{client_secret}",
}
FLAG = {"type": 2, "metadata": {"channel_id": "{target}"}}
TIMEOUT = {"type": 3, "metadata": {"duration_seconds": 60}}
ALL_NAMES = NAMES | {"trigger_metadata": {"keyword_filter": ["u*"]}, "actions": [HOLD, FLAG]}

KINDS = RECIPES | {
    **ACCOUNT_RECIPES,
    "install_code": lambda tenant: install_code(tenant, GRANT),
    "webhook_code": lambda tenant: install_code(tenant, WEBHOOK_GRANT),
    "client_secret": client_secret,
    "flagging": result("create_auto_moderation_rule", CATS | {"actions": [FLAG, TIMEOUT]}),
    "name_rule": result("create_auto_moderation_rule", ALL_NAMES),
    "elsewhere": result("create_message", {"content": "x"}, by="member", channel_id="{target}"),
    "only_author": only_author,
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
    "grant": GRANT,
    "code exchange": Request("create_oauth2_token", EXCHANGE, by="anonymous"),
    "webhook exchange": Request(
        "create_oauth2_token", EXCHANGE | {"code": "{webhook_code}"}, by="anonymous"
    ),
    "guilds.join": samples("add_guild_member")[0],
    "flagged name": Request("accept_invite", by="outsider", given="name_rule"),
    "flagged message": Request("create_message", {"content": "cat"}, by="member", given="flagging"),
    "flagged edit": Request(
        "update_message",
        {"content": "cat"},
        by="member",
        given="flagging",
        message_id="{member_message}",
    ),
    "ban": Request("ban_user_from_guild", {"delete_message_seconds": 60}, given="member_message"),
    "login": Request("login", PROOF | {"login": "{user.username}"}, by="anonymous", given="email"),
    "passkey": Request("create_passkey", NEW_PASSKEY, given="email"),
    "address": Request("update_my_user", PROOF | {"email": "{name}@mail.test"}, given="email"),
    "rename": Request("update_my_user", PROOF | {"username": "{name}"}, given="guild owned_guild"),
    "password reset": Request("reset_password", PROOF | {"token": "{reset_link}"}, by="anonymous"),
    "template": Request("create_guild_from_template", NAMED, code="{template.code}"),
    "command": Request("create_application_command", NAMED, **OF_BOT),
    "DM": Request("create_dm", {"recipient_id": "{member}"}),
    "group": Request("create_dm", {"recipient_id": None, "recipients": ["{member}", "{owner}"]}),
    "group name": Request("update_channel", NAMED, **IN_GROUP),
    "group join": Request("add_group_dm_user", user_id="{friend}", **IN_GROUP),
    "group leave": Request("delete_channel", **IN_GROUP),
    "follow": Request("follow_channel", {"webhook_channel_id": "{target}"}, channel_id="{news}"),
    "role menu": Request("put_role_menu", ROLE_MENU, message_id="{text}"),
    "role pick": Request("add_my_message_reaction", by="member", message_id="{role_menu}"),
    "pin": Request("create_pin", message_id="{text}"),
    "unpin": Request("delete_pin", message_id="{pinned}"),
    "deletion": Request("delete_message", message_id="{member_message}"),
    "bulk deletion": Request("bulk_delete_messages", {"messages": ["{member_message}", "{role}"]}),
    "cleanup": Request(
        "delete_recent_messages", {"user_id": "{member}"}, given="member_message elsewhere"
    ),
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


async def stored(app: AppHarness) -> set[tuple[object, object]]:
    """Return all rows, messages and pins, each with its kind."""
    await app.run_job(unread.step)  # Otherwise, a sweep would store the rows of earlier messages.
    database = app.leader.metadata._database
    tables = await database.read(all_rows)
    found = {(name, row) for name in tables.keys() - IGNORED_TABLES for row in tables[name]}
    # These entries follow the tokens and the operator log, which are ignored.
    attempts = {"login", "operator_action"}
    found -= {("security_events", row) for row in tables["security_events"] if attempts & {*row}}
    found.update(
        await database.read(lambda sql: sql.all("SELECT usage_count, code FROM templates"))
    )
    for channel_id in [*app.log.data.ids]:
        found.update(("pin", pin) for pin in await app.log.pins(channel_id))
        for message in map(decode_record, await app.log.page(channel_id, 100)):
            found.add(((message.type, message.flags, bool(message.edited_at_ms)), message.id))
    return found


@pytest.mark.parametrize("change", CHANGES)
@pytest.mark.low_thresholds
async def test_a_change_is_all_or_nothing(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, change: str
) -> None:
    switch, request = KillSwitch(monkeypatch), CHANGES[change]

    async def run(steps: float) -> tuple[Counter, set[str], bool]:
        tenant = Tenant(app, KINDS)
        await tenant.prepare(request)
        await settle(app)
        before, _, switch.left = await stored(app), app.take_events(), steps
        with suppress(*(() if steps is inf else (ApiError, StorageError))):
            await tenant.send(request)
        for name in "follow-up", "ban-sweep":
            await app.leader.tasks.wait(name)
        was_killed, switch.left = switch.left < 0, inf
        await restart(app)
        assert await app.leader.metadata.outbox_entries() == []
        changed = Counter((row[0], row in before) for row in before ^ await stored(app))
        if changed["letters", False] == 2 and change != "address":  # An email can be sent twice.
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


@pytest.mark.low_thresholds
async def test_repeating_a_failed_recovery_finishes_it(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    request = Request("recover_user", {"user": "{user}", "remove": {"password": True}})
    switch, outcomes = KillSwitch(monkeypatch), []
    for steps in range(1, 20):
        tenant, response = Tenant(app, KINDS), None
        await tenant.prepare(request)
        await settle(app)
        before, _, switch.left = await stored(app), app.take_events(), steps
        with suppress(ApiError, StorageError):
            response = await tenant.send(request)
        was_killed, switch.left = switch.left < 0, inf
        await restart(app)
        response = response or await tenant.send(request)
        await settle(app)
        outcomes.append(Counter((row[0], row in before) for row in before ^ await stored(app)))
        token = re.split("[/#=]", response["link"])[-1]
        await tenant.call("reset_password", PROOF | {"token": token}, by="anonymous")
        if not was_killed:
            break
    assert steps > 2
    assert not was_killed
    assert outcomes == [outcomes[-1]] * steps


async def test_a_sign_up_that_loses_the_race_for_its_name_keeps_the_invite(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    code = (await app.call("create_channel_invite", ANN, {"max_uses": 1}, channel_id=TEXT))["code"]
    monkeypatch.setattr(registration, "_username_conflict", lambda *_: asyncio.sleep(0))
    body = PROOF | {"username": "bob", "invite": code}
    assert await accounts.field_error(app, None, "register", body) == "USERNAME_ALREADY_TAKEN"
    await accounts.register(app, "dan", invite=code)


async def test_a_bad_entry_holds_up_no_other(
    app: AppHarness, caplog: pytest.LogCaptureFixture
) -> None:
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
    for wait_s, failures in (0, 1), (POLL_INTERVAL_S + 1, 2), (POLL_INTERVAL_S + 1, 2):
        app.clock.seconds += wait_s
        await app.run_job(drain_outbox)
        await settle(app)
        assert caplog.text.count("step failed") == failures
    assert app.leader.outbox.oldest_age_s(app.clock.now()) > 2 * POLL_INTERVAL_S
    await app.leader.write([], entries)
    await app.run_job(drain_outbox)
    assert app.leader.outbox.oldest_age_s(app.clock.now()) == 0


# Late retries


async def interrupt(tenant: Tenant, request: Request, owner: object, name: str) -> None:
    """Send a request while one function fails."""
    await tenant.prepare(request)
    with pytest.MonkeyPatch.context() as patch, suppress(ApiError):
        patch.setattr(owner, name, Mock(side_effect=ApiError(SHUTTING_DOWN)))
        await tenant.send(request)


@pytest.mark.parametrize("change", ["pin", "unpin", "deletion", "bulk deletion"])
async def test_a_repeated_request_is_audited_once(app: AppHarness, change: str) -> None:
    tenant = Tenant(app, KINDS)
    await interrupt(tenant, CHANGES[change], Runtime, "append")
    app.take_events()
    await tenant.send(CHANGES[change])
    await settle(app)
    await restart(app)
    assert app.take_events().count("GUILD_AUDIT_LOG_ENTRY_CREATE") == 1


@pytest.mark.parametrize("change", ["cleanup", "webhook cleanup"])
@pytest.mark.parametrize("point", [(bulk_delete.AuthorSweeps, "run"), (Runtime, "append")])
async def test_a_cleanup_is_not_resumed_after_an_undo(
    app: AppHarness, change: str, point: Any
) -> None:
    tenant = Tenant(app, KINDS)
    await interrupt(tenant, CHANGES[change], *point)
    user_id, guild_id = await tenant.id("user"), await tenant.id("guild")
    actions = await app.leader.metadata.list_undoable_actions(guild_id, 9, after=0, user_id=user_id)
    if ids := [str(action.id) for action in actions if not action.effects]:
        await app.call("undo_moderator_actions", user_id, {"action_ids": ids}, guild_id=guild_id)
    before = await tenant.call("list_messages")
    await restart(app)
    assert await tenant.call("list_messages") == before != []


async def test_a_resumed_cleanup_spares_later_messages(app: AppHarness) -> None:
    tenant = Tenant(app, KINDS)
    await interrupt(tenant, CHANGES["cleanup"], Runtime, "append")
    later = await tenant.call("create_message", {"content": "x"}, by="member")
    await restart(app)
    assert [message["id"] for message in await tenant.call("list_messages")] == [later["id"]]
    (entry,) = await app.leader.metadata.audit_entries(await tenant.id("guild"), 1)
    assert entry.user_id == await tenant.id("user")


LATER_CHANGES = {
    "grant": Request("delete_guild_member", by="owner", user_id="{application}"),
    "join": Request("update_user_settings", {"restricted_guilds": []}, by="private"),
    "flagged message": Request("update_guild_member", {"communication_disabled_until": None}),
    "outcomes": Request("decide_report", report_id="{member_report}"),
}


@pytest.mark.parametrize("change", LATER_CHANGES)
async def test_a_retry_undoes_no_later_change(app: AppHarness, change: str) -> None:
    tenant = Tenant(app, KINDS)
    await tenant.prepare(CHANGES[change])
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Outbox, "finish", Mock())  # The bus is stalled, so entries stay.
        await tenant.send(CHANGES[change])
        await settle(app)
    await tenant.send(LATER_CHANGES[change])
    before = await stored(app)
    await restart(app)
    assert await stored(app) == before


@pytest.mark.parametrize("change", ["join", "follow", "pin", "thread", "flagged message"])
async def test_a_retry_reposts_no_deleted_system_message(app: AppHarness, change: str) -> None:
    tenant = Tenant(app, KINDS)
    place = {"channel_id": "{target}" if change in ("follow", "flagged message") else "{channel}"}
    await tenant.prepare(CHANGES[change])
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Outbox, "finish", Mock())
        patch.setattr(automod_actions, "_audit_entry", Mock(side_effect=ApiError(SHUTTING_DOWN)))
        await tenant.send(CHANGES[change])
        await settle(app)
    notice, *others = await tenant.call("list_messages", **place)
    assert notice["type"] != 0
    await tenant.call("delete_message", by="owner", message_id=notice["id"], **place)
    nonces, tomorrow_ms = app.log.data.nonces, app.leader.wall_ms() + 86_400_000
    app.log.data.nonces = {key: each for key, each in nonces.items() if each[1] > tomorrow_ms}
    await restart(app)
    assert await tenant.call("list_messages", **place) == others
    assert await app.leader.metadata.outbox_entries() == []


@pytest.mark.parametrize("later", ["nothing", "undo", "visit", "moderator left"])
@pytest.mark.low_thresholds
async def test_an_interrupted_prune(app: AppHarness, later: str) -> None:
    await app.run_job(flush_last_seen)
    app.clock.seconds += 40 * 86_400
    commit = GuildScope.commit

    async def commit_and_fail(*args: Any, **parts: Any) -> None:
        await commit(*args, **parts)
        raise ApiError(SHUTTING_DOWN)

    with pytest.MonkeyPatch.context() as patch, suppress(ApiError):
        patch.setattr(prune, "BATCH_SIZE", 1)
        patch.setattr(GuildScope, "commit", commit_and_fail)
        await app.call("prune_guild", ANN, {"include_roles": [str(MODS)]}, guild_id=GUILD)
    (left,) = (await app.snapshot()).members.keys() & {BOB, CAT}
    if later == "undo":
        await app.call("undo_moderator_actions", ANN, {"user_id": str(ANN)}, guild_id=GUILD)
    elif later == "visit":
        await app.leader.write([LastSeen(user_id=left, day=today(app.leader))])
        app.clock.seconds += 40 * 86_400
    elif later == "moderator left":
        aggregate = await app.leader.load_aggregate(GUILD)
        async with aggregate.call_state.lock:
            await app.leader.commit(aggregate, delete=[aggregate.snapshot.members[ANN]])
    await restart(app)
    assert (left in (await app.snapshot()).members) == (later != "nothing")
    (entry,) = await app.leader.metadata.audit_entries(GUILD, 1)
    assert (entry.user_id, await app.leader.metadata.outbox_entries()) == (ANN, [])


@pytest.mark.parametrize("later", ["nothing", "lifted", "rule deleted"])
@pytest.mark.low_thresholds
async def test_an_interrupted_timeout(app: AppHarness, later: str) -> None:
    tenant = Tenant(app, KINDS)
    await interrupt(tenant, CHANGES["flagged message"], automod_actions, "dispatch")
    if later == "lifted":
        for until in timestamp(app.leader.wall_ms() + 9000), None:
            await tenant.call("update_guild_member", {"communication_disabled_until": until})
    elif later == "rule deleted":
        await tenant.call("delete_auto_moderation_rule", rule_id="{flagging}")
    await restart(app)
    member = await tenant.call("get_guild_member")
    assert bool(member["communication_disabled_until"]) == (later == "nothing")


async def test_a_flagged_edit_keeps_a_concurrent_change(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    tenant, write = Tenant(app, KINDS), Runtime.write
    await tenant.prepare(CHANGES["flagged edit"])
    at = {"channel_id": await tenant.id("channel"), "message_id": await tenant.id("member_message")}

    async def suppress_embeds_first(*args: Any) -> None:
        monkeypatch.setattr(Runtime, "write", write)
        await app.call("update_message", await tenant.id("owner"), {"flags": 4}, **at)
        await write(*args)

    monkeypatch.setattr(Runtime, "write", suppress_embeds_first)
    edited = await tenant.send(CHANGES["flagged edit"])
    assert (edited["content"], edited["flags"]) == ("cat", 4)


async def test_a_retry_applies_no_lifted_objection(app: AppHarness) -> None:
    tenant = Tenant(app, KINDS)
    await interrupt(tenant, CHANGES["objection"], erasure, "withdraw_author")
    await tenant.call("record_objection", {"id": "{only_author}", "lift": True})
    before = await stored(app)
    await restart(app)
    assert await stored(app) == before


async def test_an_objection_lifted_during_its_retry_stays_lifted(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    tenant, withdraw, marks = Tenant(app, KINDS), erasure.withdraw_author, []
    await interrupt(tenant, CHANGES["objection"], erasure, "withdraw_author")

    async def lift_first(runtime: Runtime, author: Any, state: int) -> None:
        runtime.claims.lock = asyncio.Lock()  # Another leader has its own lock.
        await erasure.remove_objections(runtime, await tenant.id("only_author"))
        await withdraw(runtime, author, state)
        marks.append(author.mark)

    monkeypatch.setattr(erasure, "withdraw_author", lift_first)
    await restart(app)
    assert marks
    assert await app.leader.metadata.get_objections(marks) == {}


async def test_an_exchange_returns_the_webhook_of_a_retry_that_overtook_it(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    tenant, install = Tenant(app, KINDS), tokens.install_in_guild

    async def take_over(*args: Any) -> None:
        await restart(app)
        await install(*args)

    monkeypatch.setattr(tokens, "install_in_guild", take_over)
    response = await tenant.send(CHANGES["webhook exchange"])
    (webhook,) = await tenant.call("list_channel_webhooks")
    assert webhook["id"] == response["webhook"]["id"]


async def test_a_revoked_grant_gets_no_webhook(app: AppHarness) -> None:
    tenant = Tenant(app, KINDS)
    await interrupt(tenant, CHANGES["webhook exchange"], incoming_webhooks, "add_webhook")
    grants = await app.leader.metadata.list_authorizations(await tenant.id(WEBHOOK_GRANT.by))
    assert grants
    await app.leader.write([], grants)
    await restart(app)
    assert await tenant.call("list_channel_webhooks") == []


async def test_an_outage_does_not_use_up_the_limit_of_a_security_email(app: AppHarness) -> None:
    tenant = Tenant(app, KINDS)
    await tenant.prepare(CHANGES["password reset"])
    for leader in app.leaders:
        leader.settings.scale = 0.2  # One email per hour.
    await interrupt(tenant, CHANGES["password reset"], security_emails, "texts_for")
    await restart(app)
    assert [kind for kind, _ in await stored(app)].count("letters") == 1


@pytest.mark.parametrize("is_lifted", [False, True])
async def test_an_interrupted_block_still_ends_the_call(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, is_lifted: bool
) -> None:
    end = AsyncMock(side_effect=[ApiError(SHUTTING_DOWN), None])
    monkeypatch.setattr(relationships, "end_dm_call", end)
    await app.call("create_relationship", ANN, {"type": 2}, user_id=BOB)
    if is_lifted:
        await app.call("delete_relationship", ANN, user_id=BOB)
    await restart(app)
    assert end.await_count == (1 if is_lifted else 2)


async def test_blocked_text_waits_encrypted_for_its_alert(app: AppHarness) -> None:
    await rule(app, actions=[BLOCK, ALERT])
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Runtime, "append", Mock(side_effect=ApiError(SHUTTING_DOWN)))
        with pytest.raises(ApiError, match="200000"):
            await say(app, BOB, "secret cat")
    await settle(app)
    (entry,) = await app.leader.metadata.outbox_entries()
    assert b"secret" not in entry.body
    await restart(app)
    assert [alert["text"] for alert in await alerts(app)] == ["secret cat"]


async def make_temporary(app: AppHarness, user_id: int) -> None:
    member = replace((await app.snapshot()).members[user_id], temporary=True)
    aggregate = await app.leader.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        await app.leader.commit(aggregate, save=[member])


@pytest.mark.parametrize("does_leader_die", [False, True])
async def test_a_temporary_stay_ends_although_its_entry_was_not_stored(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, does_leader_die: bool
) -> None:
    await make_temporary(app, BOB)
    await settle(app)
    leader, write, errors = app.leader_of(BOB), Database.write, [StorageFullError("full")]

    def fail_once(*args: Any, **options: Any) -> Any:
        if errors:
            raise errors.pop()
        return write(*args, **options)

    monkeypatch.setattr(Database, "write", fail_once)
    if does_leader_die:  # Its successor acquires only the user's partition.
        assert partition_of(BOB) != partition_of(GUILD)
        (job,) = (job for job in LOG_JOBS if job.name == "temporary-members")
        with pytest.raises(ApiError):  # The scheduler repeats a job that raises.
            await job.recover(leader, {partition_of(BOB)})
        await job.recover(leader, {partition_of(BOB)})
    else:
        monkeypatch.setattr(presence, "RETRY_DELAY_S", 0)
        await asyncio.wait_for(presence._end_temporary_stays(leader, [BOB]), 20)
    assert BOB not in (await app.snapshot()).members


async def test_a_temporary_stay_ends_after_a_leader_was_unreachable(app: AppHarness) -> None:
    await make_temporary(app, BOB)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(presence, "dispatch", AsyncMock(side_effect=ApiError(SHUTTING_DOWN)))
        await presence.remove_temporary_members(app.leader)
    await restart(app)
    assert BOB not in (await app.snapshot()).members
