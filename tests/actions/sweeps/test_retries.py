"""A request with an idempotency key takes effect once, however it is retried."""

import asyncio
from typing import Any

import pytest

from hearth.core.errors import (
    ALREADY_DONE,
    KEY_REUSED,
    MISSING_PERMISSIONS,
    OUTCOME_UNKNOWN,
    SHUTTING_DOWN,
    UNKNOWN_MESSAGE,
    ApiError,
)
from hearth.core.idempotency import Creation
from hearth.core.operations import OPERATIONS
from hearth.runtime.follow_ups import drain_outbox
from hearth.runtime.idempotency import prune_receipts
from hearth.runtime.runtime import Runtime
from tests.support.actions import exports
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness, all_rows
from tests.support.sweeps.account_recipes import ACCOUNT_RECIPES
from tests.support.sweeps.recipes import NAMED, PROOF
from tests.support.sweeps.requests import Request
from tests.support.sweeps.retry_exceptions import WITHOUT_POLICY
from tests.support.sweeps.samples import samples
from tests.support.sweeps.tenant import Tenant

DAY_S = 86_400
KEY: dict[str, Any] = {"idempotency_key": "k"}
IN_GUILD: dict[str, Any] = {"guild_id": GUILD, **KEY}
MESSAGE = {"content": "On my way", "nonce": "n", "enforce_nonce": True}
POLICIES = {name: each.retry for name, each in OPERATIONS.items() if each.retry is not None}

MORE_SAMPLES = [
    Request("create_application", NAMED),
    Request("create_dm", {"recipient_id": None, "recipients": ["{member}", "{owner}"]}),
    Request("regenerate_backup_codes", PROOF | {"regenerate": True}, given="backup_code"),
    Request("send_friend_request", {"username": "{user.username}"}, by="member"),
]
WITHOUT_SAMPLE = {"call_in_console", "resend_verification"}


def test_each_post_has_a_policy_or_a_reason() -> None:
    posts = [name for name, operation in OPERATIONS.items() if operation.method == "POST"]
    exceptions = " ".join(WITHOUT_POLICY.values()).split()
    assert sorted([*POLICIES, *exceptions]) == sorted(posts), "Pass `retry` to `@operation`."


async def read_rows(app: AppHarness) -> dict[str, object]:
    return await app.leader.metadata._database.read(all_rows)


@pytest.mark.parametrize("name", sorted(POLICIES.keys() - WITHOUT_SAMPLE))
@pytest.mark.low_thresholds
async def test_a_retry_changes_nothing(tenant: Tenant, name: str) -> None:
    app = tenant.app
    policy = POLICIES[name]
    tenant.recipes = {**tenant.recipes, **ACCOUNT_RECIPES}
    request = next((each for each in MORE_SAMPLES if each.name == name), samples(name)[0])
    first = await tenant.send(request, **KEY)
    await exports.made(app)
    before = await read_rows(app)
    assert before["receipts"]
    assert tenant.objects["name"]["id"] not in str(before["receipts"])
    app.take_events()

    if isinstance(policy, Creation):
        again = await tenant.send(request, **KEY)
        for field in ("id", "code", "token", "name"):
            assert again.get(field) == first.get(field)
    elif first is None or policy.stores_response:
        assert await tenant.send(request, **KEY) == first
    else:
        with pytest.raises(ApiError, match=ALREADY_DONE.text):
            await tenant.send(request, **KEY)
    assert app.take_events() == []
    after = await read_rows(app)
    # A repeated response shows a webhook's URL again, which the history records like any view.
    for rows in before, after:
        history = rows["security_events"]
        rows["security_events"] = {row for row in history if "webhook_urls_viewed" not in row}
    assert after == before


async def test_a_retry_waits_for_the_running_attempt(app: AppHarness) -> None:
    body = {"recipients": [str(BOB), str(CAT)]}
    groups = await asyncio.gather(*(app.call("create_dm", ANN, body, **KEY) for _ in range(3)))
    assert len({group["id"] for group in groups}) == 1


async def test_a_key_belongs_to_one_request_of_one_user_for_90_days(app: AppHarness) -> None:
    async def create(who: int, key: str) -> str:
        role = await app.call("create_guild_role", who, guild_id=GUILD, idempotency_key=key)
        return role["id"]

    async def wait(days: int) -> None:
        app.clock.seconds += days * DAY_S
        await prune_receipts(app.coordinator)

    first = await create(ANN, "k")
    assert len({first, await create(ANN, "other"), await create(CAT, "k")}) == 3
    app.take_events()
    await app.expect_error(KEY_REUSED, "create_guild_role", ANN, {"name": "x"}, **IN_GUILD)
    if app.cluster:
        await app.move(GUILD, app.coordinator)
    await wait(89)
    assert await create(ANN, "k") == first
    await wait(2)
    assert await create(ANN, "k") != first


