"""Names and log lines use the project's standard terms, so that each concept has one name."""

import ast
import re
from collections.abc import Iterator

import pytest

from tests.support.paths import ROOT
from tests.support.unit.source_strings import find_strings, server_strings

PREFERRED_TERMS = {
    "checkup": "doctor check",
    "crew": "supervisor",
    "desk": "moderation",
    "door": "worker, listener or gateway",
    "house": "app",
    "seat": "participant",
    "shelf": "cache",
    "vault": "backup repository",
    "world": "runtime",
}
PREFERRED_PREFIXES = {"MOST_": "MAX_", "LEAST_": "MIN_"}
PREFERRED_LOG_KEYS = {
    "home": "aggregate",
    "people": "users",
    "person": "user",
    "place": "bucket or destination",
    "problem": "reason",
    "subject": "module",
    "way": "transport or mode",
    "why": "reason",
}

ALLOWED = {
    ("hearth/net/cluster/leader.py", "crew"),  # A field of the cluster protocol.
    ("tests/conformance/examples/test_hikari.py", "test_hello_world"),
}


def preferred_term(name: str) -> str | None:
    """Return the term to use instead, if a name contains a nonstandard one."""
    for prefix, preferred in PREFERRED_PREFIXES.items():
        if name.lstrip("_").startswith(prefix):
            return preferred
    for word in re.findall(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])", name):
        if preferred := PREFERRED_TERMS.get(word.lower().removesuffix("s")):
            return preferred
    return None


def defined_names(source: str) -> Iterator[str]:
    """Yield the name of every class, function, parameter, variable and attribute."""
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Name(name, ast.Store()) | ast.Attribute(_, name, ast.Store()) | ast.arg(name):
                yield name
            case ast.ClassDef(name) | ast.FunctionDef(name) | ast.AsyncFunctionDef(name):
                yield name
            case _:
                pass


@pytest.mark.parametrize("folder", ["hearth", "packaging", "perf", "tests"])
def test_names_use_standard_terms(folder: str) -> None:
    problems: list[str] = []
    for file in sorted((ROOT / folder).rglob("*.py")):
        if ".build" in file.parts:  # Benchmarks export other commits there.
            continue
        if {"node_modules", ".build"} & set(file.parts):
            continue
        path, source = file.relative_to(ROOT).as_posix(), file.read_text("utf-8")
        # Parsing is slow, so skip the files that cannot match.
        text = source.lower()
        can_match = any(word.lower() in text for word in PREFERRED_TERMS | PREFERRED_PREFIXES)
        problems.extend(
            f"{path}: rename {name} (use {preferred})"
            for name in sorted({path, *(defined_names(source) if can_match else ())})
            if (preferred := preferred_term(name)) and (path, name) not in ALLOWED
        )
    assert not problems, "\n".join(problems)


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("class SQLShelf: pass", ["cache"]),
        ("async def open_vault(worlds): pass", ["backup repository", "runtime"]),
        ("self._crew = _MOST_ROWS = 1", ["supervisor", "MAX_"]),
        ("hidden = desktop = library.world", []),
    ],
)
def test_nonstandard_terms_are_found(source: str, expected: list[str]) -> None:
    assert list(filter(None, map(preferred_term, defined_names(source)))) == expected


def preferred_log_terms(line: str) -> list[str]:
    """Return the terms to use instead of a log line's nonstandard words and keys."""
    keys = [PREFERRED_LOG_KEYS.get(key.removesuffix("s")) for key in re.findall(r"(\w+)=", line)]
    return list(filter(None, [preferred_term(line), *keys]))


def test_log_lines_use_standard_terms() -> None:
    lines = [(path, string) for path, string in server_strings() if string.is_logged]
    assert lines
    problems = [
        f"{path}:{string.line}: use {preferred} in {string.text!r}"
        for path, string in lines
        for preferred in preferred_log_terms(string.text)
    ]
    assert not problems, "\n".join(problems)


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ('logger.info("crew started homes=%d", 1)', ["supervisor", "aggregate"]),
        ('logger.log(level, "failed" " why=%s", error)', ["reason"]),
        ('logger.info("connected gateway=%d", 1); print("way=1")', []),
    ],
)
def test_nonstandard_log_terms_are_found(source: str, expected: list[str]) -> None:
    lines = [string.text for string in find_strings(source) if string.is_logged]
    assert preferred_log_terms(" ".join(lines)) == expected
