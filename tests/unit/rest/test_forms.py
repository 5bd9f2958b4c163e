"""Request bodies and query parameters: accepted values, and errors with their paths."""

import json
from typing import Any

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec import UNSET

from hearth.actions.all import MODULES
from hearth.core.errors import ApiError
from hearth.core.guilds.channels import ChannelCreateForm, ChannelPatch, Overwrite, OverwritePut
from hearth.core.guilds.members import MemberPatch
from hearth.core.guilds.models import MyGuildsQuery
from hearth.core.guilds.roles import RoleCreate, RolePatch
from hearth.core.messages.embeds import Embed, embeds_json, url_problem
from hearth.core.messages.models import MessageCreateForm, MessageEdit, MessagesQuery
from hearth.core.operations import OPERATIONS
from hearth.core.serialization import Form, decode, decode_query
from hearth.core.unsupported_params import UNSUPPORTED_PARAMS, reject_unsupported_params
from hearth.core.users.models import LoginForm
from hearth.core.validation import FormValidator

assert MODULES

FORMS: list[type[Any]] = [
    ChannelCreateForm,
    ChannelPatch,
    OverwritePut,
    MemberPatch,
    MessageCreateForm,
    MessageEdit,
    RoleCreate,
    RolePatch,
    LoginForm,
]
QUERIES: list[type[Any]] = [MessagesQuery, MyGuildsQuery]


def make(form: type[Any], **values: Any) -> Any:
    return decode(form, json.dumps(values).encode())


def codes(tree: Any, path: str = "") -> dict[str, list[str]]:
    """Return the codes of an error tree by path."""
    found: dict[str, list[str]] = {}
    for key, value in tree.items():
        if key == "_errors":
            found[path] = [item["code"] for item in value]
        else:
            found |= codes(value, f"{path}.{key}" if path else key)
    return found


def wrong(form: type[Any], **values: Any) -> dict[str, list[str]]:
    with pytest.raises(ApiError) as refused:
        make(form, **values)
    return codes(refused.value.extra["errors"])


REQUIRED, LENGTH, MAX = ["BASE_TYPE_REQUIRED"], ["BASE_TYPE_BAD_LENGTH"], ["BASE_TYPE_MAX_LENGTH"]

