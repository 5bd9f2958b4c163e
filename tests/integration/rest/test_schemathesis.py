"""Calls every operation with requests derived from the served OpenAPI document.

For each request, the server must not fail, the status must be documented, and the body must match
its schema, also for errors. The requests come from a fixed seed, and a failure prints its request.
Most random IDs belong to existing objects.
"""

import copy
from collections.abc import Iterator
from functools import cached_property
from typing import Any

import pytest
import requests
import schemathesis
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st
from schemathesis import GenerationMode
from schemathesis.checks import not_a_server_error
from schemathesis.core.failures import FailureGroup
from schemathesis.specs.openapi.checks import (
    content_type_conformance,
    response_schema_conformance,
    status_code_conformance,
)

from hearth.actions.all import MODULES
from hearth.core.operations import OPERATIONS
from tests.support.harness import Server
from tests.support.samples.images import data_uri, still
from tests.support.sizes import size
from tests.support.variants import rotating

assert MODULES

CHECKS = [
    not_a_server_error,
    status_code_conformance,
    content_type_conformance,
    response_schema_conformance,
]
NAMES = [name for name, each in OPERATIONS.items() if each.path]
RIGHT = WRONG = size(3, 300)
"""Number of requests of each kind per operation."""

MAIN_PATHS = (
    "/auth/login",
    "/auth/register",
    "/channels/{channel_id}/messages",
    "/channels/{channel_id}/messages/{message_id}",
)
FUZZED = [name if OPERATIONS[name].path in MAIN_PATHS else rotating(name) for name in NAMES]
"""Generating requests takes long, so the operations on all other paths rotate."""

MAX_URL = 16 << 10
"""The HTTP parser rejects longer request lines."""

schemathesis.openapi.format("snowflake", st.integers(0, (1 << 63) - 1).map(str))


def by_name(document: dict[str, Any]) -> dict[str, Any]:
    """Return the operations of a document by name."""
    schema = schemathesis.openapi.from_dict(document)
    found = (item.ok() for item in schema.get_all_operations())
    return {item.definition.raw["operationId"]: item for item in found}


class FuzzTarget:
    """A server with its document, and a guild that contains every kind of object."""

    def __init__(self, server: Server) -> None:
        self.server = server
        self.http = requests.Session()
        response = self.http.get(f"{server.url}/api/v10/openapi.json", timeout=10)
        self.document = response.json()
        self.operations = by_name(self.document)
        self.ann = server.create_user("ann")
        self.bob = server.create_user("bob")

    def fresh(self) -> tuple[dict[str, list[str]], list[str]]:
        """Create a guild. Return its IDs by parameter name, and the tokens of its owner and its
        bot.
        """
        server = self.server
        guild, channel = server.guild("Field", "ann")
        server.join(guild, "bob")
        token = server.admin_call("create_token", {"user": "ann"})["token"]
        bot = server.bot(f"bot{guild}", "ann", guild, 8)
        role = self.make(token, f"/guilds/{guild}/roles", {"name": "role"})
        messages = [
            self.make(token, f"/channels/{channel}/messages", {"content": text}) for text in "ab"
        ]
        image = {"name": "wave", "image": data_uri(still())}
        emoji = self.make(token, f"/guilds/{guild}/emojis", image)
        code = self.make(token, f"/channels/{channel}/invites", {}, "code")
        return {
            "guild_id": [str(guild)],
            "channel_id": [str(channel)],
            "message_id": messages,
            "role_id": [role, str(guild)],
            "user_id": [str(self.bob.id), str(self.ann.id), str(bot.id)],
            "overwrite_id": [role, str(self.bob.id)],
            "application_id": [str(bot.id)],
            "emoji_id": [emoji],
            "code": [code],
        }, [token, f"Bot {bot.token}"]

    @cached_property
    def standing(self) -> tuple[dict[str, list[str]], list[str]]:
        """Return the IDs and tokens of one shared guild, for operations that change nothing."""
        return self.fresh()

    def webhook(self, token: str, channel: str) -> dict[str, list[str]]:
        """Create a webhook with a message, and return their IDs by parameter name."""
        url = self.make(token, f"/channels/{channel}/webhooks", {"name": "hook"}, "url")
        id, secret = url.split("/")[-2:]
        message = self.make(token, f"/webhooks/{id}/{secret}?wait=true", {"content": "a"})
        return {"webhook_id": [id], "webhook_token": [secret], "message_id": [message]}

    def make(self, token: str, path: str, body: dict[str, Any], key: str = "id") -> str:
        """Create an object, and return its ID or its `key`."""
        url = f"{self.server.url}/api/v10{path}"
        response = self.http.post(url, json=body, headers={"Authorization": token}, timeout=10)
        return response.json()[key]


