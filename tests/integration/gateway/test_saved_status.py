"""The status in a user's settings holds for all of their sessions."""

from typing import Any

import pytest

from hearth.net.gateway.arrivals import dump_session, load_session
from tests.support.integration.gateway import ANN, BOB, GatewayEnv, received_statuses


async def choose(env: GatewayEnv, status: str) -> None:
    await env.call("update_user_settings", BOB, {"status": status})
    await env.settle()


@pytest.mark.parametrize(
    ("saved", "identify", "seen"),
    [
        ("invisible", {}, []),
        ("invisible", {"presence": {"status": "online"}}, []),
        ("dnd", {}, ["dnd"]),
        ("dnd", {"presence": {"status": "invisible"}}, []),
    ],
)
async def test_a_new_session_starts_with_the_saved_status(
    gateway_env: GatewayEnv, saved: str, identify: dict[str, Any], seen: list[str]
) -> None:
    await choose(gateway_env, saved)
    ann = await gateway_env.connect(f"token{ANN}")
    await gateway_env.connect(f"token{BOB}", **identify)
    assert received_statuses(ann, BOB) == seen


async def test_a_frozen_page_follows_a_choice_on_another_device(gateway_env: GatewayEnv) -> None:
    phone = await gateway_env.connect(f"token{BOB}")
    ann = await gateway_env.connect(f"token{ANN}")
    await choose(gateway_env, "invisible")
    assert received_statuses(ann, BOB) == ["offline"]
    # The page thaws, and reports that its user is back before it reads its events.
    phone.say((3, {"status": "online", "afk": False}))
    await gateway_env.settle()
    assert received_statuses(ann, BOB) == []
    await choose(gateway_env, "online")
    assert received_statuses(ann, BOB) == ["online"]


async def test_a_session_that_was_away_resumes_as_invisible(gateway_env: GatewayEnv) -> None:
    phone = await gateway_env.connect(f"token{BOB}")
    session = phone.session
    ann = await gateway_env.connect(f"token{ANN}")
    phone.goodbye(4000)
    await choose(gateway_env, "invisible")
    resumed = await gateway_env.resume(f"token{BOB}", session.id, 1)
    assert "RESUMED" in resumed.names()
    assert received_statuses(ann, BOB) == ["offline"]


async def test_saving_the_same_status_again_shows_no_hidden_session(
    gateway_env: GatewayEnv,
) -> None:
    ann = await gateway_env.connect(f"token{ANN}")
    await gateway_env.connect(f"token{BOB}", presence={"status": "invisible"})
    await gateway_env.call("update_user_settings", BOB, {"status": "online", "theme": "light"})
    await gateway_env.settle()
    assert received_statuses(ann, BOB) == []


async def test_the_saved_status_moves_with_a_session(gateway_env: GatewayEnv) -> None:
    await choose(gateway_env, "invisible")
    phone = await gateway_env.connect(f"token{BOB}")
    moved = load_session(dump_session(gateway_env.gateway, phone.session))
    assert moved.saved_status == "invisible"
