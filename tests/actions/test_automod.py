"""Automod: rules, their actions, exemptions, faults and the dry run; in one World and in two."""

import asyncio
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.core.errors import (
    INVALID_FORM,
    MESSAGE_BLOCKED,
    MISSING_PERMISSIONS,
    UNKNOWN_RULE,
    Refused,
)
from hearth.core.models.members import Hold
from hearth.core.models.messages import Message
from hearth.core.permissions import P
from hearth.core.ports.message_log import Entry, Kind
from hearth.core.record import encode
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, House

BLOCK, HOLD = {"type": 1}, {"type": 4}
ALERT = {"type": 2, "metadata": {"channel_id": str(HIDDEN)}}
TIMEOUT = {"type": 3, "metadata": {"duration_seconds": 60}}
CATS = {
    "name": "Cats",
    "event_type": 1,
    "trigger_type": 1,
    "trigger_metadata": {"keyword_filter": ["cat"]},
    "actions": [BLOCK],
    "enabled": True,
}
NAMES = {**CATS, "event_type": 2, "trigger_type": 6, "actions": [HOLD, ALERT]}


async def rule(house: House, who: int = ANN, **more: Any) -> dict[str, Any]:
    made = await house.call("create_auto_moderation_rule", who, {**CATS, **more}, guild_id=GUILD)
    house.told()
    return {"guild_id": GUILD, "rule_id": int(made["id"])}


async def say(house: House, who: int, text: str, channel: int = TEXT, **more: Any) -> Any:
    house.clock.seconds += 1.5
    return await house.call("create_message", who, {"content": text, **more}, channel_id=channel)


async def blocked(house: House, who: int, text: str, channel: int = TEXT, **more: Any) -> Any:
    with pytest.raises(Refused) as caught:
        await say(house, who, text, channel, **more)
    assert caught.value.error is MESSAGE_BLOCKED
    await asyncio.sleep(0)
    return caught.value.body


async def alerts(house: House, channel: int = HIDDEN) -> list[dict[str, str]]:
    found = await house.call("list_messages", ANN, channel_id=channel)
    embeds = [each["embeds"][0] for each in found if each["type"] == 24]
    return [
        {"text": each.get("description")} | {one["name"]: one["value"] for one in each["fields"]}
        for each in embeds
    ]


async def mods(house: House, permissions: int) -> None:
    body = {"permissions": str(permissions)}
    await house.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=MODS)
    house.told()


