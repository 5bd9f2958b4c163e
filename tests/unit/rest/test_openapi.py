"""The OpenAPI document and its HTML page match the declared operations."""

import json
import re
from enum import IntEnum
from typing import Annotated, Any, Literal

import pytest
from jsonschema import Draft202012Validator
from msgspec import UNSET, Meta, Raw, Struct, UnsetType
from openapi_spec_validator import OpenAPIV31SpecValidator

from hearth.core.errors import ERRORS, UNKNOWN_CHANNEL, ApiError, invalid_form, rate_limited
from hearth.core.events.base import EVENTS
from hearth.core.operations import OPERATIONS
from hearth.core.serialization import Bits, Snowflake, encode
from hearth.net.rest.oauth import TOKEN_ROUTES
from hearth.net.rest.openapi import build_document
from hearth.net.rest.reference import render_page
from hearth.net.rest.schemas import SchemaBuilder
from hearth.net.rest.tags import TAGS

DOCUMENT: dict[str, Any] = json.loads(encode(build_document()))
BY_NAME: dict[str, dict[str, Any]] = {
    each["operationId"]: each | {"path": path, "method": method}
    for path, methods in DOCUMENT["paths"].items()
    for method, each in methods.items()
}


@pytest.mark.slow
def test_the_document_is_valid_openapi() -> None:
    assert list(OpenAPIV31SpecValidator(DOCUMENT).iter_errors()) == []


def test_the_document_has_every_operation() -> None:
    assert BY_NAME.keys() == {name for name, item in OPERATIONS.items() if item.path}
    assert [item["name"] for item in DOCUMENT["x-gateway-events"]] == sorted(EVENTS)
    assert {item["name"] for item in DOCUMENT["x-gateway-commands"]} == {
        name for name, item in OPERATIONS.items() if item.op is not None
    }


@pytest.mark.parametrize("name", BY_NAME)
def test_each_operation_is_described_completely(name: str) -> None:
    shown, operation = BY_NAME[name], OPERATIONS[name]
    assert shown["summary"] == operation.summary
    assert len(shown["tags"]) == 1
    in_path = [
        parameter["name"] for parameter in shown["parameters"] if parameter.get("in") == "path"
    ]
    assert in_path == re.findall(r"{(\w+)}", operation.path)
    assert str(operation.status) in shown["responses"]
    assert {"400", "404", "429"} <= shown["responses"].keys()
    own_secret = operation.scope.token_in_path or name in TOKEN_ROUTES
    needs_token = shown["security"] != [{}] or own_secret
    assert ("401" in shown["responses"]) == needs_token
    assert ("requestBody" in shown) == (operation.body is not None)
    good = shown["responses"][str(operation.status)]
    assert ("content" in good) == (operation.status != 204)
    assert "X-RateLimit-Bucket" in good["headers"]


def test_authentication_and_permissions_are_described() -> None:
    assert BY_NAME["login"]["security"] == [{}]
    assert BY_NAME["logout"]["security"] == [{"Person": []}]
    assert BY_NAME["get_bot_gateway"]["security"] == [{"Bot": []}]
    assert BY_NAME["create_message"]["security"] == [{"Bot": []}, {"Person": []}]
    assert BY_NAME["create_message"]["x-permissions"] == ["SEND_MESSAGES"]
    assert BY_NAME["create_message"]["x-rate-limit"] == {"calls": 5, "seconds": 5}


def test_query_parameters_have_their_limits() -> None:
    found = {
        parameter.get("name"): parameter for parameter in BY_NAME["list_messages"]["parameters"]
    }
    limit = {"type": "integer", "minimum": 1, "maximum": 100, "default": 50}
    assert found["limit"]["schema"] == limit
    assert found["before"]["schema"]["format"] == "snowflake"
    assert not found["before"]["required"]


def test_unsupported_fields_are_marked() -> None:
    schemas = DOCUMENT["components"]["schemas"]
    reported = schemas["RolePatch"]["properties"]["icon"].get("description", "")
    assert reported in ("", "Not supported yet: files, images and their limits come with media.")


@pytest.mark.parametrize(
    ("name", "refused"),
    [
        ("Error", ApiError(UNKNOWN_CHANNEL)),
        ("Error", invalid_form((("a", 0, "b"), "CODE", "text"), (("c",), "CODE", "text"))),
        ("Wait", rate_limited(1.5, is_global=True)),
    ],
)
def test_errors_match_their_schema(name: str, refused: ApiError) -> None:
    schema = {"$ref": f"#/components/schemas/{name}", "components": DOCUMENT["components"]}
    check = Draft202012Validator(schema)
    body = json.loads(encode(refused.body))
    check.validate(body)
    assert not check.is_valid(body | {"code": 1})
    assert not check.is_valid({"code": 0})


class Kind(IntEnum):
    ONE = 1


