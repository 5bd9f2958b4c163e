"""Limits and the stored form of components and modals, and the checks of their use."""

from collections.abc import Callable
from typing import Any

import msgspec
import pytest

from hearth.core.bots.components.forms import Modal
from hearth.core.bots.components.messages import with_components
from hearth.core.bots.components.serialization import (
    disable_components,
    serialize_modal,
)
from hearth.core.bots.components.submissions import (
    AvailableChoices,
    SubmittedParts,
    validate_component_input,
    validate_modal_submission,
)
from hearth.core.bots.components.tree import prune_nodes, walk_stored
from hearth.core.bots.components.validation import modal_problems
from hearth.core.errors import INVALID_FORM, ApiError, invalid_form
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message, MessageCreateForm
from hearth.core.serialization import decode, encode
from hearth.core.text.message_parts import _component_parts
from tests.support.samples.components import (
    V2,
    Json,
    button,
    collapsible,
    container,
    error_codes,
    file,
    gallery,
    label,
    link,
    menu_item,
    modal,
    options,
    overflow_menu,
    row,
    section,
    select,
    text,
    text_input,
    thumbnail,
)

EMPTY = Message(id=1, channel_id=2, author_id=3, type=0, content="")
FILES = {"0": Attachment(id=41, filename="a.txt", size=1, blob=b"", content_type="text/plain")}
OFFERED = AvailableChoices(users={11}, roles={21}, channel_type={31: 0, 32: 2}.get, files=FILES)


def stored(*components: Any, flags: int = V2, interactive: bool = True) -> bytes:
    body = decode(MessageCreateForm, encode({"components": components, "flags": flags}))
    return with_components(EMPTY, body, interactive=interactive).components or b""


def opened(*components: Json) -> Json:
    form = decode(Modal, encode(modal(*components)))
    if found := list(modal_problems(form, ())):
        raise invalid_form(*found)
    return serialize_modal(form)


def wrong(call: Callable[..., object], *args: Any, **more: Any) -> dict[str, str]:
    with pytest.raises(ApiError) as refused:
        call(*args, **more)
    assert refused.value.error is INVALID_FORM
    return error_codes(refused.value.extra["errors"])


def marked(*values: str) -> list[Json]:
    return [item | {"default": True} for item in options(*values)]


