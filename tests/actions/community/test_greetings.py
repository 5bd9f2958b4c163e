"""Greetings: who gets one, when, from whom, and how often."""

from contextlib import suppress
from math import inf
from typing import Any

import pytest

from hearth.actions.community import greetings
from hearth.core.community.greetings import render_greeting
from hearth.core.errors import CANNOT_MESSAGE_USER, MISSING_PERMISSIONS, ApiError
from hearth.core.imports.export_serializers import serialize_guild
from hearth.core.imports.sanitize import LossTracker
from hearth.core.imports.structure import convert_guild
from hearth.core.messages.previews.links import find_preview_links
from hearth.core.permissions import P
from hearth.core.ports.errors import StorageError
from hearth.core.rate_limits import Rate
from hearth.core.text.markdown import parse, visible_text
from hearth.runtime.follow_ups import drain_outbox
from tests.support.actions import automod
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.crashes import KillSwitch, restart, settle
from tests.support.actions.onboarding import (
    DAN,
    DAY_MS,
    EVE,
    RULES,
    call_in_guild,
    create_accounts,
    create_invite,
    form_errors,
    set_mod_permissions,
)
from tests.support.actions.sanctions import set_member
from tests.support.actions.undo import undo

HELLO = "Hi {member}, number {count} in {community}"
QUESTION = {"field_type": "TEXT_INPUT", "label": "Why?"}


async def set_greeting(
    app: AppHarness, channel_id: int | None = TEXT, who: int = ANN, text: str = HELLO
) -> Any:
    body = {"text": text, "channel_id": channel_id}
    return await call_in_guild(app, "put_guild_greeting", who, body)


async def run_steps(app: AppHarness) -> None:
    await app.run_job(drain_outbox)
    for _ in range(2):  # The first step starts the second.
        await settle(app)


async def join(app: AppHarness, *user_ids: int) -> None:
    code = await create_invite(app)
    for user_id in user_ids:
        await app.call("accept_invite", user_id, code=code)
        await run_steps(app)


async def posted(app: AppHarness, channel_id: int = TEXT, who: int = ANN) -> list[Any]:
    """Return a channel's messages, oldest first."""
    await run_steps(app)
    return (await app.call("list_messages", who, channel_id=channel_id))[::-1]


async def greeted(app: AppHarness) -> list[list[int]]:
    """Return whom each greeting in the channel notifies."""
    messages = [item for item in await posted(app) if item["content"].startswith("Hi")]
    return [[int(user["id"]) for user in item["mentions"]] for item in messages]


async def received(app: AppHarness, user_id: int) -> list[Any]:
    """Return the messages in a user's open DMs."""
    await run_steps(app)
    dms = await app.call("list_private_channels", user_id)
    return [item for dm in dms for item in await posted(app, int(dm["id"]), user_id)]


async def require_rules(app: AppHarness, *fields: Any, enabled: bool = True) -> None:
    form = {"enabled": enabled, "form_fields": [RULES, *fields]}
    await call_in_guild(app, "update_member_verification", ANN, form)


async def accept_rules(app: AppHarness, user_id: int, *answers: Any) -> Any:
    form = {"form_fields": [{**RULES, "response": True}, *answers]}
    return await call_in_guild(app, "submit_join_request", user_id, form)


async def test_a_greeting_replaces_the_join_message_and_notifies_only_the_member(
    app: AppHarness,
) -> None:
    await call_in_guild(app, "update_guild", ANN, {"system_channel_id": TEXT})
    await create_accounts(app)
    await app.call("update_my_user", DAN, {"global_name": "@everyone **https://a.example"})
    await set_greeting(app, text=f"{HELLO} @everyone <@&{MODS}> <@{BOB}>")
    await join(app, DAN)
    [message] = await posted(app)
    assert message["content"].startswith(f"Hi <@{DAN}>, number 4 in Den @everyone")
    assert (message["type"], message["webhook_id"]) == (0, str(GUILD))
    assert message["author"]["username"] == "Den"
    assert (message["mention_everyone"], message["mention_roles"]) == (False, [])
    assert await greeted(app) == [[DAN]]

    await call_in_guild(app, "delete_guild_greeting")
    assert await call_in_guild(app, "get_guild_greeting") is None
    await join(app, EVE)
    assert [item["type"] for item in await posted(app)] == [0, 7]
    log = await call_in_guild(app, "list_guild_audit_log_entries", query={"action_type": "1"})
    assert {"key": "greeting_channel_id", "old_value": str(TEXT)} in (
        log["audit_log_entries"][0]["changes"]
    )