@pytest.fixture(scope="module")
def field(server: Server) -> Iterator[FuzzTarget]:
    """Start one server for all operations."""
    created = FuzzTarget(server)
    yield created
    created.http.close()
    assert "Traceback" not in server.log.read_text()


def test_every_operation_is_called(field: FuzzTarget) -> None:
    assert field.operations.keys() == {*NAMES}


@pytest.mark.parametrize("name", FUZZED)
def test_an_operation_answers_as_described(field: FuzzTarget, name: str) -> None:
    ids, tokens = field.standing if OPERATIONS[name].method == "GET" else field.fresh()
    modes = [(GenerationMode.POSITIVE, RIGHT)]
    if OPERATIONS[name].body is not None or OPERATIONS[name].query is not None:
        modes.append((GenerationMode.NEGATIVE, WRONG))
    if "{webhook_id}" in OPERATIONS[name].path:
        ids = ids | field.webhook(tokens[0], ids["channel_id"][0])
    for mode, examples in modes:
        call_all(field, field.operations[name], mode, examples, ids, tokens)


def call_all(
    field: FuzzTarget,
    operation: Any,
    mode: GenerationMode,
    examples: int,
    ids: dict[str, list[str]],
    tokens: list[str],
) -> set[int]:
    """Call an operation, check each answer, and return all statuses."""
    statuses: set[int] = set()

    @settings(
        max_examples=examples,
        derandomize=True,
        database=None,
        deadline=None,
        phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
    )
    @given(
        case=operation.as_strategy(generation_mode=mode),
        known=st.integers(0, 9),
        token=st.sampled_from(tokens),
    )
    def call(case: schemathesis.Case, known: int, token: str) -> None:
        for key in {*case.path_parameters} & ids.keys():
            if known:
                case.path_parameters[key] = ids[key][known % len(ids[key])]
        response = case.call(
            base_url=f"{field.server.url}/api/v10",
            session=field.http,
            headers={"Authorization": token},
        )
        statuses.add(response.status_code)
        if len(response.request.path_url) > MAX_URL:
            # Invalid HTTP is rejected with plain text before any operation runs.
            assert response.status_code == 400
            return
        case.validate_response(response, checks=CHECKS)

    call()
    return statuses


def test_generated_calls_reach_the_operations(field: FuzzTarget) -> None:
    ids, tokens = field.fresh()
    for name, mode, wanted in (
        ("get_channel", GenerationMode.POSITIVE, {200, 404}),
        ("create_guild_role", GenerationMode.NEGATIVE, {400}),
    ):
        got = call_all(field, field.operations[name], mode, 20, ids, tokens)
        assert wanted <= got, name


def test_a_wrong_document_is_noticed(field: FuzzTarget) -> None:
    ids, tokens = field.fresh()
    lie = copy.deepcopy(field.document)
    lie["components"]["schemas"]["RoleObject"]["properties"]["name"]["type"] = "integer"
    del lie["paths"]["/guilds/{guild_id}"]["get"]["responses"]["200"]
    wrong = by_name(lie)
    for name in ("list_guild_roles", "get_guild"):
        with pytest.raises(FailureGroup):
            call_all(field, wrong[name], GenerationMode.POSITIVE, 9, ids, tokens)


@pytest.mark.parametrize("token", [None, "", "x", "Bot x.y.z", "Bearer x"])
def test_every_operation_requires_its_authentication(field: FuzzTarget, token: str | None) -> None:
    headers = {} if token is None else {"Authorization": token}
    for name in NAMES:
        operation = OPERATIONS[name]
        if field.operations[name].definition.raw["security"] == [{}]:
            continue
        if token is None and (operation.method, operation.path) == ("GET", "/oauth2/authorize"):
            continue  # Browsers are sent to the page.
        path = "/".join("1" if part.startswith("{") else part for part in operation.path.split("/"))
        response = field.http.request(
            operation.method, f"{field.server.url}/api/v10{path}", headers=headers, timeout=10
        )
        assert (response.status_code, response.json()["code"]) == (401, 0), name