REFUSED: list[tuple[type[Any], dict[str, Any], dict[str, list[str]]]] = [
    (MessageCreateForm, {"content": "x" * 16_001}, {"content": MAX}),
    (MessageCreateForm, {"content": []}, {"content": ["STRING_TYPE_CONVERT"]}),
    (MessageCreateForm, {"nonce": "x" * 26}, {"nonce": ["NONCE_TYPE_TOO_LONG"]}),
    (MessageCreateForm, {"tts": "maybe"}, {"tts": ["BOOLEAN_TYPE_CONVERT"]}),
    (MessageCreateForm, {"flags": -1}, {"flags": ["NUMBER_TYPE_MIN"]}),
    (MessageCreateForm, {"embeds": [{"title": "x"}] * 11}, {"embeds": MAX}),
    (MessageCreateForm, {"message_reference": {}}, {"message_reference.message_id": REQUIRED}),
    (
        MessageCreateForm,
        {"message_reference": {"message_id": 1, "type": 2}},
        {"message_reference.type": ["BASE_TYPE_CHOICES"]},
    ),
    (
        MessageCreateForm,
        {"allowed_mentions": {"parse": ["all", "users"], "users": ["x"]}},
        {
            "allowed_mentions.parse.0": ["BASE_TYPE_CHOICES"],
            "allowed_mentions.users.0": ["NUMBER_TYPE_COERCE"],
        },
    ),
    (
        MessageCreateForm,
        {"allowed_mentions": {"parse": ["users", "roles"], "users": [1], "roles": ["2"]}},
        {"allowed_mentions": ["MESSAGE_ALLOWED_MENTIONS_PARSE_EXCLUSIVE"] * 2},
    ),
    (
        MessageCreateForm,
        {"allowed_mentions": {"users": [1, "1"], "parse": ["roles", "roles"]}},
        {
            "allowed_mentions.users.1": ["SET_TYPE_ALREADY_CONTAINS_VALUE"],
            "allowed_mentions.parse.1": ["SET_TYPE_ALREADY_CONTAINS_VALUE"],
        },
    ),
    (
        MessageCreateForm,
        {"allowed_mentions": {"users": list(range(101))}},
        {"allowed_mentions.users": MAX},
    ),
    (MessageEdit, {"embeds": [None]}, {"embeds.0": ["LIST_ITEM_VALUE_REQUIRED"]}),
    (ChannelCreateForm, {}, {"name": REQUIRED}),
    (ChannelCreateForm, {"name": None}, {"name": REQUIRED}),
    (ChannelCreateForm, {"name": ""}, {"name": LENGTH}),
    (ChannelCreateForm, {"name": "x" * 101}, {"name": LENGTH}),
    (ChannelCreateForm, {"name": "x", "type": 1}, {"type": ["BASE_TYPE_CHOICES"]}),
    (ChannelCreateForm, {"name": "x", "type": "text"}, {"type": ["NUMBER_TYPE_COERCE"]}),
    (ChannelCreateForm, {"name": "x", "topic": "x" * 1025}, {"topic": MAX}),
    (ChannelCreateForm, {"name": "x", "bitrate": 7999}, {"bitrate": ["NUMBER_TYPE_MIN"]}),
    (
        ChannelCreateForm,
        {"name": "x", "rate_limit_per_user": 21601},
        {"rate_limit_per_user": ["NUMBER_TYPE_MAX"]},
    ),
    (
        ChannelCreateForm,
        {"name": "x", "permission_overwrites": [{"id": "1", "type": 2, "allow": "x"}, {}]},
        {
            "permission_overwrites.0.type": ["BASE_TYPE_CHOICES"],
            "permission_overwrites.0.allow": ["NUMBER_TYPE_COERCE"],
            "permission_overwrites.1.id": REQUIRED,
        },
    ),
    (ChannelPatch, {"name": "x" * 101}, {"name": MAX}),
    (
        ChannelPatch,
        {"default_auto_archive_duration": 61},
        {"default_auto_archive_duration": ["BASE_TYPE_CHOICES"]},
    ),
    (OverwritePut, {"type": "role"}, {"type": ["NUMBER_TYPE_COERCE"]}),
    (OverwritePut, {"allow": -1}, {"allow": ["NUMBER_TYPE_MIN"]}),
    (RoleCreate, {"name": ""}, {"name": LENGTH}),
    (RoleCreate, {"color": 1 << 24}, {"color": ["NUMBER_TYPE_MAX"]}),
    (
        RolePatch,
        {"colors": {"primary_color": -1}},
        {"colors.primary_color": ["NUMBER_TYPE_MIN"]},
    ),
    (RolePatch, {"colors": {"secondary_color": 1}}, {"colors.primary_color": REQUIRED}),
    (
        RolePatch,
        {"colors": {"primary_color": 1, "tertiary_color": 1}},
        {"colors.secondary_color": REQUIRED},
    ),
    (MemberPatch, {"nick": "x" * 33}, {"nick": MAX}),
    (MemberPatch, {"roles": "1"}, {"roles": ["LIST_TYPE_CONVERT"]}),
    (MemberPatch, {"roles": [1] * 351}, {"roles": MAX}),
    (
        MemberPatch,
        {"communication_disabled_until": "soon"},
        {"communication_disabled_until": ["DATE_TIME_TYPE_PARSE"]},
    ),
    (LoginForm, {}, {"login": REQUIRED, "password": REQUIRED}),
    (LoginForm, {"login": "ann"}, {"password": REQUIRED}),
    (LoginForm, {"login": "ann", "password": "x" * 1025}, {"password": LENGTH}),
]


@pytest.mark.parametrize(("form", "values", "expected"), REFUSED)
def test_an_error_lists_every_invalid_field(
    form: type[Any], values: dict[str, Any], expected: dict[str, list[str]]
) -> None:
    assert wrong(form, **values) == expected


@pytest.mark.parametrize("form", [MessagesQuery, MyGuildsQuery])
@pytest.mark.parametrize("limit", ["0", "201", "x"])
def test_page_sizes_are_limited(form: type[Any], limit: str) -> None:
    with pytest.raises(ApiError) as refused:
        decode_query(form, {"limit": limit})
    assert codes(refused.value.extra["errors"]).keys() == {"limit"}