@pytest.mark.parametrize(
    "name",
    [
        *(
            "@everyone",
            "<@1> <#2>",
            "**a** _b_ ~~c~~ ||d||",
            "```",
            "a\\",
            "{member}",
            "# a",
            "- a",
        ),
        *("-# a", "1. a", "> a", "https://a.example", "[a](https://a.example)", "<mailto:a@b.c>"),
    ],
)
def test_a_community_name_is_literal(name: str) -> None:
    content = render_greeting("{community} **x**", [DAN], name, 1)
    assert visible_text(parse(content)) == f"{name} x"
    assert {token.kind for token in parse(content)} == {"text"}
    assert not find_preview_links(content)


@pytest.mark.parametrize("way", ["rules", "request", "rules off", "bypass", "queue", "automod"])
async def test_a_member_is_greeted_once_admitted(app: AppHarness, way: str) -> None:
    await create_accounts(app)
    await set_greeting(app)
    if way == "queue":
        await call_in_guild(app, "update_raid_protection", ANN, {"active": True})
    elif way == "automod":
        names: dict[str, Any] = {
            **automod.NAMES,
            "trigger_metadata": {"keyword_filter": [f"u{DAN}"]},
        }
        await automod.rule(app, **names)
    else:
        await require_rules(app, *([QUESTION] if way == "request" else []))
    await join(app, DAN)
    assert await greeted(app) == []
    match way:
        case "rules":
            await accept_rules(app, DAN)
        case "request":
            request = await accept_rules(app, DAN, {**QUESTION, "response": "Clay"})
            assert await greeted(app) == []
            body, id = {"action": "APPROVED"}, int(request["id"])
            await call_in_guild(app, "action_guild_join_request", ANN, body, request_id=id)
        case "rules off":
            await require_rules(app, enabled=False)
        case "bypass":
            await call_in_guild(app, "update_guild_member", ANN, {"flags": 4}, user_id=DAN)
        case "queue":
            await call_in_guild(app, "decide_raid_queue", ANN, {"action": "admit"})
        case _:
            await call_in_guild(app, "update_my_guild_member", DAN, {"nick": "Dan"})
    assert await greeted(app) == [[DAN]]


async def test_a_member_who_was_waiting_gets_a_new_greeting(app: AppHarness) -> None:
    await create_accounts(app)
    await require_rules(app)
    await join(app, DAN)
    await set_greeting(app)
    await accept_rules(app, DAN)
    assert await greeted(app) == [[DAN]]


async def test_nobody_is_greeted_for_coming_back(app: AppHarness) -> None:
    await create_accounts(app)
    await set_greeting(app)
    await join(app, DAN)
    await call_in_guild(app, "leave_guild", DAN)
    await join(app, DAN)
    await call_in_guild(app, "update_raid_protection", ANN, {"active": True})
    admitted = await call_in_guild(app, "decide_raid_queue", ANN, {"action": "admit"})
    assert admitted["user_ids"] == [str(DAN)]
    app.clock.seconds += 3 * DAY_MS / 1000
    assert await call_in_guild(app, "prune_guild", ANN, {"days": 1}) == {"pruned": 1}
    await call_in_guild(app, "delete_guild_member", user_id=DAN)
    await undo(app, user_id=str(ANN))
    assert {BOB, DAN} <= (await app.snapshot()).members.keys()
    assert await greeted(app) == [[DAN]]