IN_A_ROW: list[tuple[Json, str, str]] = [
    (button(label="x" * 81), "label", "BASE_TYPE_MAX_LENGTH"),
    (button(label=""), "label", "BASE_TYPE_REQUIRED"),
    (button("x" * 101, label="x"), "custom_id", "BASE_TYPE_MAX_LENGTH"),
    (button("", label="x"), "custom_id", "BUTTON_COMPONENT_CUSTOM_ID_REQUIRED"),
    (button(style=7), "style", "BASE_TYPE_CHOICES"),
    (button(url="https://a.example/"), "url", "BUTTON_COMPONENT_URL_NOT_ALLOWED"),
    (button(emoji={"name": ":fire:"}), "emoji.name", "COMPONENT_INVALID_EMOJI"),
    (button(id=1 << 31), "id", "NUMBER_TYPE_MAX"),
    (link(custom_id="a"), "custom_id", "BUTTON_COMPONENT_CUSTOM_ID_NOT_ALLOWED"),
    (link(""), "url", "BUTTON_COMPONENT_URL_REQUIRED"),
    (link("javascript:alert(1)"), "url", "URL_TYPE_INVALID_SCHEME"),
    (link("https://a.example/" + "x" * 495), "url", "BASE_TYPE_MAX_LENGTH"),
    ({"type": 2, "style": 6}, "sku_id", "BUTTON_COMPONENT_SKU_ID_REQUIRED"),
    (select(placeholder="x" * 151), "placeholder", "BASE_TYPE_MAX_LENGTH"),
    (select(options=[]), "options", "BASE_TYPE_BAD_LENGTH"),
    (select(options=options(*map(str, range(26)))), "options", "BASE_TYPE_BAD_LENGTH"),
    (select(options=options("a", "a")), "options.1.value", "COMPONENT_OPTION_VALUE_DUPLICATED"),
    (select(options=marked("a", "b")), "options", "COMPONENT_TOO_MANY_DEFAULT_VALUES"),
    (select(options=[{"label": "a"}]), "options.0.value", "BASE_TYPE_REQUIRED"),
    (select(max_values=4), "options", "BASE_TYPE_MIN_LENGTH"),
    (select(min_values=2), "min_values", "NUMBER_TYPE_MAX"),
    (select(kind=5, max_values=26), "max_values", "NUMBER_TYPE_MAX"),
    (
        select(kind=5, default_values=[{"id": "1", "type": "role"}]),
        "default_values.0.type",
        "BASE_TYPE_CHOICES",
    ),
    (
        select(kind=6, default_values=[{"id": i, "type": "role"} for i in "12"]),
        "default_values",
        "COMPONENT_TOO_MANY_DEFAULT_VALUES",
    ),
    (text_input(), "type", "UNION_TYPE_CHOICES"),
    ({"type": 28, "custom_id": "k"}, "type", "UNION_TYPE_CHOICES"),
    ({"type": [2]}, "type", "UNION_TYPE_CHOICES"),
    ({"style": 1}, "type", "BASE_TYPE_REQUIRED"),
]
NO_FILE = "UNFURLED_MEDIA_ITEM_REFERENCED_ATTACHMENT_NOT_FOUND"
BAD: list[tuple[list[Any], str, str]] = [
    *(([row(each)], f".0.components.0.{path}", code) for each, path, code in IN_A_ROW),
    ([None], ".0", "LIST_ITEM_VALUE_REQUIRED"),
    (["row"], ".0", "MODEL_TYPE_CONVERT"),
    ([button()], ".0.type", "UNION_TYPE_CHOICES"),
    ([row()], ".0.components", "BASE_TYPE_BAD_LENGTH"),
    ([row(*map(button, "abcdef"))], ".0.components", "BASE_TYPE_BAD_LENGTH"),
    ([row(button(), select())], ".0.components.1", "COMPONENT_LAYOUT_WIDTH_EXCEEDED"),
    (
        [row(button()), section(button())],
        ".1.accessory.custom_id",
        "COMPONENT_CUSTOM_ID_DUPLICATED",
    ),
    ([text(id=4), container(text(id=4))], ".1.components.0.id", "COMPONENT_ID_DUPLICATED"),
    ([container(*[text()] * 40)], "", "COMPONENT_MAX_TOTAL_COMPONENTS_EXCEEDED"),
    ([text("x" * 4000), text("x")], "", "COMPONENT_DISPLAYABLE_TEXT_SIZE_EXCEEDED"),
    ([text(" ")], ".0.content", "BASE_TYPE_REQUIRED"),
    ([container(container(text()))], ".0.components.0.type", "UNION_TYPE_CHOICES"),
    ([container(text(), accent_color=1 << 24)], ".0.accent_color", "NUMBER_TYPE_MAX"),
    ([section(button(), *[text()] * 4)], ".0.components", "BASE_TYPE_BAD_LENGTH"),
    ([section(button(), button("c"))], ".0.components.0.type", "UNION_TYPE_CHOICES"),
    ([section(select())], ".0.accessory.type", "UNION_TYPE_CHOICES"),
    ([section(thumbnail("file:///a"))], ".0.accessory.media.url", "URL_TYPE_INVALID_SCHEME"),
    ([gallery(*["https://a.example/"] * 11)], ".0.items", "BASE_TYPE_BAD_LENGTH"),
    ([gallery("attachment://gone.png")], ".0.items.0.media.url", NO_FILE),
    ([file("https://a.example/a.txt")], ".0.file.url", NO_FILE),
    ([{"type": 14, "spacing": 3}], ".0.spacing", "BASE_TYPE_CHOICES"),
    ([section(thumbnail("https://a.example/", size=5))], ".0.accessory.size", "BASE_TYPE_CHOICES"),
    ([{"type": 24, "items": []}], ".0.items", "BASE_TYPE_BAD_LENGTH"),
    (
        [{"type": 24, "items": collapsible(text())["items"] * 11}],
        ".0.items",
        "BASE_TYPE_BAD_LENGTH",
    ),
    ([collapsible()], ".0.items.0.components", "BASE_TYPE_BAD_LENGTH"),
    ([collapsible(text(), label="x" * 101)], ".0.items.0.label", "BASE_TYPE_BAD_LENGTH"),
    (
        [collapsible(text(), description="x" * 101)],
        ".0.items.0.description",
        "BASE_TYPE_MAX_LENGTH",
    ),
    ([collapsible(collapsible(text()))], ".0.items.0.components.0.type", "UNION_TYPE_CHOICES"),
    ([collapsible(container(text()))], ".0.items.0.components.0.type", "UNION_TYPE_CHOICES"),
    ([collapsible(*[text()] * 40)], "", "COMPONENT_MAX_TOTAL_COMPONENTS_EXCEEDED"),
    ([text("x" * 4000), collapsible(text())], "", "COMPONENT_DISPLAYABLE_TEXT_SIZE_EXCEEDED"),
    ([collapsible(file("attachment://gone"))], ".0.items.0.components.0.file.url", NO_FILE),
    (
        [collapsible(row(link("javascript:x")))],
        ".0.items.0.components.0.components.0.url",
        "URL_TYPE_INVALID_SCHEME",
    ),
]


