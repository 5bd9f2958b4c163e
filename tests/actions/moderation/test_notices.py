"""Users learn what moderators did to them, but not who did it or what was written in private."""

import json
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest

from hearth.actions.moderation.notices import RETENTION_MS, delete_expired_notices
from hearth.actions.operator.export_contents import write_export
from hearth.core.moderation.notices import SHOW_REASON_PARAM, ModerationNotice
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from tests.support.actions.accounts import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.calls import dm
from tests.support.actions.oauth import APP, add_bot, create_application
from tests.support.actions.reports import say
from tests.support.actions.sanctions import sanction

BOBS = {"guild_id": GUILD, "user_id": BOB}
SHOWN: dict[str, Any] = {SHOW_REASON_PARAM: 1}


async def notices(app: AppHarness, who: int = BOB) -> list[Any]:
    return (await app.call("get_my_cases", who))["notices"]


async def fields(app: AppHarness, *names: str, who: int = BOB) -> list[tuple[Any, ...]]:
    return [tuple(notice[name] for name in names) for notice in await notices(app, who)]


async def time_out(
    app: AppHarness, who: int, seconds: int, reason: str, **params: Any
) -> str | None:
    until = timestamp(app.leader.wall_ms() + seconds * 1000) if seconds else None
    body = {"communication_disabled_until": until}
    await app.call("update_guild_member", who, body, reason=reason, **BOBS, **params)
    return until


async def undo_latest(app: AppHarness) -> None:
    latest, *_ = await app.leader.metadata.list_undoable_actions(GUILD, 1, after=0)
    body = {"action_ids": [str(latest.id)]}
    await app.call("undo_moderator_actions", ANN, body, reason="Cat was hacked", guild_id=GUILD)


async def add_moderator_bot(app: AppHarness) -> None:
    await create_application(app)
    await add_bot(app, ANN, P.MANAGE_MESSAGES | P.MODERATE_MEMBERS)


async def test_a_timeout_and_its_end_are_told_with_their_reasons(app: AppHarness) -> None:
    until = await time_out(app, ANN, 600, "Insults", **SHOWN)
    assert "USER_CASES_UPDATE" in app.take_events()
    await time_out(app, ANN, 0, "Apologized", **SHOWN)
    assert await fields(app, "kind", "reason", "until", "guild_name") == [
        ("timeout_ended", "Apologized", None, "Den"),
        ("timeout", "Insults", until, "Den"),
    ]
    assert all(str(ANN) not in notice.values() for notice in await notices(app))
    assert await notices(app, ANN) == await notices(app, CAT) == []


@pytest.mark.parametrize("action", ["timeout", "kick"])
async def test_a_bulk_action_notifies_each_member(app: AppHarness, action: str) -> None:
    body = {"action": action, "user_ids": [BOB, CAT], "duration_seconds": 600}
    await app.call("act_on_guild_members", ANN, body, reason="Raid", guild_id=GUILD, **SHOWN)
    for user_id in BOB, CAT:
        assert await fields(app, "kind", "reason", who=user_id) == [(action, "Raid")]


async def test_clearing_an_expired_timeout_is_no_news(app: AppHarness) -> None:
    await time_out(app, ANN, 60, "Insults")
    app.clock.seconds += 61
    await time_out(app, ANN, 0, "")
    assert await fields(app, "kind") == [("timeout",)]


async def test_the_reasons_of_bots_and_undos_stay_private(app: AppHarness) -> None:
    await add_moderator_bot(app)
    await app.call("delete_message", APP, reason="Reported by cat", **await say(app, BOB, "a"))
    await time_out(app, APP, 600, "Reported by cat")
    await undo_latest(app)
    assert await fields(app, "kind", "actor", "reason") == [
        ("timeout_ended", "moderator", None),
        ("timeout", "bot", None),
        ("messages_deleted", "bot", None),
    ]


async def test_a_users_reasons_stay_private_by_default(app: AppHarness) -> None:
    await app.call("delete_message", ANN, reason="Reported by cat", **await say(app, BOB, "a"))
    await time_out(app, ANN, 600, "Reported by cat")
    await app.call("delete_guild_member", ANN, reason="Reported by cat", **BOBS)
    assert await fields(app, "kind", "reason") == [
        ("kick", None),
        ("timeout", None),
        ("messages_deleted", None),
    ]


