"""Pins and bulk deletion."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any
from unittest.mock import AsyncMock

import pytest

from hearth.core.errors import (
    MAX_PINS,
    MESSAGE_TOO_OLD,
    MISSING_PERMISSIONS,
    SYSTEM_MESSAGE,
    UNKNOWN_MESSAGE,
    ApiError,
    ErrorSpec,
)
from hearth.core.ids import EPOCH_MS
from hearth.core.messages.pins import MAX_CHANNEL_PINS
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness

PINNED = ["MESSAGE_UPDATE", "CHANNEL_PINS_UPDATE"]


@pytest.fixture(params=[1, 2], ids=["leader", "cluster"])
async def app(request: pytest.FixtureRequest) -> AsyncIterator[AppHarness]:
    env = await AppHarness.build(request.param)
    env.leader.settings.scale = env.entry.settings.scale = 1000.0
    yield env
    assert await env.leader.log.check() == []
    await env.close()


async def say(app: AppHarness, content: str = "hi", who: int = BOB) -> int:
    sent = await app.call("create_message", who, {"content": content}, channel_id=TEXT)
    app.take_events()
    return int(sent["id"])


async def expect_error(
    app: AppHarness, error: ErrorSpec, name: str, who: int, **params: Any
) -> None:
    with pytest.raises(ApiError) as caught:
        await app.call(name, who, **params)
    assert caught.value.error is error
    assert app.take_events() == []


def at(message: int) -> dict[str, int]:
    return {"channel_id": TEXT, "message_id": message}


async def pins(app: AppHarness, who: int = BOB, **query: str) -> tuple[list[str], bool]:
    found = await app.call("list_pins", who, query=query, channel_id=TEXT)
    return [item["message"]["content"] for item in found["items"]], found["has_more"]


@pytest.mark.parametrize("prefix", ["", "deprecated_"])
async def test_pinning_and_unpinning_send_events(app: AppHarness, prefix: str):
    message = await say(app)
    await app.call(f"{prefix}create_pin", CAT, **at(message), reason="important")
    received = [event for commit in app.commits for event in commit.events]
    aggregate = await app.entry.load_aggregate(GUILD)
    assert app.take_events() == [*PINNED, "MESSAGE_CREATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    pinned_at = "2027-01-15T08:16:40.000000+00:00"
    assert received[0].data(aggregate).pinned is True
    assert received[1].data(aggregate) == {
        "channel_id": str(TEXT),
        "last_pin_timestamp": pinned_at,
        "guild_id": str(GUILD),
    }
    entry = received[3].data(aggregate)
    assert (entry.action_type, entry.target_id, entry.reason) == (74, str(BOB), "important")
    page = await app.call("list_messages", BOB, channel_id=TEXT)
    assert [item["pinned"] for item in page] == [False, True]
    assert page[0]["type"] == 6
    assert page[0]["author"]["id"] == str(CAT)
    assert page[0]["message_reference"] == {
        "type": 0,
        "channel_id": str(TEXT),
        "message_id": str(message),
        "guild_id": str(GUILD),
    }
    assert "referenced_message" not in page[0]
    found = await app.call("list_pins", BOB, channel_id=TEXT)
    assert found == {
        "items": [{"pinned_at": pinned_at, "message": page[1]}],
        "has_more": False,
    }
    assert await app.call("deprecated_list_pins", BOB, channel_id=TEXT) == [page[1]]
    channel = await app.call("get_channel", BOB, channel_id=TEXT)
    assert channel["last_pin_timestamp"] == pinned_at
    # Unpinning again sends no events.
    await app.call(f"{prefix}create_pin", CAT, **at(message))
    assert app.take_events() == []
    await app.call(f"{prefix}delete_pin", CAT, **at(message))
    received = [event for commit in app.commits for event in commit.events]
    assert app.take_events() == [*PINNED, "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    assert received[0].data(aggregate).pinned is False
    assert received[1].data(aggregate)["last_pin_timestamp"] is None
    assert received[2].data(aggregate).action_type == 75
    await app.call(f"{prefix}delete_pin", CAT, **at(message))
    assert app.take_events() == []
    assert await pins(app) == ([], False)


async def test_an_edited_message_stays_pinned(app: AppHarness):
    message = await say(app)
    await app.call("create_pin", CAT, **at(message))
    app.take_events()
    edited = await app.call("update_message", BOB, {"content": "two"}, **at(message))
    assert edited["pinned"] is True
    event = app.commits[-1].events[0]
    assert event.data(await app.entry.load_aggregate(GUILD)).pinned is True
    assert await pins(app) == (["two"], False)


async def test_an_edit_during_pinning_reports_the_pin(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
):
    message = await say(app)
    # Without a wait for SQL, both changes share a batch.
    monkeypatch.setattr("hearth.actions.messages.pins.store_if_possible", AsyncMock())
    both = [
        app.call("create_pin", CAT, **at(message)),
        app.call("update_message", BOB, {"content": "two"}, **at(message)),
    ]
    aggregate = await app.leader.load_aggregate(GUILD)
    shown: list[tuple[str, bool]] = []
    app.leader.receivers.append(
        lambda _aggregate, _before, commit: shown.extend(
            (d.content, d.pinned)
            for event in commit.events
            if event.name == "MESSAGE_UPDATE" and (d := event.data(aggregate))
        )
    )
    await asyncio.gather(*both)
    assert shown == [("hi", True), ("two", True)]


async def test_pins_come_in_pages(app: AppHarness):
    for number in range(5):
        await app.call("create_pin", CAT, **at(await say(app, f"{number}")))
    assert await pins(app) == (["4", "3", "2", "1", "0"], False)
    assert await pins(app, limit="2") == (["4", "3"], True)
    found = await app.call("list_pins", BOB, query={"limit": "2"}, channel_id=TEXT)
    before = found["items"][-1]["pinned_at"]
    assert await pins(app, limit="2", before=before) == (["2", "1"], True)
    assert await pins(app, limit="3", before=before) == (["2", "1", "0"], False)
    for query in ({"limit": "0"}, {"limit": "51"}, {"before": "yesterday"}):
        with pytest.raises(ApiError, match="50035"):
            await pins(app, **query)


async def test_the_audit_log_names_the_author_of_a_pinned_message(app: AppHarness):
    message = await say(app)
    await app.call("create_pin", CAT, **at(message))
    await app.call("delete_pin", CAT, **at(message))
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    unpinned, pinned = log["audit_log_entries"][:2]
    assert (pinned["action_type"], unpinned["action_type"]) == (74, 75)
    for entry in (pinned, unpinned):
        assert entry["target_id"] == str(BOB)
        assert entry["options"] == {"channel_id": str(TEXT), "message_id": str(message)}
    assert {str(BOB), str(CAT)} <= {user["id"] for user in log["users"]}


async def test_pinning_needs_the_pin_messages_permission(app: AppHarness):
    message = await say(app)
    every = DEFAULT_PERMISSIONS | P.MANAGE_MESSAGES | P.MANAGE_CHANNELS | P.BYPASS_SLOWMODE
    for bits, allowed in (
        (DEFAULT_PERMISSIONS, False),
        (every, False),
        (DEFAULT_PERMISSIONS | P.PIN_MESSAGES, True),
    ):
        body = {"permissions": str(bits)}
        await app.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=GUILD)
        app.take_events()
        for name in ("create_pin", "delete_pin", "deprecated_create_pin", "deprecated_delete_pin"):
            if allowed:
                await app.call(name, BOB, **at(message))
            else:
                await expect_error(app, MISSING_PERMISSIONS, name, BOB, **at(message))


async def test_pins_in_a_dm_need_no_permission(app: AppHarness):
    created = await app.call("create_dm", ANN, {"recipient_id": str(BOB)})
    where = {"channel_id": int(created["id"])}
    message = await app.call("create_message", ANN, {"content": "hello"}, **where)
    await app.call("create_pin", BOB, message_id=int(message["id"]), **where)


async def test_pins_need_the_message_history_permission(app: AppHarness):
    await app.call("create_pin", CAT, **at(await say(app)))
    body = {"permissions": str(P.VIEW_CHANNEL)}
    await app.call("update_guild_role", ANN, body, guild_id=GUILD, role_id=GUILD)
    assert await pins(app) == ([], False)
    assert await app.call("deprecated_list_pins", BOB, channel_id=TEXT) == []


async def test_some_messages_cannot_be_pinned(app: AppHarness):
    await expect_error(app, UNKNOWN_MESSAGE, "create_pin", CAT, **at(5))
    await expect_error(app, UNKNOWN_MESSAGE, "delete_pin", CAT, **at(5))
    await app.call("create_pin", CAT, **at(await say(app)))
    page = await app.call("list_messages", BOB, channel_id=TEXT)
    app.take_events()
    notice = int(page[0]["id"])
    await expect_error(app, SYSTEM_MESSAGE, "create_pin", CAT, **at(notice))
    await expect_error(
        app, SYSTEM_MESSAGE, "update_message", CAT, body={"content": "x"}, **at(notice)
    )
    await app.call("delete_message", CAT, **at(notice))
    both = await asyncio.gather(
        app.call("delete_message", BOB, **at(int(page[1]["id"]))),
        app.call("create_pin", CAT, **at(int(page[1]["id"]))),
        return_exceptions=True,
    )
    assert isinstance(both[1], ApiError)
    assert both[1].error is UNKNOWN_MESSAGE
    assert await pins(app) == ([], False)


async def test_a_channel_has_a_maximum_number_of_pins(app: AppHarness):
    ids = [await say(app) for _ in range(MAX_CHANNEL_PINS + 1)]
    for message in ids[:-1]:
        await app.call("create_pin", CAT, **at(message))
    app.take_events()
    await expect_error(app, MAX_PINS, "create_pin", CAT, **at(ids[-1]))
    await app.call("delete_pin", CAT, **at(ids[0]))
    await app.call("create_pin", CAT, **at(ids[-1]))


# Bulk deletion


async def bulk(app: AppHarness, ids: list[int], who: int = CAT) -> None:
    body = {"messages": [str(i) for i in ids]}
    assert await app.call("bulk_delete_messages", who, body, channel_id=TEXT) is None


async def test_a_bulk_delete_removes_many_messages(app: AppHarness):
    ids = [await say(app) for _ in range(4)]
    await app.call("add_my_message_reaction", BOB, **at(ids[0]), emoji_name="👍")
    await app.call("create_pin", CAT, **at(ids[1]))
    await app.call("delete_message", BOB, **at(ids[3]))
    app.take_events()
    await bulk(app, ids)
    received = [event for commit in app.commits for event in commit.events]
    assert app.take_events() == [
        "MESSAGE_DELETE_BULK",
        "USER_CASES_UPDATE",
        "GUILD_AUDIT_LOG_ENTRY_CREATE",
    ]
    aggregate = await app.entry.load_aggregate(GUILD)
    assert received[0].data(aggregate) == {
        "ids": [str(i) for i in ids[:3]],
        "channel_id": str(TEXT),
        "guild_id": str(GUILD),
    }
    entry = received[2].data(aggregate)
    assert (entry.action_type, entry.target_id, bytes(entry.options)) == (
        73,
        str(TEXT),
        b'{"count":"3"}',
    )
    page = await app.call("list_messages", BOB, channel_id=TEXT)
    assert [item["type"] for item in page] == [6]
    rows = await app.journal()
    assert [id for _, _, id in rows[-1].entries] == ids[:3]
    # All messages are deleted already, so that no event is sent.
    await bulk(app, ids)
    assert app.take_events() == []


@pytest.mark.parametrize(
    ("count", "code"), [(0, "BAD_LENGTH"), (1, "BAD_LENGTH"), (101, "BAD_LENGTH")]
)
async def test_a_bulk_delete_takes_two_to_a_hundred_messages(
    app: AppHarness, count: int, code: str
):
    first = await say(app)
    with pytest.raises(ApiError, match="50035") as caught:
        await bulk(app, [first + i for i in range(count)])
    assert code in str(caught.value.extra)
    await bulk(app, [first + i for i in range(100)])


async def test_a_bulk_delete_rejects_duplicates(app: AppHarness):
    first = await say(app)
    with pytest.raises(ApiError, match="50035") as caught:
        await bulk(app, [first, first + 1, first])
    assert caught.value.extra["errors"] == {
        "messages": {
            "2": {
                "_errors": [
                    {
                        "code": "SET_TYPE_ALREADY_CONTAINS_VALUE",
                        "message": "The set already contains this value",
                    }
                ]
            }
        }
    }


async def test_a_bulk_delete_rejects_old_messages(app: AppHarness):
    first, second = await say(app), await say(app)
    day_ms = 24 * 3_600_000
    limit = (app.leader.wall_ms() - 14 * day_ms - EPOCH_MS) << 22
    body = {"messages": [first, limit - 1]}
    await expect_error(
        app, MESSAGE_TOO_OLD, "bulk_delete_messages", CAT, body=body, channel_id=TEXT
    )
    app.clock.seconds += 14 * 24 * 3600 + 1
    body = {"messages": [first, second]}
    await expect_error(
        app, MESSAGE_TOO_OLD, "bulk_delete_messages", CAT, body=body, channel_id=TEXT
    )
    assert len(await app.call("list_messages", BOB, channel_id=TEXT)) == 2


async def test_old_messages_can_be_deleted_as_one_action(app: AppHarness):
    ids = [await say(app), await say(app)]
    app.clock.seconds += 14 * 24 * 3600 + 1
    await app.call("bulk_delete_messages", CAT, {"messages": ids, "any_age": True}, channel_id=TEXT)
    assert await app.call("list_messages", BOB, channel_id=TEXT) == []
    assert len((await app.call("list_moderator_actions", ANN, guild_id=GUILD))["actions"]) == 1


async def test_a_bulk_delete_needs_manage_messages(app: AppHarness):
    ids = [await say(app) for _ in range(2)]
    body = {"messages": ids}
    await expect_error(
        app, MISSING_PERMISSIONS, "bulk_delete_messages", BOB, body=body, channel_id=TEXT
    )
    assert MODS in (await app.leader.load_aggregate(GUILD)).snapshot.roles  # type: ignore[union-attr]
    await bulk(app, ids)