@pytest.mark.parametrize(("components", "path", "code"), BAD, ids=[f"{p} {c}" for _, p, c in BAD])
def test_a_wrong_field_is_named_by_its_path(components: list[Any], path: str, code: str) -> None:
    assert wrong(stored, *components) == {f"components{path}": code}


def test_all_wrong_fields_are_named_at_once() -> None:
    found = wrong(stored, row(button(style=9), link(label=[])), container(text("")))
    assert list(found) == [
        "components.0.components.0.style",
        "components.0.components.1.label",
        "components.1.components.0.content",
    ]


def test_the_limits_themselves_are_accepted() -> None:
    rows = [row(*(button(f"{i}{j}".ljust(100), label="x" * 80) for j in "abcde")) for i in "12345"]
    assert stored(*rows, flags=0)
    assert stored(container(*[text("x" * 100)] * 38), text("x" * 200))
    assert stored(collapsible(*[text()] * 39, label="x" * 100, description="x" * 100))
    assert stored(row(select(options=options(*map(str, range(25))), max_values=25)))
    assert stored(row(button(label=None, emoji={"name": "🇦"}), button("c", emoji={"name": "⚠"})))


def test_version_1_has_five_rows_and_nothing_else() -> None:
    rows = [row(button(name)) for name in "abcdef"]
    assert wrong(stored, *rows, flags=0) == {"components": "BASE_TYPE_MAX_LENGTH"}
    assert wrong(stored, rows[0], text(), flags=0) == {"components.1.type": "UNION_TYPE_CHOICES"}


def test_a_sender_without_interactions_has_links_and_layout_only() -> None:
    assert stored(section(link()), interactive=False)
    assert list(wrong(stored, row(link(), button()), interactive=False)) == [
        "components.0.components.1"
    ]


def test_numbers_follow_the_order_and_skip_those_that_are_taken() -> None:
    shown = msgspec.json.decode(stored(container(section(button(id=2), text(id=0))), text(id=4)))
    found = [(item["type"], item["id"]) for _, item in walk_stored(shown)]
    assert found == [(17, 1), (9, 3), (10, 5), (2, 2), (10, 4)]


def test_the_empty_values_of_libraries_are_left_out() -> None:
    first = button(url="", sku_id=None, emoji={"name": "", "id": None})
    second = select(kind=8, placeholder="", options=None, channel_types=[], default_values=[])
    shown = msgspec.json.decode(stored(row(first, button("c", emoji={"id": 7})), row(second)))
    assert shown[0]["components"][0] == button(id=2)
    assert shown[0]["components"][1]["emoji"] == {"id": "7", "name": "_"}
    assert shown[1]["components"] == [select(kind=8, id=5, min_values=1, max_values=1)]


RADIO: Json = {"type": 21, "custom_id": "r", "options": options("a", "b")}
BOXES: Json = {"type": 22, "custom_id": "g", "options": options("a", "b")}
BOX: Json = {"type": 23, "custom_id": "c"}
UPLOAD: Json = {"type": 19, "custom_id": "f"}
COLOR: Json = {"type": 28, "custom_id": "k"}


@pytest.mark.parametrize(
    ("components", "path"),
    [
        ([], ""),
        ([text()] * 6, ""),
        ([row(text_input())], ".0.components.0.label"),
        ([row(select())], ".0.components.0.type"),
        ([label(text_input(), "x" * 46)], ".0.label"),
        ([label(text_input(), description="x" * 101)], ".0.description"),
        ([label(button())], ".0.component.type"),
        ([label(select(disabled=True))], ".0.component.disabled"),
        ([label(text_input(min_length=3, max_length=2))], ".0.component.min_length"),
        ([label(text_input(value="abc", max_length=2))], ".0.component.value"),
        ([label(text_input()), label(text_input())], ".1.component.custom_id"),
        ([label(RADIO | {"options": options("a")})], ".0.component.options"),
        ([label(RADIO | {"options": marked("a", "b")})], ".0.component.options"),
        ([label(BOXES | {"min_values": 3})], ".0.component.min_values"),
        ([label(UPLOAD | {"max_values": 11})], ".0.component.max_values"),
        ([label(COLOR | {"default": 1 << 24})], ".0.component.default"),
        ([COLOR], ".0.type"),
    ],
)
def test_a_wrong_field_of_a_modal_is_named(components: list[Json], path: str) -> None:
    assert list(wrong(opened, *components)) == [f"components{path}"]