def test_queries_have_defaults() -> None:
    assert decode_query(MessagesQuery, {}) == MessagesQuery(limit=50)
    assert decode_query(MessagesQuery, {"around": "5", "limit": "100"}).around == 5
    assert decode_query(MyGuildsQuery, {"with_counts": "true"}).with_counts is True


def test_ids_and_permissions_come_as_numbers_or_strings() -> None:
    assert make(OverwritePut, type=1, allow="1024", deny=2048) == OverwritePut(
        type=1, allow=1024, deny=2048
    )
    assert make(MemberPatch, roles=["1", 2]).roles == [1, 2]


# Conversion to stored fields


def test_a_channel_body_gives_the_fields_of_a_channel() -> None:
    body = make(
        ChannelCreateForm,
        name="talk",
        type=0,
        topic=None,
        nsfw=None,
        rate_limit_per_user=None,
        position=None,
        parent_id="7",
        permission_overwrites=[{"id": "1", "allow": "1"}, {"id": 2, "type": 1, "deny": "4"}],
    )
    assert body.values() == {
        "name": "talk",
        "type": 0,
        "topic": None,
        "nsfw": False,
        "rate_limit_per_user": 0,
        "parent_id": 7,
        "overwrites": (Overwrite(1, 0, 1, 0), Overwrite(2, 1, 0, 4)),
    }


def test_a_channel_patch_contains_only_the_sent_fields() -> None:
    assert make(ChannelPatch).values() == {}
    assert make(ChannelPatch, name="x").values() == {"name": "x"}
    assert make(ChannelPatch, parent_id=None).values() == {"parent_id": None}


def test_a_role_body_gives_the_fields_of_a_role() -> None:
    assert make(RolePatch).values() == {}
    assert make(RolePatch, name=None, permissions=None, colors=None).values() == {}
    assert make(RolePatch, color=None, hoist=None, unicode_emoji="").values() == {
        "color": 0,
        "hoist": False,
        "unicode_emoji": None,
    }
    assert make(
        RoleCreate, color=1, colors={"primary_color": 2, "secondary_color": 3}, mentionable=True
    ).values() == {
        "color": 2,
        "secondary_color": 3,
        "tertiary_color": None,
        "mentionable": True,
    }


def test_a_timeout_is_read_as_a_time() -> None:
    assert make(MemberPatch).until_ms is None
    assert make(MemberPatch, communication_disabled_until=None).until_ms is None
    until = make(MemberPatch, communication_disabled_until="1970-01-01T00:00:01+00:00")
    assert until.until_ms == 1000


# Embeds

EMBEDS: list[tuple[list[dict[str, Any]], dict[str, list[str]]]] = [
    ([{}], {"embeds.0": ["LIST_ITEM_VALUE_REQUIRED"]}),
    ([{"title": "x"}, {"color": 5}], {"embeds.1.description": REQUIRED}),
    ([{"title": "  "}], {"embeds.0.description": REQUIRED}),
    ([{"title": "x" * 257}], {"embeds.0.title": MAX}),
    ([{"description": "x" * 4097}], {"embeds.0.description": MAX}),
    ([{"footer": {"text": "x" * 2049}}], {"embeds.0.footer.text": MAX}),
    ([{"author": {"name": "x" * 257}}], {"embeds.0.author.name": MAX}),
    ([{"fields": [{"name": "a", "value": "b"}] * 26}], {"embeds.0.fields": MAX}),
    (
        [{"fields": [{"name": "x" * 257, "value": "x" * 1025}, {}]}],
        {
            "embeds.0.fields.0.name": MAX,
            "embeds.0.fields.0.value": MAX,
            "embeds.0.fields.1.name": REQUIRED,
            "embeds.0.fields.1.value": REQUIRED,
        },
    ),
    (
        [{"fields": [{"name": None}]}],
        {"embeds.0.fields.0.name": REQUIRED, "embeds.0.fields.0.value": REQUIRED},
    ),
    ([{"title": "x", "color": 0x1000000}], {"embeds.0.color": ["NUMBER_TYPE_MAX"]}),
    ([{"title": "x", "timestamp": "now"}], {"embeds.0.timestamp": ["DATE_TIME_TYPE_PARSE"]}),
    (
        [{"title": "x", "url": "ftp://a.b", "image": {"url": "nothing"}}],
        {
            "embeds.0.url": ["URL_TYPE_INVALID_SCHEME"],
            "embeds.0.image.url": ["URL_TYPE_INVALID_URL"],
        },
    ),
    (
        [
            {
                "thumbnail": {"url": "data:x"},
                "author": {"name": "a", "url": "attachment://x", "icon_url": "x"},
                "footer": {"text": "a", "icon_url": "http://"},
            }
        ],
        {
            "embeds.0.thumbnail.url": ["URL_TYPE_INVALID_SCHEME"],
            "embeds.0.author.url": ["URL_TYPE_INVALID_SCHEME"],
            "embeds.0.author.icon_url": ["URL_TYPE_INVALID_URL"],
            "embeds.0.footer.icon_url": ["URL_TYPE_INVALID_URL"],
        },
    ),
    (
        [
            {
                "title": "x" * 256,
                "description": "x" * 2000,
                "footer": {"text": "x" * 1000},
                "author": {"name": "x" * 200},
                "fields": [{"name": "x" * 200, "value": "x" * 300}],
            },
            {"description": "x" * 2045},
        ],
        {"embeds": ["MAX_EMBED_SIZE_EXCEEDED"]},
    ),
]


