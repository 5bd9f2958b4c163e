"""Automod: rules, their actions, exemptions, faults and the dry run."""

import asyncio
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.core.errors import (
    INVALID_FORM,
    MESSAGE_BLOCKED,
    MISSING_PERMISSIONS,
    UNKNOWN_RULE,
    ApiError,
)
from hearth.core.guilds.members import Hold
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message
from hearth.core.messages.record import encode_record
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.automod import ALERT, BLOCK, CATS, HOLD, NAMES, alerts, mods, rule

TIMEOUT = {"type": 3, "metadata": {"duration_seconds": 60}}


async def say(app: AppHarness, who: int, text: str, channel: int = TEXT, **more: Any) -> Any:
    app.clock.seconds += 1.5
    return await app.call("create_message", who, {"content": text, **more}, channel_id=channel)


async def blocked(app: AppHarness, who: int, text: str, channel: int = TEXT, **more: Any) -> Any:
    with pytest.raises(ApiError) as caught:
        await say(app, who, text, channel, **more)
    assert caught.value.error is MESSAGE_BLOCKED
    await asyncio.sleep(0)
    return caught.value.body


async def test_a_rule_is_created_changed_and_deleted(app: AppHarness) -> None:
    body = {key: CATS[key] for key in CATS if key != "enabled"}
    created = await app.call("create_auto_moderation_rule", ANN, body, guild_id=GUILD)
    assert app.take_events() == ["AUTO_MODERATION_RULE_CREATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    assert await app.call("list_auto_moderation_rules", ANN, guild_id=GUILD) == [created]
    await say(app, BOB, "cat")
    at = {"guild_id": GUILD, "rule_id": int(created["id"])}
    await app.call("update_auto_moderation_rule", ANN, {"enabled": True}, **at)
    await blocked(app, BOB, "cat")
    dogs = {"trigger_metadata": {"keyword_filter": ["dog"]}}
    await app.call("update_auto_moderation_rule", ANN, dogs, **at)
    await say(app, BOB, "cat")
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    (change,) = log["audit_log_entries"][0]["changes"]
    assert change["old_value"] == created["trigger_metadata"]
    assert [rule["id"] for rule in log["auto_moderation_rules"]] == [created["id"]]
    stored = await app.leader.metadata.guild(GUILD)
    assert stored is not None
    assert stored.automod_rules == (await app.snapshot()).automod_rules
    app.take_events()
    await app.call("delete_auto_moderation_rule", ANN, **at)
    assert app.take_events() == ["AUTO_MODERATION_RULE_DELETE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    await app.expect_error(UNKNOWN_RULE, "get_auto_moderation_rule", ANN, **at)
    await say(app, BOB, "dog")


async def test_the_link_of_an_embeds_author_is_checked(app: AppHarness) -> None:
    await rule(app)
    await blocked(app, BOB, "", embeds=[{"author": {"name": "x", "url": "https://cat.example"}}])


async def test_a_wrong_rule_is_rejected_with_every_problem(app: AppHarness) -> None:
    await rule(app, trigger_type=3)
    wrong = {
        **CATS,
        "event_type": 2,
        "trigger_metadata": {"regex_patterns": ["ok", "a(?=b)"]},
        "actions": [HOLD, {"type": 2, "metadata": {"channel_id": "5"}}, BLOCK, BLOCK],
        "exempt_roles": ["5"],
    }
    name = "create_auto_moderation_rule"
    errors = (await app.expect_error(INVALID_FORM, name, ANN, wrong, guild_id=GUILD)).extra[
        "errors"
    ]
    assert {*errors} == {"event_type", "trigger_metadata", "actions", "exempt_roles"}
    assert {*errors["actions"]} == {"0", "1", "3"}
    (problem,) = errors["trigger_metadata"]["regex_patterns"]["1"]["_errors"]
    assert problem["message"].startswith("At character 2: lookahead")
    await app.expect_error(INVALID_FORM, name, ANN, {**CATS, "trigger_type": 3}, guild_id=GUILD)
    await mods(app, P.MANAGE_GUILD)
    timing_out = {**CATS, "actions": [TIMEOUT]}
    await app.expect_error(MISSING_PERMISSIONS, name, CAT, timing_out, guild_id=GUILD)


async def test_a_blocked_author_reads_why_and_all_actions_are_taken(app: AppHarness) -> None:
    explained = {"type": 1, "metadata": {"custom_message": "Dogs only."}}
    await rule(app, actions=[explained, ALERT, TIMEOUT])
    rejection = await blocked(app, BOB, "my Cat")
    assert (rejection["message"], rejection["automod"]["matched_content"]) == ("Dogs only.", "Cat")
    events = app.take_events()
    assert events.count("AUTO_MODERATION_ACTION_EXECUTION") == 3
    assert "GUILD_MEMBER_UPDATE" in events
    assert await app.call("list_messages", ANN, channel_id=TEXT) == []
    (alert,) = await alerts(app)
    assert (alert["text"], alert["decision_outcome"]) == ("my Cat", "blocked")
    member = (await app.snapshot()).members[BOB]
    assert member.communication_disabled_until_ms == app.leader.wall_ms() + 60_000
    entries = await app.leader.metadata.audit_entries(GUILD, 3)
    assert [entry.action_type for entry in entries] == [145, 144, 143]


async def test_edits_and_embeds_are_checked(app: AppHarness) -> None:
    old = await say(app, BOB, "an old cat")
    await rule(app)
    await blocked(app, BOB, "", embeds=[{"fields": [{"name": "a", "value": "cat"}]}])
    at = {"channel_id": TEXT, "message_id": int(old["id"])}
    with pytest.raises(ApiError, match="200000"):
        await app.call("update_message", BOB, {"content": "a new cat"}, **at)
    kept = await app.call("update_message", BOB, {"flags": 4}, **at)
    assert kept["content"] == "an old cat"


async def test_an_alert_alone_lets_the_message_through(app: AppHarness) -> None:
    await rule(app, actions=[ALERT])
    sent = await say(app, BOB, "c\u0430t")
    at = {"channel_id": TEXT, "message_id": int(sent["id"])}
    await app.call("update_message", BOB, {"content": "cat!"}, **at)
    edit, first = await alerts(app)
    assert (first["flagged_message_id"], first["folded"]) == (sent["id"], "true")
    assert (edit["text"], edit["decision_outcome"]) == ("cat!", "flagged")


async def test_an_alert_quotes_no_channel_that_the_editor_cannot_read(app: AppHarness) -> None:
    manager = await app.call("create_guild_role", ANN, {"permissions": "32"}, guild_id=GUILD)
    at = {"guild_id": GUILD, "user_id": BOB, "role_id": int(manager["id"])}
    await app.call("add_guild_member_role", ANN, **at)
    await rule(app, BOB, actions=[{"type": 2, "metadata": {"channel_id": str(TEXT)}}])
    # Every reader of the alerts can now read the source, but the editor can't.
    private = {"type": 0, "deny": "1024"}
    where = {"channel_id": TEXT, "overwrite_id": GUILD}
    await app.call("set_channel_permission_overwrite", ANN, private, **where)
    await say(app, CAT, "secret cat", HIDDEN)
    (alert,) = await alerts(app, TEXT)
    assert alert["text"] is None
    assert {*alert} == {"text", "rule_name", "decision_outcome", "trigger_type"}


async def test_roles_channels_categories_and_managers_are_exempt(app: AppHarness) -> None:
    at = await rule(app, exempt_roles=[str(MODS)])
    await say(app, ANN, "cat")
    await say(app, CAT, "cat")
    await blocked(app, BOB, "cat")
    body = {"name": "pets", "type": 4}
    pets = (await app.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"]
    await app.call("update_auto_moderation_rule", ANN, {"exempt_channels": [pets]}, **at)
    await blocked(app, BOB, "cat")
    await app.call("update_channel", ANN, {"parent_id": pets}, channel_id=TEXT)
    await say(app, BOB, "cat")


async def thread(app: AppHarness, who: int, name: str, kind: int) -> int:
    body = {"name": name, "type": kind}
    return int((await app.call("create_thread", who, body, channel_id=TEXT))["id"])


async def test_names_of_threads_are_checked_and_threads_follow_their_channel(
    app: AppHarness,
) -> None:
    pets = await thread(app, BOB, "pets", 11)
    at = await rule(app)
    with pytest.raises(ApiError, match="200001"):
        await thread(app, BOB, "my cat", 11)
    with pytest.raises(ApiError, match="200001"):
        await app.call("update_channel", BOB, {"name": "cat"}, channel_id=pets)
    await blocked(app, BOB, "cat", pets)
    await app.call("update_auto_moderation_rule", ANN, {"exempt_channels": [TEXT]}, **at)
    await say(app, BOB, "cat", pets)
    await thread(app, BOB, "my cat", 11)


async def test_posts_polls_and_forwards_are_checked(app: AppHarness) -> None:
    body = {"name": "forum", "type": 15}
    forum = int((await app.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"])
    source = {"type": 1, "channel_id": TEXT, "message_id": (await say(app, ANN, "cat"))["id"]}
    await rule(app)
    await rule(app, trigger_metadata={"keyword_filter": ["dog"]}, actions=[ALERT])
    await blocked(app, BOB, "", message_reference=source)
    poll = {"question": {"text": "Pet?"}, "answers": [{"poll_media": {"text": "cat"}}]}
    await blocked(app, BOB, "", poll=poll)
    for name, text, code in (("cat", "hi", "200001"), ("hi", "cat", "200000")):
        with pytest.raises(ApiError, match=code):
            await app.call(
                "create_thread", BOB, {"name": name, "message": {"content": text}}, channel_id=forum
            )
    body = {"name": "hi", "message": {"content": "dog"}}
    post = await app.call("create_thread", BOB, body, channel_id=forum)
    (alert,) = await alerts(app)
    assert alert["channel_id"] == alert["flagged_message_id"] == post["id"]


async def test_a_ban_deletes_the_messages_of_a_user_but_not_the_alerts(app: AppHarness) -> None:
    await rule(app, actions=[ALERT])
    await say(app, BOB, "cat")
    hour = {"delete_message_seconds": 3600}
    await app.call("ban_user_from_guild", ANN, hour, guild_id=GUILD, user_id=BOB)
    await asyncio.gather(*(e for e in asyncio.all_tasks() if e.get_name() == "ban-sweep"))
    assert await app.call("list_messages", ANN, channel_id=TEXT) == []
    assert len(await alerts(app)) == 1


async def test_a_timeout_follows_a_call_that_holds_the_lock(app: AppHarness) -> None:
    await rule(app, actions=[BLOCK, TIMEOUT])
    with pytest.raises(ApiError, match="200001"):
        await thread(app, BOB, "cat", 11)
    await asyncio.gather(*(e for e in asyncio.all_tasks() if e.get_name() == "automod-timeout"))
    await asyncio.sleep(0)
    assert (await app.snapshot()).members[BOB].communication_disabled_until_ms


async def test_private_threads_stay_out_of_alerts_audit_log_and_dry_run(app: AppHarness) -> None:
    await rule(app, actions=[ALERT])
    secret = await thread(app, BOB, "secret cat", 12)
    await say(app, BOB, "secret cat", secret)
    await say(app, BOB, "open cat", await thread(app, BOB, "open", 11))
    await mods(app, P.MANAGE_GUILD | P.VIEW_AUDIT_LOG)
    assert [alert["text"] for alert in await alerts(app)] == ["open cat", None, None]
    run = await app.call("dry_run_auto_moderation_rule", CAT, CATS, guild_id=GUILD)
    assert [catch["content"] for catch in run["catches"]] == ["open cat"]
    log = await app.call("list_guild_audit_log_entries", CAT, guild_id=GUILD)
    assert str(secret) not in str([log, await alerts(app)])


async def test_spam_mentions_and_presets_are_blocked(app: AppHarness) -> None:
    await rule(app, trigger_type=3)
    await rule(app, trigger_type=5, trigger_metadata={"mention_total_limit": 1})
    code = (await app.call("create_channel_invite", ANN, channel_id=TEXT))["code"]
    await say(app, BOB, f"@everyone https://a.test/invite/{code}")
    # Only now, because a random code can contain a swear word.
    await rule(app, trigger_type=4, trigger_metadata={"presets": [1]})
    texts = ("@everyone https://a.test/invite/other", "bullshit", f"<@{ANN}> <@&{MODS}>")
    refusals = [await blocked(app, BOB, text) for text in texts]
    assert [rejection["automod"]["trigger_type"] for rejection in refusals] == [3, 4, 5]


async def test_a_blocked_name_holds_a_member_until_it_changes(app: AppHarness) -> None:
    async def held() -> bool:
        return bool((await app.snapshot()).members[BOB].holds & Hold.AUTOMOD)

    await app.call("update_my_user", BOB, {"global_name": "Top Cat"})
    at = await rule(app, **NAMES, exempt_roles=[str(MODS)])
    assert await held()
    assert (await app.snapshot()).members[CAT].holds == 0
    await app.expect_error(MISSING_PERMISSIONS, "create_message", BOB, channel_id=TEXT)
    await app.call("update_my_user", BOB, {"global_name": "Bob"})
    assert not await held()
    result = await app.call("update_my_guild_member", BOB, {"nick": "cat"}, guild_id=GUILD)
    assert (result["flags"], [alert["text"] for alert in await alerts(app)]) == (128, ["cat"])
    role = {"guild_id": GUILD, "user_id": BOB, "role_id": MODS}
    await app.call("add_guild_member_role", ANN, **role)
    assert not await held()
    await app.call("delete_guild_member_role", ANN, **role)
    assert await held()
    await app.call("delete_auto_moderation_rule", ANN, **at)
    assert not await held()


async def test_a_newcomer_with_a_blocked_name_is_held_at_once(app: AppHarness) -> None:
    await app.call("leave_guild", CAT, guild_id=GUILD)
    await rule(app, **NAMES)
    code = (await app.call("create_channel_invite", ANN, channel_id=TEXT))["code"]
    await app.call("accept_invite", CAT, code=code)
    assert (await app.snapshot()).members[CAT].holds == Hold.AUTOMOD


async def test_a_rule_that_does_not_compile_is_skipped_and_reported(app: AppHarness) -> None:
    at = await rule(app)
    await rule(app, name="Dogs", trigger_metadata={"keyword_filter": ["dog"]})
    # A pattern that another version of the library has accepted.
    broken = replace((await app.snapshot()).automod_rules[at["rule_id"]], patterns=("(",))
    app.leader.publish(await app.leader.load_aggregate(GUILD), [broken])
    await say(app, BOB, "cat")
    await say(app, BOB, "cat")
    assert app.take_events().count("REPORTS_UPDATE") == 1
    (report,) = await app.leader.metadata.list_reports(GUILD, 9, 1 << 62, decided=False)
    assert (report.category, report.names) == ("automod_fault", ("Cats",))
    await blocked(app, BOB, "dog")
    await app.call("update_auto_moderation_rule", ANN, {"enabled": False}, **at)


async def test_a_deleted_alert_channel_is_a_fault(app: AppHarness) -> None:
    await rule(app, actions=[ALERT])
    await app.call("delete_channel", ANN, channel_id=HIDDEN)
    await say(app, BOB, "cat")
    (report,) = await app.leader.metadata.list_reports(GUILD, 9, 1 << 62, decided=False)
    assert report.comment == "The channel for its alerts was deleted."


async def test_a_dry_run_reads_the_last_thousand_messages_that_the_caller_may(
    app: AppHarness,
) -> None:
    runtime, aggregate = app.leader, await app.leader.load_aggregate(GUILD)
    body = {"name": "more"}
    more = int((await app.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"])
    texts = ["too old cat", "cat 1", *["dog"] * 997, "cat 2"]
    messages = [
        Message(
            id=runtime.make_id(),
            channel_id=TEXT if i % 7 else more,
            author_id=BOB,
            type=0,
            content=t,
        )
        for i, t in enumerate(texts)
    ]
    entries = [
        LogEntry(EntryKind.CREATE, message.channel_id, message.id, encode_record(message))
        for message in messages
    ]
    await asyncio.gather(*(runtime.append(aggregate, entry) for entry in entries))
    await say(app, ANN, "the owner's cat")
    await say(app, CAT, "secret cat", HIDDEN)
    manager = await app.call("create_guild_role", ANN, {"permissions": "32"}, guild_id=GUILD)
    await app.call(
        "add_guild_member_role", ANN, guild_id=GUILD, user_id=CAT, role_id=int(manager["id"])
    )
    await app.call("delete_guild_member_role", ANN, guild_id=GUILD, user_id=CAT, role_id=MODS)
    app.take_events()
    run = await app.call("dry_run_auto_moderation_rule", CAT, CATS, guild_id=GUILD)
    assert (run["checked"], run["caught"]) == (1000, 2)
    assert [catch["content"] for catch in run["catches"]] == ["cat 2", "cat 1"]
    names = {**NAMES, "trigger_metadata": {"keyword_filter": ["bob", "ann"]}}
    run = await app.call("dry_run_auto_moderation_rule", CAT, names, guild_id=GUILD)
    assert [catch["user"]["id"] for catch in run["catches"]] == [str(BOB)]
    assert app.take_events() == []