MESSAGE = [
    container(section(button("go")), row(button("off", disabled=True))),
    row(select("drink", min_values=0, max_values=2)),
    row(select("user", 5)),
    row(select("role", 6)),
    row(select("both", 7, max_values=2)),
    row(select("place", 8, channel_types=[0])),
]


def test_a_use_reaches_the_bot_with_the_ids_to_resolve() -> None:
    message = stored(*MESSAGE)
    click = validate_component_input(message, 2, "go", ["ignored"], OFFERED)
    assert click.data == {"id": 4, "component_type": 2, "custom_id": "go"}
    assert validate_component_input(message, 3, "drink", None, OFFERED).data["values"] == []
    both = validate_component_input(message, 7, "both", ["21", 11], OFFERED)
    assert (both.data["values"], both.users, both.roles) == (["21", "11"], [11], [21])
    assert validate_component_input(message, 8, "place", ["31"], OFFERED).channels == [31]


@pytest.mark.parametrize(
    ("kind", "name", "values", "path"),
    [
        (2, "missing", None, "custom_id"),
        (2, "off", None, "custom_id"),
        (2, "drink", None, "custom_id"),
        (3, "drink", ["beer"], "values.0"),
        (3, "drink", ["tea", "tea"], "values.1"),
        (3, "drink", ["tea", "milk", "juice"], "values"),
        (5, "user", [], "values"),
        (5, "user", ["21"], "values.0"),
        (5, "user", ["²"], "values.0"),
        (6, "role", ["11"], "values.0"),
        (7, "both", ["11", "011"], "values.1"),
        (7, "both", ["31"], "values.0"),
        (8, "place", ["32"], "values.0"),
        (8, "place", ["33"], "values.0"),
    ],
)
def test_only_offered_values_pass(kind: int, name: str, values: Any, path: str) -> None:
    assert list(wrong(validate_component_input, stored(*MESSAGE), kind, name, values, OFFERED)) == [
        f"data.{path}"
    ]


def submit(form: Json, *inputs: Json) -> Any:
    parts = decode(SubmittedParts, encode([{"type": 18, "component": item} for item in inputs]))
    return validate_modal_submission(form, parts, OFFERED)


def test_a_submission_has_all_parts_of_the_modal_in_their_order() -> None:
    optional = {"required": False}
    old = row(text_input(label="Old", min_length=5) | optional)
    form = opened(text(), old, label(RADIO | optional), label(UPLOAD), label(BOX))
    use = submit(form, {"custom_id": "c", "value": True}, {"custom_id": "f", "values": [0]})
    assert use.files == [41]
    assert use.data["components"] == [
        {"type": 10, "id": 1},
        {"type": 1, "id": 2, "components": [{"type": 4, "id": 3, "custom_id": "t", "value": ""}]},
        {"type": 18, "id": 4, "component": {"type": 21, "id": 5, "custom_id": "r", "value": None}},
        {
            "type": 18,
            "id": 6,
            "component": {"type": 19, "id": 7, "custom_id": "f", "values": ["41"]},
        },
        {"type": 18, "id": 8, "component": {"type": 23, "id": 9, "custom_id": "c", "value": True}},
    ]


@pytest.mark.parametrize(
    ("field", "sent", "path"),
    [
        (text_input(), {"value": " "}, "value"),
        (text_input(), {"value": True}, "value"),
        (text_input(min_length=2, required=False), {"value": "🔥"}, "value"),
        (text_input(max_length=2), {"value": "abc"}, "value"),
        (RADIO, {"value": "z"}, "value"),
        (BOX, {"value": "yes"}, "value"),
        (BOXES, {"values": []}, "values"),
        (BOXES | {"max_values": 1}, {"values": ["a", "b"]}, "values"),
        (UPLOAD, {"values": ["1"]}, "values.0"),
        (select(kind=5), {"values": ["12"]}, "values.0"),
        (BOX, {"custom_id": "other"}, "custom_id"),
        (BOX, {"value": 2}, "value"),
        (text_input(), {"value": 2}, "value"),
        (COLOR, {"value": None}, "value"),
        (COLOR, {"value": True}, "value"),
        (COLOR, {"value": "#ffffff"}, "value"),
    ],
)
def test_a_wrong_answer_is_named(field: Json, sent: Json, path: str) -> None:
    found = wrong(submit, opened(label(field)), {"custom_id": field["custom_id"]} | sent)
    assert list(found) == [f"data.components.0.component.{path}"]


