"""The request checks of the bridge's tests find what Discord rejects."""

from typing import Any

import pytest

from tests.support.fakes.discord_requests import find_operation, request_errors


def test_only_discords_routes_exist() -> None:
    assert find_operation("POST", "/api/v10/webhooks/1/token") == "execute_webhook"
    assert find_operation("GET", "/api/v10/users/@me") == "get_my_user"
    assert find_operation("GET", "/api/v10/guilds/1/claims") is None


def test_a_request_at_the_limits_passes() -> None:
    body = {"content": "x" * 2000, "username": "x" * 80, "allowed_mentions": {"parse": []}}
    assert request_errors("execute_webhook", {"wait": "true", "thread_id": "1"}, body) == []
    assert request_errors("list_messages", {"limit": "100"}, None) == []


@pytest.mark.parametrize(
    ("operation", "query", "body"),
    [
        ("execute_webhook", {}, {"content": "x" * 2001}),
        ("execute_webhook", {}, {"username": ""}),
        ("execute_webhook", {}, {"username": "my DisCord name"}),
        ("execute_webhook", {}, {"nonce": "1"}),
        ("execute_webhook", {}, {"flags": 1 << 13}),
        ("execute_webhook", {}, {"allowed_mentions": {"users": ["1"] * 101}}),
        ("execute_webhook", {}, {"attachments": [{"id": "0", "filename": ""}]}),
        ("execute_webhook", {"thread_id": "None"}, {}),
        ("update_webhook_message", {}, {"username": "ann"}),
        ("create_webhook", {}, {"name": "Clyde"}),
        ("list_messages", {"limit": "101"}, None),
        ("get_channel", {"limit": "1"}, None),
    ],
)
def test_a_mistake_is_found(operation: str, query: dict[str, str], body: Any) -> None:
    assert len(request_errors(operation, query, body)) == 1
