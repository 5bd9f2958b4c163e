"""The work for a request is bounded, whichever list, map or string is too long."""

import json
import random
import sys
import unicodedata
from urllib.parse import unquote_to_bytes

import pytest
from msgspec import inspect

from hearth.actions.all import MODULES
from hearth.core import json_limits, long_strings
from hearth.core.bots.commands.forms import CommandCreate, CommandList
from hearth.core.errors import INVALID_FORM, ApiError, invalid_form
from hearth.core.guilds.invite_targets import (
    MAX_CELLS,
    MAX_LINES,
    InvalidTargetListError,
    read_user_ids,
)
from hearth.core.json_limits import MAX_CONTAINERS, MAX_TEXT_BYTES, MAX_VALUES, check_json_size
from hearth.core.messages.models import MessageCreateForm
from hearth.core.operations import OPERATIONS
from hearth.core.serialization import decode, decode_untyped, encode
from hearth.core.text.unicode import normalize, truncate
from hearth.core.users.auth.models import password_problem
from hearth.core.webhooks.slack import SlackBlock, SlackBlockConverter, SlackMessage, from_slack
from hearth.net.rest.urlencoded import MAX_ESCAPES, MAX_FIELDS, MAX_SLOW_ESCAPES, parse_form
from tests.support.samples.oversized_requests import fields_of

assert MODULES

WITHOUT_LIMIT = {
    "ConsoleCall.arguments": "they are decoded again, as the body of another operation",
    "GithubDelivery.commits": "five are shown",
    "PresencePut.": "a gateway command has at most 15 KB",
    "RequestChannelInfo.": "the same",
    "RequestGuildMembers.": "the same",
    "Slack": "senders never retry, so long messages are cut",
}
"""The lists and maps that only the general limits restrict, by the start of their names."""


def all_fields(*kinds):
    seen = set()
    return [
        (form, field)
        for operation in OPERATIONS.values()
        if operation.path or operation.op is not None
        for form in filter(None, (operation.body, operation.query))
        for field in fields_of(form, seen)
        if isinstance(field.kind, kinds)
    ]


def decode_counted(form, raw):
    """Return the number of function calls that decoding takes, and the errors."""
    calls, errors = 0, {}

    def count(_frame, event, _argument):
        nonlocal calls
        calls += event in ("call", "c_call")

    for profiler in None, count:  # The first run fills the caches.
        sys.setprofile(profiler)
        try:
            decode(form, raw)
        except ApiError as refused:
            errors = refused.body["errors"]
        finally:
            sys.setprofile(None)
    return calls, errors


def codes_at(errors, path):
    for step in path:
        errors = errors.get(str(step), {})
    return [error["code"] for error in errors.get("_errors", [])]


def test_every_list_and_map_has_a_limit():
    fields = all_fields(inspect.CollectionType, inspect.DictType)
    assert len(fields) > 100
    unlimited = {field.name for _, field in fields if field.kind.max_length is None}
    assert {name for name in unlimited if not name.startswith(tuple(WITHOUT_LIMIT))} == set()
    assert all(any(name.startswith(start) for name in unlimited) for start in WITHOUT_LIMIT)


def test_an_overfilled_list_is_rejected_by_name_without_a_look_at_its_items():
    for form, field in all_fields(inspect.CollectionType, inspect.DictType):
        calls, errors = decode_counted(form, field.with_items(6000))
        assert calls < 2000, field.name
        if field.kind.max_length is not None:
            assert "LENGTH" in "".join(codes_at(errors, field.path)), field.name


def test_a_long_string_is_not_read_in_python():
    for form, field in all_fields(inspect.StrType):
        for label, raw in field.overfilled(40_000):
            assert decode_counted(form, raw)[0] < 2000, (field.name, label)


def full_options():
    choices = [{"name": "a", "value": 1}] * 25
    option = {"type": 4, "name": "a", "description": "a", "choices": choices}
    return [{"type": 1, "name": "a", "description": "a", "options": [option] * 25}] * 25


def test_an_error_after_many_valid_values_is_named_with_little_work():
    valid = {"name": "a", "options": full_options()}
    wrong = {"name": "a", "name_localizations": {"de": "a", "fr": "a" * 33}}
    calls, errors = decode_counted(CommandList, encode([valid, valid, valid, wrong]))
    assert codes_at(errors, (3, "name_localizations", "fr")) == ["BASE_TYPE_BAD_LENGTH"]
    assert calls < 100_000