@pytest.mark.parametrize("place", [row, lambda menu: section(menu, text("Order 7"))])
def test_the_items_of_an_overflow_menu_work_like_buttons(place: Callable[[Json], Json]) -> None:
    menu = place(overflow_menu(menu_item(), menu_item("off", disabled=True), label="Manage"))
    components = stored(menu)
    ids = [item["id"] for _, item in walk_stored(msgspec.json.decode(components))]
    assert ids == list(range(1, len(ids) + 1))
    clicked = validate_component_input(components, 26, "edit", None, OFFERED)
    assert clicked.data == {"id": ids[-2], "component_type": 26, "custom_id": "edit"}
    assert wrong(validate_component_input, components, 26, "off", None, OFFERED)
    assert wrong(validate_component_input, disable_components(components), 26, "edit", [], OFFERED)
    assert wrong(stored, menu, interactive=False)
    assert [part.text for part in _component_parts(components)] == ["Manage", "edit", "off"]


@pytest.mark.parametrize(
    ("items", "field"),
    [
        ([menu_item(style=3, url="https://example.org")], "custom_id"),
        ([menu_item("", label="x", style=3)], "url"),
        ([menu_item("", label="x", style=3, url="javascript:x")], "url"),
        ([menu_item(url="https://example.org")], "url"),
        ([menu_item("", label="x")], "custom_id"),
        ([menu_item(), menu_item()], "custom_id"),
        ([menu_item(str(number)) for number in range(39)], "components"),
    ],
)
def test_an_invalid_overflow_menu_is_refused(items: list[Json], field: str) -> None:
    (path,) = wrong(stored, row(overflow_menu(*items)))
    assert path.endswith(field)


def test_an_overflow_menu_needs_version_2() -> None:
    assert [*wrong(stored, row(overflow_menu(menu_item())), flags=0).values()] == [
        "UNION_TYPE_CHOICES"
    ]


@pytest.mark.parametrize("color", [0, 0xFFFFFF, None])
def test_a_color_reaches_the_bot_as_an_integer_or_null(color: int | None) -> None:
    form = opened(label(COLOR | {"default": 0, "required": color is not None}))
    assert form["components"][0]["component"]["default"] == 0
    (part,) = submit(form, {"custom_id": "k", "value": color}).data["components"]
    assert part["component"] == COLOR | {"id": 2, "value": color}


@pytest.mark.parametrize("color", [-1, 1 << 24, 0.5])
def test_a_number_that_is_no_color_is_refused(color: float) -> None:
    assert wrong(submit, opened(label(COLOR)), {"custom_id": "k", "value": color})


def test_a_button_works_inside_a_collapsible() -> None:
    faq = container(collapsible(row(button("go")), description="Why", expanded=True))
    components = stored(faq)
    numbered = collapsible(row(button("go", id=4), id=3), description="Why", expanded=True)
    assert msgspec.json.decode(components)[0]["components"] == [numbered | {"id": 2}]
    assert validate_component_input(components, 2, "go", None, OFFERED).data["id"] == 4
    assert wrong(validate_component_input, disable_components(components), 2, "go", [], OFFERED)
    assert wrong(stored, faq, interactive=False)
    assert wrong(stored, faq, row(button("go")))
    assert wrong(stored, collapsible(row(button())), flags=0)
    assert [part.text for part in _component_parts(components)] == ["More", "Why", "go"]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (collapsible(text(), row(button("x"), link())), [collapsible(text(), row(link()))]),
        (container(collapsible(row(button("x")))), []),
        (collapsible(section(button("x"))), [collapsible(text())]),
        (section(overflow_menu(menu_item("x"))), [text()]),
        (section(link()), [section(link())]),
    ],
)
def test_pruning_leaves_nothing_empty(before: Json, after: list[Json]) -> None:
    assert prune_nodes([before], lambda node: node.get("custom_id") == "x") == after
