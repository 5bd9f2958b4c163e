"""Each size above which the server takes another path is declared, so that tests can lower it."""

import ast

import pytest

from tests.support.paths import ROOT
from tests.support.thresholds.candidates import (
    Module,
    find_bare_sizes,
    find_candidates,
    find_constants_by_name,
    parse_package,
)
from tests.support.thresholds.lowering import PATTERNS, find_pattern

TABLE = "tests/support/thresholds/table.py"


@pytest.fixture(scope="module")
def modules() -> list[Module]:
    return parse_package(ROOT / "hearth")


def test_each_size_is_declared(modules: list[Module]) -> None:
    undeclared = sorted(name for name in find_candidates(modules) if not find_pattern(name))
    assert not undeclared, (
        f"Does the server take another path above {undeclared}? Then give it a conventional name,"
        f" such as BATCH_SIZE or MAX_CACHED_USERS, or add it to LOWERED in {TABLE}."
        " Otherwise, add it to OTHER_NUMBERS there."
    )


def test_each_size_has_a_name(modules: list[Module]) -> None:
    places = [
        f"{module.name}:{line}"
        for module in modules
        if not find_pattern(f"{module.name}.")  # The table exempts some modules as a whole.
        for line in find_bare_sizes(module)
    ]
    assert not places, f"Make the numbers at {places} module constants, so tests can lower them."


def test_each_pattern_is_needed(modules: list[Module]) -> None:
    needed = {find_pattern(name) for name in find_constants_by_name(modules)}
    unused = sorted(set(PATTERNS) - needed)
    assert not unused, f"No constant needs {unused} any more. Remove that from {TABLE}."


def module_of(name: str, source: str) -> Module:
    return Module(name, source, ast.parse(source))


@pytest.mark.parametrize(
    ("use", "is_candidate"),
    [
        ("if len(rows) > N: scan()", True),
        ("is_full = len(rows) == N", True),
        ("rows[:N]", True),
        ("read(N)", True),
        ("def read(limit=N): ...", True),
        ("f'LIMIT {N}'", True),
        ("read(sizes.N)", True),
        ("if len(rows) > N: raise TooMany", False),
        ("Annotated[int, Meta(le=N)]", False),
        ("kind == N", False),
        ("flags & N", False),
    ],
)
def test_candidates_are_found_by_their_use(use: str, is_candidate: bool) -> None:
    user = module_of("user", f"from hearth import sizes\nfrom hearth.sizes import N\n{use}")
    candidates = find_candidates([module_of("sizes", "N = 1 << 10"), user])
    assert candidates == ({"sizes.N"} if is_candidate else set())


@pytest.mark.parametrize(
    ("source", "lines"),
    [
        ("if len(rows) > 2 * 500: scan()", [1]),
        ("range(0, len(rows), 100)", [1]),
        ("batched(rows, 100)", [1]),
        ("read(limit=1000)", [1]),
        ("def read(page_size=1000): ...", [1]),
        ("'SELECT id FROM users LIMIT 500'", [1]),
        ("if len(rows) > 1000: raise TooMany", []),
        ("range(1000)", []),
        ("len(key) == 32", []),
    ],
)
def test_bare_sizes_are_found(source: str, lines: list[int]) -> None:
    assert [*find_bare_sizes(module_of("any", source))] == lines
