"""Renaming or moving Python code changes no name that is stored or sent."""

import ast
import re
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path

import pytest
from msgspec import Struct, defstruct

from hearth.core.commits import _TYPES
from hearth.core.events.base import Event
from hearth.core.guilds.channel_table import _SparseChannel
from tests.compatibility.inventory import (
    COLLECTORS,
    GOLDEN,
    Inventory,
    append_new,
    find_missing,
    find_serialized_types,
    read_list,
    read_sources,
)
from tests.compatibility.type_graph import describe_type, find_types, walk_types


@pytest.mark.parametrize("filename", COLLECTORS)
def test_names_match_the_golden_list(filename: str) -> None:
    recorded, current = read_list(GOLDEN / filename), COLLECTORS[filename]()
    removed, added = find_missing(recorded, current), find_missing(current, recorded)
    advice = "Restore or pin these names. If nothing stores or uses one, delete it from the list:"
    assert not removed, "\n".join([advice, *removed])
    assert not added, "\n".join(["Run `make tables` to record these names:", *added])


def find_decoded_names(source: str) -> Iterator[str]:
    """Yield the names that a module passes to msgspec's decoders."""
    for call in ast.walk(ast.parse(source)):
        if isinstance(call, ast.Call):
            targets = [keyword.value for keyword in call.keywords if keyword.arg == "type"]
            if ast.unparse(call.func).endswith(("decode", "Decoder", "convert")):
                for target in targets or call.args[-1:]:
                    yield from (node.id for node in ast.walk(target) if isinstance(node, ast.Name))


def test_every_decoded_type_is_listed() -> None:
    decoded = {
        cls
        for module, source in read_sources().items()
        if re.search(r"decode\(.*type=|Decoder\(|convert\(", source)
        for name in find_decoded_names(source)
        for cls in find_types(getattr(import_module(module), name, None))
    }
    listed = {base for cls in find_serialized_types().values() for base in cls.__mro__}
    decoded.remove(_SparseChannel)  # Its encoding never leaves the process.
    assert not decoded - listed, f"add these types to FORMATS: {decoded - listed}"


def find_leaf_classes(cls: type) -> set[type]:
    return {leaf for child in cls.__subclasses__() for leaf in find_leaf_classes(child)} or {cls}


def test_every_event_is_a_commit_type() -> None:
    """An unregistered event, or a duplicate wire name, would make other workers reload."""
    events = {cls for cls in find_leaf_classes(Event) if cls.__module__.startswith("hearth.")}
    assert events <= {*_TYPES.values()}


@pytest.mark.parametrize("array_like", [False, True])
def test_only_incompatible_changes_are_reported(array_like: bool) -> None:
    def describe(name: str, *fields: str) -> Inventory:
        inner: type[Struct] = defstruct(name, fields, array_like=array_like)
        types = walk_types({"root": defstruct("Outer", [("items", list[inner])])}, ())
        return {path: describe_type(cls) for path, cls in types.items()}

    recorded = describe("Inner", "a", "b")
    assert not find_missing(recorded, describe("Renamed", "a", "b", "added"))
    assert find_missing(recorded, describe("Inner", "a", "renamed"))
    assert bool(find_missing(recorded, describe("Inner", "b", "a"))) == array_like


def test_recording_only_appends(tmp_path: Path) -> None:
    file = tmp_path / "names.txt"
    file.write_text("removed: a\nchanged: a b\n")
    for _ in range(2):
        append_new(file, {"changed": ["a", "c"], "new": []})
    assert file.read_text() == "removed: a\nchanged: a b\nchanged: c\nnew:\n"