@pytest.mark.parametrize(("embeds", "expected"), EMBEDS)
@pytest.mark.parametrize("form", [MessageCreateForm, MessageEdit])
def test_an_invalid_embed_is_rejected(
    form: type[Any], embeds: list[dict[str, Any]], expected: dict[str, list[str]]
) -> None:
    assert wrong(form, embeds=embeds) == expected


def test_texts_of_embeds_are_trimmed_before_they_are_counted() -> None:
    def text(length: int) -> str:
        return "x" * length + "\n" * 500

    embed = {
        "title": text(256),
        "description": text(2000),
        "author": {"name": text(256)},
        "footer": {"text": text(2048)},
        "fields": [{"name": text(256), "value": text(1024)}],
    }
    make(MessageCreateForm, embeds=[embed])
    make(MessageCreateForm, embeds=[{"description": text(4096)}])
    assert wrong(MessageCreateForm, embeds=[{"title": text(257)}]) == {"embeds.0.title": MAX}


def test_embeds_have_up_to_6000_characters() -> None:
    make(MessageCreateForm, embeds=[{"description": "x" * 4000}, {"description": "x" * 2000}])


@pytest.mark.parametrize(
    ("url", "code"),
    [
        ("https://example.com/a?b=c#d", None),
        ("HTTP://localhost:8080", None),
        ("https://[::1]/", None),
        ("attachment://picture.png", "URL_TYPE_INVALID_SCHEME"),
        ("javascript:alert(1)", "URL_TYPE_INVALID_SCHEME"),
        ("https://", "URL_TYPE_INVALID_URL"),
        ("https:/example.com", "URL_TYPE_INVALID_URL"),
        ("https://[", "URL_TYPE_INVALID_URL"),
        ("https://a b", "URL_TYPE_INVALID_URL"),
        ("https://a\u00a0b", "URL_TYPE_INVALID_URL"),
        ("java\nscript:x", "URL_TYPE_INVALID_URL"),
        ("//example.com", "URL_TYPE_INVALID_URL"),
        ("https://u:p@example.com:8443?x", None),
        ("https://example.com:port/", "URL_TYPE_INVALID_URL"),
        ("https://\u00fcber.example/\u00e9", None),
        ("https://@/", "URL_TYPE_INVALID_URL"),
        ("https:///path", "URL_TYPE_INVALID_URL"),
    ],
)
def test_embed_urls_must_be_complete_http_addresses(url: str, code: str | None) -> None:
    found = url_problem(url, ("http", "https"))
    assert (found and found[0]) == code


def test_embeds_are_stored_as_they_are_shown() -> None:
    body = make(
        MessageCreateForm,
        embeds=[
            {
                "type": "video",
                "title": " t ",
                "color": 0,
                "timestamp": "2020-01-01T00:00:00Z",
                "author": {"name": "a", "url": "https://a"},
                "footer": {"text": "f", "icon_url": None},
                "image": {"url": "https://i/a.png", "width": 5},
                "thumbnail": {"url": ""},
                "fields": [{"name": " n", "value": "v "}],
                "video": {"url": "https://v"},
            },
            {"description": "d", "author": {"name": " "}, "footer": {}, "fields": []},
        ],
    )
    stored = embeds_json(body.embeds)
    assert stored is not None
    assert json.loads(stored) == [
        {
            "type": "rich",
            "title": "t",
            "color": 0,
            "timestamp": "2020-01-01T00:00:00.000000+00:00",
            "author": {"name": "a", "url": "https://a"},
            "footer": {"text": "f"},
            "image": {"url": "https://i/a.png"},
            "fields": [{"name": "n", "value": "v", "inline": False}],
        },
        {"type": "rich", "description": "d"},
    ]
    assert embeds_json([]) is None