@pytest.mark.parametrize("has_rules", [False, True])
async def test_a_member_who_rejoins_is_announced(app: AppHarness, has_rules: bool) -> None:
    await call_in_guild(app, "update_guild", ANN, {"system_channel_id": TEXT})
    await create_accounts(app)
    await set_greeting(app)
    await require_rules(app, enabled=has_rules)
    for types in ([0], [0, 7]):
        await join(app, DAN)
        if has_rules:
            await accept_rules(app, DAN)
        assert [item["type"] for item in await posted(app)] == types
        await call_in_guild(app, "delete_guild_member", user_id=DAN)


async def test_an_undo_greets_nobody_who_joined_before_the_greeting(app: AppHarness) -> None:
    await create_accounts(app)
    await require_rules(app)
    await join(app, DAN)
    await accept_rules(app, DAN)
    await set_greeting(app)
    await call_in_guild(app, "delete_guild_member", user_id=DAN)
    await undo(app, user_id=str(ANN))
    assert DAN in (await app.snapshot()).members
    assert await greeted(app) == []


async def test_a_whole_queue_gets_one_message(app: AppHarness) -> None:
    await set_greeting(app)
    await call_in_guild(app, "update_raid_protection", ANN, {"active": True})
    user_ids = await create_accounts(app, DAN, 13)
    await join(app, *user_ids)
    await call_in_guild(app, "decide_raid_queue", ANN, {"action": "admit"})
    assert await greeted(app) == [user_ids[:10]]
    assert (await posted(app))[-1]["content"].endswith("> (+3), number 16 in Den")