async def test_somebody_who_has_left_gets_no_more_notices(app: AppHarness) -> None:
    at = await say(app, BOB, "bye")
    thread = await app.call("create_thread", BOB, {"name": "Rant", "type": 11}, channel_id=TEXT)
    await app.call("leave_guild", BOB, guild_id=GUILD)
    await app.call("delete_message", ANN, reason="You can't hide", **at, **SHOWN)
    await undo_latest(app)
    await app.call("delete_channel", ANN, channel_id=int(thread["id"]))
    assert await notices(app) == []


async def test_automod_tells_of_its_timeout_and_not_of_its_alert(app: AppHarness) -> None:
    rule = {
        "name": "Secret rule",
        "event_type": 1,
        "trigger_type": 1,
        "enabled": True,
        "trigger_metadata": {"keyword_filter": ["spam"]},
        "actions": [
            {"type": 2, "metadata": {"channel_id": str(HIDDEN)}},
            {"type": 3, "metadata": {"duration_seconds": 60}},
        ],
    }
    await app.call("create_auto_moderation_rule", ANN, rule, guild_id=GUILD)
    await say(app, BOB, "spam")
    (alert,) = await app.call("list_messages", ANN, channel_id=HIDDEN)
    await app.call("delete_message", ANN, channel_id=HIDDEN, message_id=int(alert["id"]))
    assert await fields(app, "kind", "actor", "reason") == [("timeout", "automod", None)]


async def test_a_kick_and_its_undo_are_told(app: AppHarness) -> None:
    await app.call("delete_guild_member", ANN, reason="Advertising", **BOBS, **SHOWN)
    await undo_latest(app)
    assert await fields(app, "kind", "reason") == [
        ("membership_restored", None),
        ("kick", "Advertising"),
    ]


async def test_kicks_and_undos_are_no_way_to_keep_writing_to_somebody(app: AppHarness) -> None:
    for number in range(4):
        app.clock.seconds += 60
        await app.call("delete_guild_member", ANN, reason=f"Insult {number}", **BOBS, **SHOWN)
        await undo_latest(app)
    await time_out(app, ANN, 60, "One more", **SHOWN)
    assert [reason for (reason,) in await fields(app, "reason") if reason] == [
        "Insult 1",
        "Insult 0",
    ]


async def test_a_prune_is_told_without_its_reason(app: AppHarness) -> None:
    app.clock.seconds += 40 * 86_400
    await app.call("prune_guild", ANN, {"days": 7}, reason="Dead weight", guild_id=GUILD)
    assert await fields(app, "kind", "reason") == [("prune", None)]


async def test_an_unban_replaces_the_notice_of_the_ban(app: AppHarness) -> None:
    await sanction(app, "ban")
    app.clock.seconds += RETENTION_MS / 1000 + 1
    await delete_expired_notices(app.leader)
    assert await fields(app, "kind") == [("ban",)]
    await app.call("unban_user_from_guild", ANN, **BOBS)
    assert await fields(app, "kind") == [("unban",)]
    app.clock.seconds += RETENTION_MS / 1000 + 1
    await delete_expired_notices(app.leader)
    assert await notices(app) == []


async def test_an_accepted_appeal_is_told_only_once(app: AppHarness) -> None:
    await sanction(app, "ban")
    appeal = await app.call("appeal_ban", BOB, {"text": "Sorry"}, guild_id=GUILD)
    at = {"guild_id": GUILD, "appeal_id": int(appeal["id"])}
    await app.call("decide_appeal", ANN, {"state": "accepted"}, **at)
    assert await notices(app) == []


async def test_bans_cannot_send_notices_to_strangers(app: AppHarness) -> None:
    await app.call("leave_guild", BOB, guild_id=GUILD)
    await sanction(app, "ban")
    await app.call("unban_user_from_guild", ANN, **BOBS)
    assert await notices(app) == []


@pytest.mark.parametrize("is_shown", [True, False])
async def test_the_operator_chooses_whether_a_bans_reason_is_shown(
    app: AppHarness, is_shown: bool
) -> None:
    form = {"guild": str(GUILD), "user": "bob", "reason": "Fraud", "show_reason": is_shown}
    await operate(app, "add_ban", form)
    (ban,) = (await app.call("get_my_cases", BOB))["bans"]
    assert ban["reason"] == ("Fraud" if is_shown else None)
    assert await fields(app, "kind", "actor") == [("ban", "operator")]


async def test_a_new_nickname_and_an_admission_are_told(app: AppHarness) -> None:
    await app.call("update_guild_member", BOB, {"nick": "Rude"}, **BOBS)
    await app.call("update_guild_member", ANN, {"nick": "Bob"}, **BOBS)
    await sanction(app, "queue")
    await app.call("decide_raid_queue", ANN, {"action": "admit"}, guild_id=GUILD)
    assert await fields(app, "kind") == [("admitted",), ("nickname",)]