# Unsupported fields


def test_requests_without_deferred_fields_are_accepted() -> None:
    for row in UNSUPPORTED_PARAMS:
        form = OPERATIONS[row.operation].body
        reject_unsupported_params(row.operation, form(**dict.fromkeys(required(form), "")))
    reject_unsupported_params("get_channel", None)
    reject_unsupported_params(
        "create_message", make(MessageCreateForm, components=[], attachments=None, flags=4)
    )
    reject_unsupported_params(
        "create_message", make(MessageCreateForm, message_reference={"message_id": 1, "type": 0})
    )


SAMPLES: dict[str, Any] = {
    "channels.flags": {"channels": [{"name": "a"}, {"name": "b", "flags": 1 << 21}]},
    "description.localizations": {"description": {"default": "a", "localizations": {"de": "b"}}},
    "event_webhooks_types": {"event_webhooks_types": ["APPLICATION_AUTHORIZED"]},
}
"""Requests for the deferred parameters that take no plain text."""


def required(form: Any) -> list[str]:
    """Return the required fields of a form."""
    return [field.name for field in msgspec.structs.fields(form) if field.required]


@pytest.mark.parametrize(
    "row",
    UNSUPPORTED_PARAMS,
    ids=[f"{r.operation}-{r.parameter}-{r.bits}" for r in UNSUPPORTED_PARAMS],
)
def test_each_deferred_parameter_is_rejected_by_name(row: Any) -> None:
    form = OPERATIONS[row.operation].body
    names = row.parameter.split(".")
    value: Any = row.values[0] if row.values else row.bits or "1"
    for name in reversed(names):
        value = {name: value, "message_id": 1} if name == "type" and names[1:] else {name: value}
    value = SAMPLES.get(row.parameter, value)
    value = dict.fromkeys(required(form), "xy") | value
    with pytest.raises(ApiError) as refused:
        reject_unsupported_params(row.operation, make(form, **value))
    assert refused.value.error is row.error
    assert codes(refused.value.extra["errors"]) == {row.parameter: ["NOT_SUPPORTED_YET"]}


def test_several_deferred_parameters_are_named_together() -> None:
    form = OPERATIONS["update_application"].body
    with pytest.raises(ApiError) as refused:
        reject_unsupported_params("update_application", make(form, team_id="1", max_participants=2))
    assert refused.value.body["errors"].keys() == {"team_id", "max_participants"}


# Comparison of our own validation with msgspec

names = sorted({name for form in FORMS for name in form.__struct_fields__} | {"id", "message_id"})
scalars = (
    st.none()
    | st.booleans()
    | st.integers(-2, 30)
    | st.integers()
    | st.sampled_from(["x", "", "1", "users", "x" * 120, "x" * 5000, "1024", "null"])
    | st.floats(allow_nan=False, allow_infinity=False)
)
inner_names = st.sampled_from(
    ["id", "type", "allow", "name", "value", "url", "title", "fields", "parse", "users", "author"]
)
values = st.recursive(
    scalars,
    lambda inner: st.lists(inner, max_size=12) | st.dictionaries(inner_names, inner, max_size=3),
    max_leaves=12,
)


@given(st.sampled_from([*FORMS, Embed]), st.dictionaries(st.sampled_from(names), values))
def test_the_walk_agrees_with_msgspec(form: type[Any], value: dict[str, Any]) -> None:
    try:
        taken = msgspec.convert(value, form, strict=False)
    except msgspec.ValidationError:
        taken = None
    assert (taken is None) == bool(list(FormValidator().problems(form, value)))
    if isinstance(taken, Form):
        list(taken.problems())


def test_forms_start_unset() -> None:
    for form in (MessageEdit, ChannelPatch, RolePatch, MemberPatch):
        empty = form()
        assert all(getattr(empty, name) is UNSET for name in form.__struct_fields__)