async def test_a_crowd_gets_few_greetings_and_then_join_messages(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(greetings, "JOIN_MESSAGE_RATES", (Rate(2, per=60),))
    await set_greeting(app)
    *raiders, late = await create_accounts(app, DAN, 9)
    await join(app, *raiders)
    announced = [int(item["author"]["id"]) for item in await posted(app) if item["type"] == 7]
    assert announced == raiders[5:7]
    app.clock.seconds += 60
    await join(app, late)
    assert await greeted(app) == [[id] for id in (*raiders[:5], late)]


@pytest.mark.parametrize("is_shared", [False, True])
@pytest.mark.parametrize("way", ["ban", "bulk ban", "ban without messages"])
async def test_a_greeting_goes_with_its_members_messages(
    app: AppHarness, way: str, is_shared: bool
) -> None:
    await set_greeting(app, text=f"{HELLO}, ask <@{BOB}>")
    await create_accounts(app)
    await require_rules(app, enabled=is_shared)
    await join(app, DAN, EVE)
    await require_rules(app, enabled=False)
    before = await greeted(app)
    assert before == ([[DAN, EVE]] if is_shared else [[DAN], [EVE]])
    body = {"delete_message_seconds": 0 if way == "ban without messages" else 3600}
    if way == "bulk ban":
        await call_in_guild(app, "bulk_ban_users_from_guild", ANN, {**body, "user_ids": [BOB, EVE]})
    else:
        for user_id in (BOB, EVE):
            await call_in_guild(app, "ban_user_from_guild", ANN, body, user_id=user_id)
    await app.leader.tasks.wait("ban-sweep")
    assert await greeted(app) == (before if way == "ban without messages" else before[:-1])
    await undo(app, user_id=str(ANN))
    assert await greeted(app) == before


def test_other_bots_placeholders_work() -> None:
    text = (
        "{user} {User.Mention} {server} {server.name} {server.member_count} {server(members)} {x}"
    )
    assert render_greeting(text, [7], "Den", 3) == "<@7> <@7> Den Den 3 3 {x}"


async def test_a_dm_leaks_no_access_in_either_direction(app: AppHarness) -> None:
    await set_greeting(app, None)
    await create_accounts(app)
    await join(app, DAN, EVE)
    [message], [answered] = await received(app, DAN), await received(app, EVE)
    at, hi = {"channel_id": int(message["channel_id"])}, {"content": "Hi"}
    await app.call("create_message", EVE, hi, channel_id=int(answered["channel_id"]))
    for who, other in ((DAN, ANN), (ANN, DAN)):
        await app.call("create_dm", who, {"recipient_id": other})
    assert await app.leader.metadata.presence_watchers(ANN) == [EVE]
    for user_id in (DAN, EVE):
        await call_in_guild(app, "ban_user_from_guild", ANN, {}, user_id=user_id)
    for who, other in ((DAN, ANN), (ANN, DAN)):
        await app.call("create_dm", who, {"recipient_id": other})
        app.take_events()
        await app.expect_error(CANNOT_MESSAGE_USER, "create_message", who, hi, **at)
        await app.expect_error(CANNOT_MESSAGE_USER, "create_dm", who, {"recipients": [other, EVE]})
        on: dict[str, Any] = {**at, "message_id": int(message["id"])}
        await app.expect_error(CANNOT_MESSAGE_USER, "update_message", who, hi, **on)
        on["emoji_name"] = "👍"
        await app.expect_error(CANNOT_MESSAGE_USER, "add_my_message_reaction", who, **on)
    assert await app.leader.metadata.presence_watchers(ANN) == []
    at = {"channel_id": int(answered["channel_id"])}
    await app.expect_error(CANNOT_MESSAGE_USER, "create_message", ANN, hi, **at)


async def test_a_timed_out_newcomer_cannot_react_to_a_former_managers_dm(app: AppHarness) -> None:
    await set_mod_permissions(app, P.MANAGE_GUILD)
    await set_greeting(app, None, CAT)
    await create_accounts(app)
    await join(app, DAN)
    [message] = await received(app, DAN)
    await set_mod_permissions(app, 0)
    await set_member(app, DAN, communication_disabled_until_ms=app.leader.wall_ms() + 60_000)
    app.take_events()
    at = {"channel_id": int(message["channel_id"]), "message_id": int(message["id"])}
    await app.expect_error(
        CANNOT_MESSAGE_USER, "add_my_message_reaction", DAN, emoji_name="👍", **at
    )


async def test_dms_are_limited(app: AppHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(greetings, "DM_RATES", (Rate(1, per=3600),))
    await set_greeting(app, None)
    await join(app, *await create_accounts(app))
    assert [len(await received(app, id)) for id in (DAN, EVE)] == [1, 0]


async def test_a_dm_is_from_the_manager_who_saved_it(app: AppHarness) -> None:
    await call_in_guild(app, "update_guild", ANN, {"system_channel_id": TEXT})
    await set_mod_permissions(app, P.MANAGE_GUILD)
    await set_greeting(app, None)
    assert (await set_greeting(app, None, CAT, "```{member}"))["sender_id"] == str(CAT)
    await create_accounts(app)
    await join(app, DAN)
    [message] = await received(app, DAN)
    assert message["author"]["id"] == str(CAT)
    assert message["content"] == f"-# Automatic greeting from the community Den\n```<@{DAN}>"
    assert [item["type"] for item in await posted(app)] == [7]
    assert await received(app, CAT) == []
    await app.call("create_message", DAN, {"content": "Hi"}, channel_id=int(message["channel_id"]))
    assert len(await received(app, CAT)) == 2


@pytest.mark.parametrize(
    ("reason", "paused"),
    [
        ("default", None),
        ("restricted", None),
        ("blocks", None),
        ("blocked", None),
        ("sender restricts", "sender_restricts_dms"),
        ("demoted", "sender_gone"),
        ("left", "sender_gone"),
    ],
)
async def test_a_dm_leaks_past_no_block_or_privacy_setting(
    app: AppHarness, reason: str, paused: str | None
) -> None:
    await set_mod_permissions(app, P.MANAGE_GUILD)
    await set_greeting(app, None, CAT)
    await create_accounts(app)
    await require_rules(app)
    await join(app, DAN)
    restricted = {"restricted_guilds": [str(GUILD)]}
    match reason:
        case "default":
            await app.call("update_user_settings", DAN, {"default_guilds_restricted": True})
        case "restricted":
            await app.call("update_user_settings", DAN, restricted)
        case "blocks":
            await app.call("create_relationship", DAN, {"type": 2}, user_id=CAT)
        case "blocked":
            await app.call("create_relationship", CAT, {"type": 2}, user_id=DAN)
        case "sender restricts":
            await app.call("update_user_settings", CAT, restricted)
        case "demoted":
            await set_mod_permissions(app, 0)
        case _:
            await call_in_guild(app, "leave_guild", CAT)
    await accept_rules(app, DAN)
    assert await received(app, DAN) == []
    assert await app.leader.metadata.dm_channel_ids(DAN) == []
    assert (await call_in_guild(app, "get_guild_greeting"))["paused"] == paused


@pytest.mark.parametrize("channel_id", [TEXT, None], ids=["channel", "DM"])
async def test_a_crash_loses_no_greeting_and_repeats_none(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, channel_id: int | None
) -> None:
    await set_greeting(app, channel_id)
    code, switch = await create_invite(app), KillSwitch(monkeypatch)
    for steps, user_id in enumerate(await create_accounts(app, DAN, 30), 1):
        app.clock.seconds += 60
        switch.left = steps
        with suppress(ApiError, StorageError):
            await app.call("accept_invite", user_id, code=code)
        await app.run_job(drain_outbox)
        for _ in range(2):
            await app.leader.tasks.wait("follow-up")
        was_killed = switch.left < 0
        switch.left = inf
        await restart(app)
        await app.call("accept_invite", user_id, code=code)
        if channel_id:
            assert (await greeted(app)).count([user_id]) == 1
        else:
            assert len(await received(app, user_id)) == 1
        if not was_killed:
            return
    pytest.fail("the greeting took more steps than the test has accounts")


async def test_a_deleted_channel_pauses_the_greeting_until_it_is_restored(app: AppHarness) -> None:
    await create_accounts(app)
    await set_greeting(app, HIDDEN)
    await app.call("delete_channel", CAT, channel_id=HIDDEN)
    assert (await call_in_guild(app, "get_guild_greeting"))["paused"] == "no_destination"
    await join(app, DAN)
    assert await received(app, DAN) == []
    await undo(app)
    await join(app, EVE)
    assert [item["mentions"][0]["id"] for item in await posted(app, HIDDEN)] == [str(EVE)]


async def test_a_manager_needs_a_channel_that_they_can_write_in(app: AppHarness) -> None:
    await call_in_guild(
        app,
        "update_guild_role",
        ANN,
        {"permissions": P.MANAGE_GUILD | P.VIEW_CHANNEL},
        role_id=GUILD,
    )
    voice = await call_in_guild(app, "create_guild_channel", ANN, {"name": "Talk", "type": 2})
    for body, code in (
        ({"text": " "}, "BASE_TYPE_REQUIRED"),
        ({"text": "Hi", "channel_id": HIDDEN}, "CHANNEL_INVALID"),
        ({"text": "Hi", "channel_id": voice["id"]}, "CHANNEL_INVALID_TYPE"),
    ):
        assert code in await form_errors(app, "put_guild_greeting", BOB, body)
    body = {"text": "Hi", "channel_id": TEXT}
    await app.expect_error(MISSING_PERMISSIONS, "put_guild_greeting", BOB, body, guild_id=GUILD)


async def test_an_export_has_the_greeting_but_not_its_sender(app: AppHarness) -> None:
    await set_greeting(app)
    assert serialize_guild(await app.snapshot(), {}).greeting_channel_id == TEXT
    await set_greeting(app, None)
    losses = LossTracker()
    guild, _ = convert_guild(serialize_guild(await app.snapshot(), {}), BOB, losses)
    assert (guild.greeting_text, guild.greeting_sender_id) == (HELLO, None)
    assert [loss.reason for loss in losses.take()] == ["automations_paused"]
