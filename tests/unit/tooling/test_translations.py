"""The catalog tool marks outdated translations, validates the others, and extracts refusals."""

import ast
import json
from pathlib import Path

import pytest

from hearth.core.i18n.catalogs import Catalog, Entry
from tests.translations.api_messages import assign_keys, find_sentences
from tests.translations.components import Component
from tests.translations.sources import find_additions


@pytest.fixture
def component(tmp_path: Path) -> Component:
    (tmp_path / "languages").mkdir()
    return Component(tmp_path)


def test_a_translation_is_outdated_until_it_is_edited(component: Component) -> None:
    component.update({"a": "Hello {name}", "b": "Yes", "c": "No"})
    component.path("de").write_text('{"a": "Hallo {name}", "b": "Ja", "c": "Nein"}')
    for _ in range(2):
        component.update({"a": "Bye {user}", "b": "Yes"})
        assert component.review("de") == {"a": "outdated"}
    assert component.read("de") == {"a": "Hallo {name}", "b": "Ja"}
    component.path("de").write_text('{"a": "Ade {user}", "b": "Ja"}')
    assert component.review("de") == {}


@pytest.mark.parametrize(
    ("language", "entry", "state"),
    [
        ("pl", {"one": "plik", "few": "{count}", "many": "{count}"}, None),
        ("ru", {"one": "файл", "few": "{count}", "many": "{count}"}, "invalid"),
        ("ru", {"one": "{count}", "other": "{count}"}, "invalid"),
        ("ru", {"one": "{count}", "few": "", "many": ""}, "missing"),
        ("de", "{count}", "invalid"),
        ("ja", "{count}", None),
        ("ja", "{count} {name}", "invalid"),
        ("ja", "", "missing"),
    ],
)
def test_review(component: Component, language: str, entry: Entry, state: str | None) -> None:
    component.update({"files": {"one": "A file", "other": "{count} files"}})
    component.path(language).write_text(json.dumps({"files": entry}))
    assert component.review(language).get("files") == state


def test_refusals_are_found_without_markers() -> None:
    code = """
"Check the role."
log.info("The role is checked")
text = f"{role.name} is above {other.name}."
raise ApiError(FULL, {"message": "No room left"})
"""
    assert list(find_sentences(ast.parse(code))) == ["{name} is above {name2}.", "No room left"]


def test_a_reworded_refusal_keeps_its_key() -> None:
    before = assign_keys(["You cannot report yourself.", "No room"], {})
    assert assign_keys(["You can't report yourself.", "No room", "No room."], before) == {
        "api.you_cannot_report_yourself": "You can't report yourself.",
        "api.no_room": "No room",
        "api.no_room_2": "No room.",
    }


def test_rewording_adds_no_text() -> None:
    source: Catalog = {"api.a": "Must be a text channel.", "title": "Hello"}
    assert find_additions(source, {"api.b": "Pick another one.", "title": "Hi"}) == []
    # Two places had the same message, and one of them was reworded.
    assert find_additions(source, source | {"api.b": "Choose a text channel."}) == []
    assert find_additions(source, source | {"api.b": "No room", "c": "Hello"}) == ["api.b", "c"]