async def test_a_retry_reveals_nothing_that_is_deleted_or_forbidden(app: AppHarness) -> None:
    role = await app.call("create_guild_role", CAT, **IN_GUILD)
    await app.call("delete_guild_role", ANN, guild_id=GUILD, role_id=int(role["id"]))
    app.take_events()
    await app.expect_error(ALREADY_DONE, "create_guild_role", CAT, **IN_GUILD)
    await app.call("delete_guild_role", ANN, guild_id=GUILD, role_id=MODS)
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, "create_guild_role", CAT, **IN_GUILD)


async def test_a_rejected_action_keeps_no_receipt(app: AppHarness) -> None:
    with pytest.raises(ApiError):
        await app.call("send_friend_request", ANN, {"username": "nobody"}, **KEY)
    await app.call("send_friend_request", ANN, {"username": "bob"}, **KEY)
    app.clock.seconds += DAY_S
    app.take_events()
    await app.expect_error(ALREADY_DONE, "send_friend_request", ANN, {"username": "bob"}, **KEY)


async def crash_at(method: str, app: AppHarness, name: str, body: Any, **params: Any) -> None:
    """Run a call that dies when it reaches a method of the runtime."""

    def crash(*args: object, **kwargs: object) -> None:
        raise ConnectionAbortedError

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Runtime, method, crash)
        with pytest.raises(ConnectionAbortedError):
            await app.call(name, ANN, body, **params)
    app.take_events()


async def test_an_interrupted_action_is_not_reported_as_done(app: AppHarness) -> None:
    body = {"username": "bob"}
    await crash_at("commit", app, "send_friend_request", body, **KEY)
    await app.expect_error(OUTCOME_UNKNOWN, "send_friend_request", ANN, body, **KEY)


@pytest.mark.parametrize("method", ["commit", "append", "acknowledge"])
async def test_an_interrupted_post_exists_once_after_a_retry(app: AppHarness, method: str) -> None:
    forum = await app.call("create_guild_channel", ANN, {"name": "f", "type": 15}, guild_id=GUILD)
    params = {"channel_id": int(forum["id"]), **KEY}
    body = {"name": "Help", "message": {"content": "It jams"}}
    await crash_at(method, app, "create_thread", body, **params)
    if method == "append":
        await app.expect_error(SHUTTING_DOWN, "create_thread", ANN, body, **params)
    await app.run_job(drain_outbox)
    await app.leader.tasks.wait("follow-up")
    post = await app.call("create_thread", ANN, body, **params)
    assert post["message"]["content"] == "It jams"
    assert [*(await app.snapshot()).threads] == [int(post["id"])]


@pytest.mark.parametrize("delay_s", [660, 6 * DAY_S, 200 * DAY_S])
async def test_a_late_message_is_sent_once(app: AppHarness, delay_s: int) -> None:
    retry = MESSAGE | {"first_attempt_ms": app.leader.wall_ms()}
    await app.call("create_message", ANN, MESSAGE, channel_id=TEXT)
    first = await app.call("create_message", BOB, MESSAGE, channel_id=TEXT)
    app.clock.seconds += delay_s
    if delay_s < 7 * DAY_S:
        assert await app.call("create_message", BOB, retry, channel_id=TEXT) == first
    else:
        app.take_events()
        await app.expect_error(OUTCOME_UNKNOWN, "create_message", BOB, retry, channel_id=TEXT)

    await app.call("delete_message", BOB, channel_id=TEXT, message_id=int(first["id"]))
    # The same words on a later day are another message.
    await app.call("create_message", BOB, MESSAGE | {"nonce": "other"}, channel_id=TEXT)
    app.take_events()
    error = UNKNOWN_MESSAGE if delay_s < 7 * DAY_S else OUTCOME_UNKNOWN
    await app.expect_error(error, "create_message", BOB, retry, channel_id=TEXT)


@pytest.mark.parametrize(("params", "count"), [({}, 2), (KEY, 1)])
async def test_a_bots_nonce_expires_unless_it_sends_a_key(
    app: AppHarness, params: dict[str, Any], count: int
) -> None:
    app.bots.add(BOB)
    for _ in range(2):
        await app.call("create_message", BOB, MESSAGE, channel_id=TEXT, **params)
        app.clock.seconds += 660
    assert len(await app.call("list_messages", ANN, channel_id=TEXT)) == count