def test_lists_that_are_too_long_only_together_take_little_work():
    calls, errors = decode_counted(CommandCreate, encode({"name": "a", "options": full_options()}))
    assert codes_at(errors, ()) == ["APPLICATION_COMMAND_TOO_LARGE"]
    assert calls < 30_000
    row = {"type": 1, "components": [{"type": 2, "style": 1, "custom_id": "a", "label": "a"}] * 5}
    components = [{"type": 17, "components": [row] * 40}] * 40
    calls, errors = decode_counted(MessageCreateForm, encode({"components": components}))
    assert codes_at(errors, ["components"]) == ["COMPONENT_MAX_TOTAL_COMPONENTS_EXCEEDED"]
    assert calls < 5000


@pytest.mark.parametrize(
    ("start", "part", "count", "cause"),
    [
        (b"[", b"1,", MAX_VALUES - 1, "in one object or array"),
        (b"[", b"[1,1,1,1],", MAX_VALUES // 4 + 1, "values."),
        (b'["\\\\",', b"1,", MAX_VALUES + 1, "values"),
        (b"[", b"{},", MAX_CONTAINERS, "objects and arrays"),
        (b"", b'""', 3 * MAX_VALUES, "values"),
        ('"🔥'.encode(), b"a", MAX_TEXT_BYTES, "a text"),
        (b'"\\ud83d\\udd25', b"a", MAX_TEXT_BYTES, "a text"),
        (b'"', b'\\"', MAX_TEXT_BYTES, "a text"),
        pytest.param(b"[", b'"%b",' % (b"a" * 9000), 1000, "apart from", id="many texts"),
    ],
)
def test_expensive_json_is_rejected_before_it_is_decoded(start, part, count, cause):
    with pytest.raises(ApiError) as refused:
        decode(MessageCreateForm, start + part * count)
    assert refused.value.error is INVALID_FORM
    assert cause in refused.value.body["errors"]["_errors"][0]["message"]


@pytest.mark.parametrize("part", [b"AAAA", b"AAA\\/", b"A\\u002B", b",[{"])
def test_long_base64_passes_however_it_is_escaped(part):
    assert decode(dict, b'{"a":"\xc3\xa4","b":"%b"}' % (part * 500_000)).keys() == {"a", "b"}


def test_values_are_counted_exactly_across_chunks(monkeypatch):
    rng = random.Random(1)
    monkeypatch.setattr(json_limits, "MAX_CONTAINERS", 1)
    for _ in range(500):
        texts = ["".join(rng.choices('"\\,[{aä', k=rng.randrange(9))) for _ in range(9)]
        raw = json.dumps(texts).encode()
        monkeypatch.setattr(json_limits, "_CHUNK_BYTES", rng.randrange(1, 9))
        monkeypatch.setattr(json_limits, "MAX_VALUES", 8)
        check_json_size(raw)
        monkeypatch.setattr(json_limits, "MAX_VALUES", 7)
        with pytest.raises(ApiError):
            check_json_size(raw)


def _random_json(rng: random.Random, depth: int) -> bytes:
    """Return JSON with long and short strings, and with repeated fields."""
    kind = rng.randrange(5 if depth else 3)
    if kind == 0:
        return rng.choice(
            [b"1.5", b"null", b'"\\"\\\\"', '"é"'.encode(), b'"\\u0000long string 0"']
        )
    if kind < 3:
        parts = [b"A", b"\\/", b"\\n", b"\\u002B", b"\\u00e9", b",[{"]
        return b'"%b"' % b"".join(rng.choices(parts, k=rng.randrange(80)))
    items = [_random_json(rng, depth - 1) for _ in range(rng.randrange(4))]
    if kind == 3:
        return b"[%b]" % b", ".join(items)
    return b"{%b}" % b",".join(b'"%d":%b' % (rng.randrange(3), item) for item in items)


def test_any_json_is_decoded_in_pieces_as_it_would_be_whole(monkeypatch):
    rng = random.Random(1)
    monkeypatch.setattr(json_limits, "MAX_TEXT_BYTES", 100)
    monkeypatch.setattr(json_limits, "MAX_CONTAINERS", 50)
    for _ in range(500):
        monkeypatch.setattr(json_limits, "_CHUNK_BYTES", rng.randrange(8, 30))
        monkeypatch.setattr(long_strings, "PIECE_BYTES", rng.randrange(7, 30))
        raw = b"[%b,%b]" % (_random_json(rng, 3), _random_json(rng, 3))
        assert decode_untyped(raw) == json.loads(raw)
        cut = rng.randrange(len(raw))
        damaged = raw[:cut] + rng.choice([b"\n", b"x"]) + raw[cut + 1 :]
        try:
            expected = json.loads(damaged)
        except ValueError:
            with pytest.raises(ApiError):
                decode_untyped(damaged)
        else:
            assert decode_untyped(damaged) == expected


def test_a_long_string_cannot_be_a_key():
    with pytest.raises(ApiError, match="50035"):
        decode_untyped(encode({"a" * 2 * MAX_TEXT_BYTES: 1}))


def test_forms_are_unescaped_as_by_the_standard_library():
    rng = random.Random(1)
    for _ in range(20_000):
        text = bytes(rng.choices(b"%%%%33Dd0aAz+_ =\r\n\xff", k=rng.randrange(9)))
        assert parse_form(b"a=" + text)["a"] == unquote_to_bytes(text.replace(b"+", b" ")), text


@pytest.mark.parametrize(
    ("part", "limit"), [(b"a&", MAX_FIELDS), (b"%", MAX_SLOW_ESCAPES), (b"%41", MAX_ESCAPES)]
)
def test_expensive_forms_are_rejected(part, limit):
    assert parse_form(part * (limit - 1))
    with pytest.raises(ApiError):
        parse_form(part * (limit + 1))


@pytest.mark.parametrize(("part", "limit"), [(b"1\r\n", MAX_LINES), (b"1,", MAX_CELLS)])
def test_a_huge_list_of_invited_users_is_rejected_unread(part, limit):
    with pytest.raises(InvalidTargetListError, match="The file has"):
        read_user_ids(part * (limit + 1))


def test_an_error_does_not_echo_a_long_value():
    long = "a" * 100_000
    reply = encode(invalid_form(((long,), "INVALID", f"{long} is no feature.")).body)
    assert len(reply) < 1000
    assert b"is no feature." in reply


def calls_of(function, *arguments):
    """Return the functions written in C that a call uses, once for each use."""
    called = []
    sys.setprofile(lambda _frame, event, callee: event == "c_call" and called.append(callee))
    try:
        function(*arguments)
    finally:
        sys.setprofile(None)
    return called


def test_a_huge_password_is_rejected_without_sorting_its_marks():
    text = "\u0301\u0316" * 5000
    assert password_problem(text)[1] == "BASE_TYPE_BAD_LENGTH"
    assert unicodedata.normalize not in calls_of(password_problem, text)


@pytest.mark.parametrize("marks", ["\u0301\u0316", "\u0f73\u0f73", "\u0301\uff9e"])
def test_a_pile_of_marks_is_normalized_in_pieces(marks):
    assert calls_of(normalize, "NFKC", marks * 1600).count(unicodedata.normalize) >= 100


@pytest.mark.parametrize("form", ["NFC", "NFD", "NFKC", "NFKD"])
def test_ordinary_text_is_normalized_as_by_the_standard_library(form):
    text = ("Vie\u0302\u0323t ﾊﾞｶ 한글 हिन्दी " + "🔥" * 40) * 9
    assert normalize(form, text) == unicodedata.normalize(form, text)


@pytest.mark.parametrize("length", [1000, 1001])
def test_a_long_row_of_flags_is_cut_between_two_of_them(length):
    assert truncate("🇩🇪" * 600, length) == "🇩🇪" * 500


@pytest.mark.parametrize(
    "attachment",
    [
        {"blocks": [{"image_url": "https://a.test/" + "`" * 2000}] * 40},
        {"blocks": [{"rows": [[{}] * 50] * 100}]},
        {"blocks": [{"fields": [{}] * 50}] * 50},
        {"blocks": [{"elements": [{"type": "plain_text", "text": ""}] * 50}] * 50},
    ],
)
def test_every_part_of_a_slack_message_counts_against_its_budget(attachment):
    sent = decode(SlackMessage, encode({"attachments": [attachment] * 10}))
    assert len(calls_of(from_slack, sent)) < 200_000


def test_the_alt_text_of_a_slack_image_is_cut_before_it_is_escaped():
    image = SlackBlock(image_url="https://a.test/", alt_text="*" * 100_000)
    assert len(SlackBlockConverter().convert_blocks([image])) < 20_000
