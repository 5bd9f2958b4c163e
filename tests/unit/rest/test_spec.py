"""Operations have the names, methods, paths and status codes of Discord's API (facts.json)."""

import json
from http import HTTPStatus

import pytest

from hearth.actions.all import MODULES
from hearth.core.operations import OPERATIONS
from tests.support.paths import ROOT

assert MODULES

FACTS = json.loads((ROOT / "tests/conformance/facts.json").read_text())["operations"]


STATUSES = {"trigger_typing_indicator": 204}
"""Status codes where the document allows two. These are from the reference, "Channel resource"."""


@pytest.mark.parametrize("name", [name for name in OPERATIONS if name in FACTS])
def test_operations_have_discords_method_path_and_status(name: str) -> None:
    facts, operation = FACTS[name], OPERATIONS[name]
    assert (operation.method, operation.path) == (facts["method"], facts["path"])
    assert operation.status in facts["statuses"]
    assert operation.status == STATUSES.get(name, operation.status)
    assert (operation.body is not None) == bool(facts["body"])


def test_every_path_exists_in_discords_api() -> None:
    unknown = {name for name, item in OPERATIONS.items() if item.path} - FACTS.keys()
    extensions = {name for name, item in OPERATIONS.items() if item.extension}
    assert unknown == extensions, "Use Discord's name for it, or pass `extension=True`."


@pytest.mark.parametrize("name", OPERATIONS)
def test_operations_use_all_parameters_of_their_path(name: str) -> None:
    operation = OPERATIONS[name]
    in_path = [part[1:-1] for part in operation.path.split("/") if part.startswith("{")]
    # The scope of an operation uses the other parameters. Operations without a path get theirs from
    # the calling code.
    assert {*operation.parameters} <= {*in_path} or not operation.path
    assert {*in_path} - {*operation.parameters} <= {
        "guild_id",
        "channel_id",
        "webhook_id",
        "webhook_token",
        "guild_scheduled_event_id",
        "interaction_id",
        "interaction_token",
        "calendar_token",
    }
    assert operation.status in {
        HTTPStatus.OK,
        HTTPStatus.CREATED,
        HTTPStatus.ACCEPTED,
        HTTPStatus.NO_CONTENT,
    }
    assert operation.rate.limit > 0
    assert operation.rate.per > 0
    if operation.method == "GET":
        assert operation.body is None
        assert not operation.commits


def test_operations_have_different_paths_and_buckets() -> None:
    places = [
        (operation.method, operation.path) for operation in OPERATIONS.values() if operation.path
    ]
    assert len({*places}) == len(places)
    buckets = [operation.bucket for operation in OPERATIONS.values()]
    buckets.remove(OPERATIONS["check_read_mark"].bucket)  # It shares the limit of ack_message.
    assert len({*buckets}) == len(buckets)