async def test_a_rule_is_created_changed_and_deleted(house: House) -> None:
    body = {key: CATS[key] for key in CATS if key != "enabled"}
    made = await house.call("create_auto_moderation_rule", ANN, body, guild_id=GUILD)
    assert house.told() == ["AUTO_MODERATION_RULE_CREATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    assert await house.call("list_auto_moderation_rules", ANN, guild_id=GUILD) == [made]
    await say(house, BOB, "cat")
    at = {"guild_id": GUILD, "rule_id": int(made["id"])}
    await house.call("update_auto_moderation_rule", ANN, {"enabled": True}, **at)
    await blocked(house, BOB, "cat")
    dogs = {"trigger_metadata": {"keyword_filter": ["dog"]}}
    await house.call("update_auto_moderation_rule", ANN, dogs, **at)
    await say(house, BOB, "cat")
    log = await house.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    (change,) = log["audit_log_entries"][0]["changes"]
    assert change["old_value"] == made["trigger_metadata"]
    assert [each["id"] for each in log["auto_moderation_rules"]] == [made["id"]]
    stored = await house.owner.directory.guild(GUILD)
    assert stored is not None
    assert stored.automod_rules == (await house.snapshot()).automod_rules
    house.told()
    await house.call("delete_auto_moderation_rule", ANN, **at)
    assert house.told() == ["AUTO_MODERATION_RULE_DELETE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    await house.refused(UNKNOWN_RULE, "get_auto_moderation_rule", ANN, **at)
    await say(house, BOB, "dog")


async def test_the_link_of_an_embeds_author_is_checked(house: House) -> None:
    await rule(house)
    await blocked(house, BOB, "", embeds=[{"author": {"name": "x", "url": "https://cat.example"}}])


async def test_a_wrong_rule_is_refused_with_every_problem(house: House) -> None:
    await rule(house, trigger_type=3)
    wrong = {
        **CATS,
        "event_type": 2,
        "trigger_metadata": {"regex_patterns": ["ok", "a(?=b)"]},
        "actions": [HOLD, {"type": 2, "metadata": {"channel_id": "5"}}, BLOCK, BLOCK],
        "exempt_roles": ["5"],
    }
    name = "create_auto_moderation_rule"
    errors = (await house.refused(INVALID_FORM, name, ANN, wrong, guild_id=GUILD)).more["errors"]
    assert {*errors} == {"event_type", "trigger_metadata", "actions", "exempt_roles"}
    assert {*errors["actions"]} == {"0", "1", "3"}
    (problem,) = errors["trigger_metadata"]["regex_patterns"]["1"]["_errors"]
    assert problem["message"].startswith("At character 2: lookahead")
    await house.refused(INVALID_FORM, name, ANN, {**CATS, "trigger_type": 3}, guild_id=GUILD)
    await mods(house, P.MANAGE_GUILD)
    timing_out = {**CATS, "actions": [TIMEOUT]}
    await house.refused(MISSING_PERMISSIONS, name, CAT, timing_out, guild_id=GUILD)


async def test_a_blocked_author_reads_why_and_all_actions_are_taken(house: House) -> None:
    explained = {"type": 1, "metadata": {"custom_message": "Dogs only."}}
    await rule(house, actions=[explained, ALERT, TIMEOUT])
    refusal = await blocked(house, BOB, "my Cat")
    assert (refusal["message"], refusal["automod"]["matched_content"]) == ("Dogs only.", "Cat")
    told = house.told()
    assert told.count("AUTO_MODERATION_ACTION_EXECUTION") == 3
    assert "GUILD_MEMBER_UPDATE" in told
    assert await house.call("list_messages", ANN, channel_id=TEXT) == []
    (alert,) = await alerts(house)
    assert (alert["text"], alert["decision_outcome"]) == ("my Cat", "blocked")
    member = (await house.snapshot()).members[BOB]
    assert member.communication_disabled_until_ms == house.owner.wall_ms() + 60_000
    entries = await house.owner.directory.audit_entries(GUILD, 3)
    assert [each.action_type for each in entries] == [145, 144, 143]


async def test_edits_and_embeds_are_checked(house: House) -> None:
    old = await say(house, BOB, "an old cat")
    await rule(house)
    await blocked(house, BOB, "", embeds=[{"fields": [{"name": "a", "value": "cat"}]}])
    at = {"channel_id": TEXT, "message_id": int(old["id"])}
    with pytest.raises(Refused, match="200000"):
        await house.call("update_message", BOB, {"content": "a new cat"}, **at)
    kept = await house.call("update_message", BOB, {"flags": 4}, **at)
    assert kept["content"] == "an old cat"


async def test_an_alert_alone_lets_the_message_through(house: House) -> None:
    await rule(house, actions=[ALERT])
    sent = await say(house, BOB, "c\u0430t")
    at = {"channel_id": TEXT, "message_id": int(sent["id"])}
    await house.call("update_message", BOB, {"content": "cat!"}, **at)
    edit, first = await alerts(house)
    assert (first["flagged_message_id"], first["folded"]) == (sent["id"], "true")
    assert (edit["text"], edit["decision_outcome"]) == ("cat!", "flagged")


async def test_an_alert_quotes_no_channel_that_the_editor_cannot_read(house: House) -> None:
    manager = await house.call("create_guild_role", ANN, {"permissions": "32"}, guild_id=GUILD)
    at = {"guild_id": GUILD, "user_id": BOB, "role_id": int(manager["id"])}
    await house.call("add_guild_member_role", ANN, **at)
    await rule(house, BOB, actions=[{"type": 2, "metadata": {"channel_id": str(TEXT)}}])
    await say(house, CAT, "secret cat", HIDDEN)
    (alert,) = await alerts(house, TEXT)
    assert alert["text"] is None
    assert {*alert} == {"text", "rule_name", "decision_outcome", "trigger_type"}


async def test_roles_channels_categories_and_managers_are_exempt(house: House) -> None:
    at = await rule(house, exempt_roles=[str(MODS)])
    await say(house, ANN, "cat")
    await say(house, CAT, "cat")
    await blocked(house, BOB, "cat")
    body = {"name": "pets", "type": 4}
    pets = (await house.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"]
    await house.call("update_auto_moderation_rule", ANN, {"exempt_channels": [pets]}, **at)
    await blocked(house, BOB, "cat")
    await house.call("update_channel", ANN, {"parent_id": pets}, channel_id=TEXT)
    await say(house, BOB, "cat")


async def thread(house: House, who: int, name: str, kind: int) -> int:
    body = {"name": name, "type": kind}
    return int((await house.call("create_thread", who, body, channel_id=TEXT))["id"])


async def test_names_of_threads_are_checked_and_threads_follow_their_channel(house: House) -> None:
    pets = await thread(house, BOB, "pets", 11)
    at = await rule(house)
    with pytest.raises(Refused, match="200001"):
        await thread(house, BOB, "my cat", 11)
    with pytest.raises(Refused, match="200001"):
        await house.call("update_channel", BOB, {"name": "cat"}, channel_id=pets)
    await blocked(house, BOB, "cat", pets)
    await house.call("update_auto_moderation_rule", ANN, {"exempt_channels": [TEXT]}, **at)
    await say(house, BOB, "cat", pets)
    await thread(house, BOB, "my cat", 11)


async def test_posts_polls_and_forwards_are_checked(house: House) -> None:
    body = {"name": "forum", "type": 15}
    forum = int((await house.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"])
    source = {"type": 1, "channel_id": TEXT, "message_id": (await say(house, ANN, "cat"))["id"]}
    await rule(house)
    await rule(house, trigger_metadata={"keyword_filter": ["dog"]}, actions=[ALERT])
    await blocked(house, BOB, "", message_reference=source)
    poll = {"question": {"text": "Pet?"}, "answers": [{"poll_media": {"text": "cat"}}]}
    await blocked(house, BOB, "", poll=poll)
    for name, text, code in (("cat", "hi", "200001"), ("hi", "cat", "200000")):
        with pytest.raises(Refused, match=code):
            await house.call(
                "create_thread", BOB, {"name": name, "message": {"content": text}}, channel_id=forum
            )
    body = {"name": "hi", "message": {"content": "dog"}}
    post = await house.call("create_thread", BOB, body, channel_id=forum)
    (alert,) = await alerts(house)
    assert alert["channel_id"] == alert["flagged_message_id"] == post["id"]


async def test_a_ban_deletes_the_messages_of_a_person_but_not_the_alerts(house: House) -> None:
    await rule(house, actions=[ALERT])
    await say(house, BOB, "cat")
    hour = {"delete_message_seconds": 3600}
    await house.call("ban_user_from_guild", ANN, hour, guild_id=GUILD, user_id=BOB)
    await asyncio.gather(*(e for e in asyncio.all_tasks() if e.get_name() == "ban-sweep"))
    assert await house.call("list_messages", ANN, channel_id=TEXT) == []
    assert len(await alerts(house)) == 1


async def test_a_timeout_follows_a_call_that_holds_the_lock(house: House) -> None:
    await rule(house, actions=[BLOCK, TIMEOUT])
    with pytest.raises(Refused, match="200001"):
        await thread(house, BOB, "cat", 11)
    await asyncio.gather(*(e for e in asyncio.all_tasks() if e.get_name() == "automod-timeout"))
    await asyncio.sleep(0)
    assert (await house.snapshot()).members[BOB].communication_disabled_until_ms


async def test_private_threads_stay_out_of_alerts_audit_log_and_dry_run(house: House) -> None:
    await rule(house, actions=[ALERT])
    secret = await thread(house, BOB, "secret cat", 12)
    await say(house, BOB, "secret cat", secret)
    await say(house, BOB, "open cat", await thread(house, BOB, "open", 11))
    await mods(house, P.MANAGE_GUILD | P.VIEW_AUDIT_LOG)
    assert [each["text"] for each in await alerts(house)] == ["open cat", None, None]
    run = await house.call("dry_run_auto_moderation_rule", CAT, CATS, guild_id=GUILD)
    assert [each["content"] for each in run["catches"]] == ["open cat"]
    log = await house.call("list_guild_audit_log_entries", CAT, guild_id=GUILD)
    assert str(secret) not in str([log, await alerts(house)])


async def test_spam_mentions_and_presets_are_blocked(house: House) -> None:
    await rule(house, trigger_type=3)
    await rule(house, trigger_type=4, trigger_metadata={"presets": [1]})
    await rule(house, trigger_type=5, trigger_metadata={"mention_total_limit": 1})
    code = (await house.call("create_channel_invite", ANN, channel_id=TEXT))["code"]
    await say(house, BOB, f"@everyone https://a.test/invite/{code}")
    texts = ("@everyone https://a.test/invite/other", "bullshit", f"<@{ANN}> <@&{MODS}>")
    refusals = [await blocked(house, BOB, text) for text in texts]
    assert [each["automod"]["trigger_type"] for each in refusals] == [3, 4, 5]


async def test_a_blocked_name_holds_a_member_until_it_changes(house: House) -> None:
    async def held() -> bool:
        return bool((await house.snapshot()).members[BOB].holds & Hold.AUTOMOD)

    await house.call("update_my_user", BOB, {"global_name": "Top Cat"})
    at = await rule(house, **NAMES, exempt_roles=[str(MODS)])
    assert await held()
    assert (await house.snapshot()).members[CAT].holds == 0
    await house.refused(MISSING_PERMISSIONS, "create_message", BOB, channel_id=TEXT)
    await house.call("update_my_user", BOB, {"global_name": "Bob"})
    assert not await held()
    shown = await house.call("update_my_guild_member", BOB, {"nick": "cat"}, guild_id=GUILD)
    assert (shown["flags"], [each["text"] for each in await alerts(house)]) == (128, ["cat"])
    role = {"guild_id": GUILD, "user_id": BOB, "role_id": MODS}
    await house.call("add_guild_member_role", ANN, **role)
    assert not await held()
    await house.call("delete_guild_member_role", ANN, **role)
    assert await held()
    await house.call("delete_auto_moderation_rule", ANN, **at)
    assert not await held()


async def test_a_newcomer_with_a_blocked_name_is_held_at_once(house: House) -> None:
    await house.call("leave_guild", CAT, guild_id=GUILD)
    await rule(house, **NAMES)
    code = (await house.call("create_channel_invite", ANN, channel_id=TEXT))["code"]
    await house.call("accept_invite", CAT, code=code)
    assert (await house.snapshot()).members[CAT].holds == Hold.AUTOMOD


async def test_a_fault_lets_the_message_through_and_tells_the_moderators(house: House) -> None:
    at = await rule(house)
    await rule(house, name="Dogs", trigger_metadata={"keyword_filter": ["dog"]})
    # A pattern that another version of the library has accepted.
    broken = replace((await house.snapshot()).automod_rules[at["rule_id"]], patterns=("(",))
    house.owner.publish(await house.owner.home(GUILD), [broken])
    await say(house, BOB, "cat")
    await say(house, BOB, "cat")
    assert house.told().count("REPORTS_UPDATE") == 1
    (report,) = await house.owner.directory.reports(GUILD, 9, 1 << 62, decided=False)
    assert (report.category, report.names) == ("automod_fault", ("Cats",))
    await blocked(house, BOB, "dog")
    await house.call("update_auto_moderation_rule", ANN, {"enabled": False}, **at)


async def test_a_deleted_alert_channel_is_a_fault(house: House) -> None:
    await rule(house, actions=[ALERT])
    await house.call("delete_channel", ANN, channel_id=HIDDEN)
    await say(house, BOB, "cat")
    (report,) = await house.owner.directory.reports(GUILD, 9, 1 << 62, decided=False)
    assert report.comment == "The channel for its alerts was deleted."


async def test_a_dry_run_reads_the_last_thousand_messages_that_the_caller_may(house: House) -> None:
    world, home = house.owner, await house.owner.home(GUILD)
    body = {"name": "more"}
    more = int((await house.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"])
    texts = ["too old cat", "cat 1", *["dog"] * 997, "cat 2"]
    messages = [
        Message(
            id=world.make_id(), channel_id=TEXT if i % 7 else more, author_id=BOB, type=0, content=t
        )
        for i, t in enumerate(texts)
    ]
    entries = [Entry(Kind.CREATE, each.channel_id, each.id, encode(each)) for each in messages]
    await asyncio.gather(*(world.post(home, each) for each in entries))
    await say(house, ANN, "the owner's cat")
    await say(house, CAT, "secret cat", HIDDEN)
    manager = await house.call("create_guild_role", ANN, {"permissions": "32"}, guild_id=GUILD)
    await house.call(
        "add_guild_member_role", ANN, guild_id=GUILD, user_id=CAT, role_id=int(manager["id"])
    )
    await house.call("delete_guild_member_role", ANN, guild_id=GUILD, user_id=CAT, role_id=MODS)
    house.told()
    run = await house.call("dry_run_auto_moderation_rule", CAT, CATS, guild_id=GUILD)
    assert (run["checked"], run["caught"]) == (1000, 2)
    assert [each["content"] for each in run["catches"]] == ["cat 2", "cat 1"]
    names = {**NAMES, "trigger_metadata": {"keyword_filter": ["bob", "ann"]}}
    run = await house.call("dry_run_auto_moderation_rule", CAT, names, guild_id=GUILD)
    assert [each["user"]["id"] for each in run["catches"]] == [str(BOB)]
    assert house.told() == []
