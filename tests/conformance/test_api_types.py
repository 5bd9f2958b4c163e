"""Compares Hearth with discord-api-types, which follows Discord sooner than its OpenAPI document.

After an upgrade of discord.js, support each new name or list it in `api_differences.py`.
"""

import re
from collections.abc import Iterator
from enum import Enum
from fnmatch import fnmatchcase
from typing import Any

import pytest
from msgspec import Struct
from msgspec.inspect import StructType, type_info

from hearth.actions.all import MODULES
from hearth.core.bots.commands.models import CommandType, OptionType
from hearth.core.bots.components.forms import ButtonStyle, ComponentType
from hearth.core.bots.interactions.message_metadata import InteractionType
from hearth.core.bots.interactions.models import CallbackType
from hearth.core.events.all import EVENTS
from hearth.core.events.base import Intent
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import ChannelType
from hearth.core.imports.reasons import REASONS
from hearth.core.operations import OPERATIONS, UNSUPPORTED
from hearth.core.threads.forums import ChannelFlag
from hearth.net.gateway import protocol
from tests.support.conformance import import_restrictions
from tests.support.conformance.api_differences import (
    BUILT_BY_HAND,
    NOT_SUPPORTED,
    SUPPORTED_ELSEWHERE,
)
from tests.support.conformance.discord_js import INSTALLED, JS
from tests.support.paths import ROOT

assert MODULES
assert protocol

pytestmark = pytest.mark.skipif(not INSTALLED, reason="discord.js is not installed")

PACKAGE = JS / "node_modules/discord-api-types"
SOURCES = "payloads/v10/**/*.d.ts", "rest/v10/*.d.ts", "gateway/v10.d.ts"
ENVELOPE = {"op", "d", "s", "t", "payload_json"}

ENUMS: dict[str, Any] = {
    "ApplicationCommandOptionType": OptionType,
    "ApplicationCommandType": CommandType,
    "AuditLogEvent": AuditAction,
    "ButtonStyle": ButtonStyle,
    "ChannelFlags": ChannelFlag,
    "ChannelType": ChannelType,
    "ComponentType": ComponentType,
    "GatewayIntentBits": Intent,
    "InteractionResponseType": CallbackType,
    "InteractionType": InteractionType,
}


def read_declarations() -> dict[str, str]:
    """Return the source of each exported interface, type and enum, without comments."""
    source = "\n".join(path.read_text() for files in SOURCES for path in PACKAGE.glob(files))
    pattern = r"^export (?:interface|type|declare enum) (\w+)(.*?)(?=^export |\Z)"
    source = re.sub(r"/\*.*?\*/", "", source, flags=re.DOTALL)
    return dict(re.findall(pattern, source, re.DOTALL | re.MULTILINE))


def own_fields(declaration: str) -> set[str]:
    return {*re.findall(r"^    (\w+)\??:", declaration, re.MULTILINE)} - ENVELOPE


def all_fields(declarations: dict[str, str], name: str) -> set[str]:
    declaration = declarations.get(name, "")
    bases = re.findall(r"(?:extends|,) (\w+)", declaration.partition("{")[0])
    return own_fields(declaration).union(*(all_fields(declarations, base) for base in bases))


def subclasses(base: type[Struct]) -> Iterator[type[Struct]]:
    for subclass in base.__subclasses__():
        if subclass.__module__.startswith("hearth."):
            yield subclass
            yield from subclasses(subclass)


def collect_structs(kind: Any, found: set[type[Struct]]) -> None:
    if isinstance(kind, StructType):
        if kind.cls in found:
            return
        found.add(kind.cls)
    fields = kind.fields if isinstance(kind, StructType) else ()
    nested = [getattr(kind, name, None) for name in ("type", "item_type", "value_type")]
    for inner in filter(None, (*nested, *getattr(kind, "types", ()), *fields)):
        collect_structs(inner, found)


def keys_of(struct: type[Struct]) -> set[str]:
    return {*struct.__struct_encode_fields__, struct.__struct_config__.tag_field or ""}