class Inner(Struct, kw_only=True):
    """An inner struct."""

    a: int


class Other(Struct, kw_only=True):
    b: str = "x"
    c: int | UnsetType = UNSET


class Whole(Struct, kw_only=True):
    id: Snowflake
    bits: Bits | UnsetType | None = UNSET
    one: Inner | Other
    many: Annotated[list[Inner | Other], Meta(max_length=3)]
    raw: Raw | None = None
    kind: Kind | Literal["x"] = Kind.ONE
    none: tuple[()] = ()
    by_name: dict[str, bool] | None = None


ID = {"type": ["string", "integer"], "minimum": 0, "maximum": (1 << 63) - 1}
ID |= {"pattern": "^[0-9]{1,20}$"}
EITHER = {"anyOf": [{"$ref": f"#/components/schemas/{name}"} for name in ("Inner", "Other")]}


def test_a_request_has_a_schema() -> None:
    schemas = SchemaBuilder()
    assert schemas.request_schema(Whole) == {"$ref": "#/components/schemas/Whole"}
    assert json.loads(encode(schemas.named["Whole"]["properties"])) == {
        "id": ID | {"format": "snowflake"},
        "bits": {"anyOf": [ID, {"type": "null"}]},
        "one": EITHER,
        "many": {"type": "array", "items": EITHER, "maxItems": 3},
        "raw": {},
        "kind": {"anyOf": [{"enum": [1]}, {"enum": ["x"]}], "default": 1},
        "none": {"type": "array", "maxItems": 0, "default": []},
        "by_name": {
            "anyOf": [
                {"type": "object", "additionalProperties": {"type": "boolean"}},
                {"type": "null"},
            ]
        },
    }
    assert schemas.named["Whole"]["required"] == ["id", "one", "many"]
    assert schemas.named["Inner"]["description"] == "An inner struct."


def test_replies_contain_all_fields() -> None:
    schemas = SchemaBuilder()
    schemas.response_schema(list[Other])
    assert schemas.named["Other"]["required"] == ["b"]
    assert schemas.named["Other"]["properties"]["b"] == {"type": "string"}
    # If a struct is used in requests and replies, the schema describes the request.
    schemas.request_schema(Other)
    assert schemas.named["Other"]["required"] == []


def test_structs_with_the_same_name_are_rejected() -> None:
    schemas = SchemaBuilder()
    schemas.response_schema(Inner)
    namesake = type("Inner", (Struct,), {"__annotations__": {"z": int}})
    with pytest.raises(TypeError, match="share a schema name"):
        schemas.response_schema(namesake)


@pytest.mark.parametrize(
    ("name", "tag"),
    [
        ("bulk_delete_messages", "Message"),
        ("execute_webhook", "Webhook"),
        ("add_guild_member", "Guild Member"),
        ("add_guild_member_role", "Role"),
    ],
)
def test_operations_are_grouped_by_resource(name: str, tag: str) -> None:
    assert BY_NAME[name]["tags"] == [tag]


def test_every_tag_prefix_is_unique_and_used() -> None:
    routes = [re.sub(r"{\w+}", "*", path) + "/" for path in DOCUMENT["paths"]]
    prefixes = [f"{prefix}/" for tag in TAGS for prefix in tag.prefixes.split()]
    assert len(prefixes) == len({*prefixes})
    for prefix in prefixes:
        assert any(route.startswith(prefix) for route in routes), prefix


def test_an_unknown_type_is_rejected() -> None:
    with pytest.raises(TypeError, match="no schema"):
        SchemaBuilder().response_schema(complex)


def test_the_page_links_to_every_operation() -> None:
    text = render_page(DOCUMENT)
    anchors = re.findall(r'\bid="([^"]+)"', text)
    assert len(anchors) == len({*anchors})
    assert {*BY_NAME} <= {*anchors}
    links = {link for link in re.findall(r'href="([^"]+)"', text) if link != "data:,"}
    assert {link[1:] for link in links if link.startswith("#")} <= {*anchors}
    assert {link for link in links if not link.startswith("#")} == {"openapi.json"}
    assert "<!--" not in text
    assert not re.search(r'\b(src|style|on\w+)="', text)
    for row in ERRORS.values():
        assert f"<th>{row.code}</th><td>{row.status}</td>" in text


def test_the_page_escapes_html_in_descriptions() -> None:
    evil = json.loads(json.dumps(DOCUMENT))
    reported = "<script>alert(1)</script> `<b>`"
    evil["info"]["description"] = evil["tags"][0]["description"] = reported
    for methods in evil["paths"].values():
        for method in methods.values():
            method["summary"] = reported
    for schema in evil["components"]["schemas"].values():
        schema["description"] = reported
    text = render_page(evil)
    assert text.count("<script>") == 1
    assert "<b>" not in text
    assert "<code>&lt;b&gt;</code>" in text
