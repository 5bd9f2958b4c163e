"""A user's program may use a nonce again after ten minutes, such as a counter that restarts."""

from typing import Any

import pytest

from tests.support.actions.app import BOB, TEXT, AppHarness

BODY = {"content": "Done", "nonce": 1, "enforce_nonce": True}


async def send(app: AppHarness, body: dict[str, Any] = BODY, **params: Any) -> int:
    message = await app.call("create_message", BOB, body, channel_id=TEXT, **params)
    return int(message["id"])


@pytest.mark.parametrize("case", ["unchanged", "edited", "deleted"])
async def test_a_nonce_is_free_after_ten_minutes(app: AppHarness, case: str) -> None:
    first = await send(app)
    if case == "edited":
        await app.call("update_message", BOB, {"content": "x"}, channel_id=TEXT, message_id=first)
    if case == "deleted":
        await app.call("delete_message", BOB, channel_id=TEXT, message_id=first)
    app.clock.seconds += 660
    second = await send(app)
    assert second != first
    assert await send(app) == second


async def test_a_nonce_is_free_once_its_message_is_deleted(app: AppHarness) -> None:
    first = await send(app)
    await app.call("delete_message", BOB, channel_id=TEXT, message_id=first)
    assert await send(app) != first


@pytest.mark.parametrize("params", [{}, {"idempotency_key": "1"}])
async def test_only_a_retry_looks_its_nonce_up(
    app: AppHarness, params: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    body = BODY | {"written_after_id": str(await send(app, {"content": "Earlier"}))}
    with monkeypatch.context() as patch:
        for leader in app.leaders:
            patch.setattr(leader.log, "preload_nonce", None)
        first = await send(app, body, **params)
    app.clock.seconds += 590
    assert await send(app, body, **params) == first


async def test_a_retry_can_opt_in_although_the_first_attempt_did_not(app: AppHarness) -> None:
    dated = BODY | {"first_attempt_ms": app.leader.wall_ms()}
    first = await send(app)
    app.clock.seconds += 6 * 86_400
    assert await send(app, idempotency_key="1") == first
    assert await send(app, dated) == first