async def test_a_deleted_message_is_identified_but_not_copied(app: AppHarness) -> None:
    await app.call("delete_message", BOB, **await say(app, BOB, "typo"))
    at = await say(app, BOB, "an insult")
    sent = await app.call("get_message", BOB, **at)
    await app.call("delete_message", CAT, reason="Rule 2", **at, **SHOWN)
    assert await fields(app, "kind", "count", "channel_id", "sent_at", "reason") == [
        ("messages_deleted", 1, str(TEXT), sent["timestamp"], "Rule 2")
    ]
    assert "insult" not in str(await notices(app))
    await undo_latest(app)
    assert await fields(app, "kind", "count") == [("messages_restored", 1), ("messages_deleted", 1)]


async def test_a_cleanup_is_one_notice_for_each_author(app: AppHarness) -> None:
    ids = [(await say(app, who, "hi"))["message_id"] for who in (BOB, BOB, ANN, CAT, BOB)]
    body = {"messages": [*map(str, ids[:4])]}
    await app.call("bulk_delete_messages", CAT, body, channel_id=TEXT)
    await app.call("delete_message", CAT, channel_id=TEXT, message_id=ids[4])
    assert await fields(app, "count", "sent_at") == [(3, None)]
    assert await fields(app, "count", who=ANN) == [(1,)]
    assert await notices(app, CAT) == []


async def test_reading_spares_later_notices_and_other_users(app: AppHarness) -> None:
    await app.call("delete_message", CAT, **await say(app, ANN, "hi"))
    await app.call("delete_message", CAT, **await say(app, BOB, "one"))
    (first,) = await notices(app)
    await app.call("delete_message", CAT, **await say(app, BOB, "two"))
    await app.call("ack_my_notices", BOB, {"last_id": first["id"]})
    assert await fields(app, "seen") == [(False,), (True,)]
    assert await fields(app, "seen", who=ANN) == [(False,)]


async def test_a_bot_that_keeps_deleting_is_news_only_once(app: AppHarness) -> None:
    await add_moderator_bot(app)
    await app.call("delete_message", APP, **await say(app, BOB, "!play"))
    (first,) = await notices(app)
    assert not first["seen"]
    await app.call("ack_my_notices", BOB, {"last_id": first["id"]})
    app.take_events()
    await app.call("delete_message", APP, **await say(app, BOB, "!skip"))
    assert "USER_CASES_UPDATE" not in app.take_events()
    assert await fields(app, "count", "seen") == [(2, True)]
    await app.call("delete_message", APP, reason="Rule 2", **await say(app, BOB, "ad"), **SHOWN)
    await app.call("delete_message", CAT, **await say(app, BOB, "spam"))
    assert await fields(app, "seen") == [(False,), (False,), (True,)]


async def test_an_export_has_all_notices_and_a_deletion_erases_them(
    app: AppHarness, tmp_path: Path
) -> None:
    rows = [
        ModerationNotice(
            id=app.leader.make_id(), user_id=BOB, guild_id=GUILD, kind="nickname", actor="bot"
        )
        for _ in range(201)
    ]
    await app.leader.write(rows)
    assert len(await notices(app)) == 200
    await write_export(app.leader, BOB, tmp_path / "export.zip")
    with ZipFile(tmp_path / "export.zip") as archive:
        assert len(json.loads(archive.read("cases.json"))["notices"]) == 201
    await operate(app, "delete_user", {"user": "bob"})
    assert await app.leader.metadata.list_notices(BOB, 1) == []


async def test_bots_get_no_notices(app: AppHarness) -> None:
    await add_moderator_bot(app)
    await app.call("delete_message", ANN, **await say(app, APP, "beep"))
    assert await app.leader.metadata.list_notices(APP, 1) == []


async def test_the_owner_of_a_deleted_thread_is_told(app: AppHarness) -> None:
    thread = await app.call("create_thread", BOB, {"name": "Rant", "type": 11}, channel_id=TEXT)
    await app.call("delete_channel", ANN, channel_id=int(thread["id"]))
    assert await fields(app, "kind", "channel_id") == [("thread_deleted", str(TEXT))]


async def test_the_operators_deletion_in_a_dm_is_told(app: AppHarness) -> None:
    at = await say(app, BOB, "a threat", await dm(app, BOB, CAT))
    form = {"channel": str(at["channel_id"]), "message": str(at["message_id"])}
    await operate(app, "delete_message_as_operator", form)
    assert await fields(app, "kind", "actor", "guild_id") == [
        ("messages_deleted", "operator", None)
    ]