def missing_fields(declarations: dict[str, str]) -> Iterator[str]:
    """Yield each type's fields that the most similar of Hearth's Structs lacks."""
    forms: set[type[Struct]] = set()
    for operation in OPERATIONS.values():
        for kind in filter(None, (operation.body, operation.query)):
            collect_structs(type_info(kind), forms)
    requests, everything = [*map(keys_of, forms)], [*map(keys_of, subclasses(Struct))]
    for name, declaration in declarations.items():
        if not (fields := own_fields(declaration)):
            continue
        candidates = requests if name.endswith(("Body", "Query")) else everything
        inherited = all_fields(declarations, name)
        lacking = min(
            (len(inherited - keys), len(fields - keys), sorted(fields - keys))
            for keys in candidates
        )[-1]
        for path, patterns in BUILT_BY_HAND.items():
            if any(fnmatchcase(name, pattern) for pattern in patterns.split()):
                source = "".join(file.read_text() for file in (ROOT / "hearth").glob(path))
                lacking = [key for key in lacking if not re.search(rf'"{key}"|\b{key}[=:]', source)]
        yield from (f"{name}.{field}" for field in lacking)


def missing_values(declarations: dict[str, str]) -> Iterator[str]:
    for name, ours in ENUMS.items():
        members = ours.__members__ if issubclass(ours, Enum) else vars(ours)
        for member, value in re.findall(r"(\w+) = (\d+)", declarations[name]):
            if int(value) not in members.values():
                yield f"{name}.{member}"


def missing_events(declarations: dict[str, str]) -> Iterator[str]:
    # The gateway builds some events for one session, without declaring them.
    source = "".join(path.read_text() for path in (ROOT / "hearth/net/gateway").rglob("*.py"))
    for name in re.findall(r'"(\w+)"', declarations["GatewayDispatchEvents"]):
        if name not in EVENTS and f'"{name}"' not in source:
            yield name


def missing_routes() -> Iterator[str]:
    def generalize(path: str) -> str:
        return re.sub(r"\$?{[^}]+}", "{}", path)

    routes = (*OPERATIONS.values(), *UNSUPPORTED.values())
    ours = {(route.method, generalize(route.path)) for route in routes}
    source = (
        (PACKAGE / "_generated_/rest/v10/interfaces.d.ts").read_text().partition("CDNRoutes")[0]
    )
    theirs = re.findall(r"- ([A-Z]+) +`(/[^`]*)`", source)
    assert len(theirs) > 200
    for method, path in theirs:
        if (method, generalize(path)) not in ours:
            yield f"{method}:{generalize(path)}"


def test_everything_is_supported_or_listed() -> None:
    declarations = read_declarations()
    missing = {
        *missing_fields(declarations),
        *missing_values(declarations),
        *missing_events(declarations),
        *missing_routes(),
    }
    patterns = " ".join((NOT_SUPPORTED | SUPPORTED_ELSEWHERE).values()).split()
    unlisted = [name for name in missing if not any(fnmatchcase(name, p) for p in patterns)]
    assert not unlisted, f"support or list these: {' '.join(sorted(unlisted))}"
    stale = [p for p in patterns if not any(fnmatchcase(name, p) for name in missing)]
    assert not stale, f"remove these from the list: {stale}"


def test_imports_classify_every_field_and_flag() -> None:
    table, declarations = import_restrictions, read_declarations()
    names: set[str] = set()
    for kind in table.TYPES.split():
        assert kind in declarations
        names |= all_fields(declarations, kind)
    for enum in table.ENUMS.split():
        members = re.findall(r"(\w+) = ", declarations[enum])
        names |= {f"{enum}.{member}" for member in members if member != "None"}
    listed = " ".join([table.KEPT, *table.NAMED.values(), *table.UNRESTRICTING.values()])
    assert sorted(names) == sorted(listed.split()), "update import_restrictions.py"
    assert table.NAMED.keys() <= REASONS.keys()
