"""Each mutant of `make mutate` weakens one part of one guard, and only while it is active."""

import sqlite3
from contextlib import closing

import pytest

from tests.mutation import clauses
from tests.mutation.guards import Mutant, instrument
from tests.mutation.switches import BUILTIN_NAME, Switches

SOURCE = """
def post(size=0, count=0, joined=True, open=True, muted=False, owner=False, name="a", seen=True):
    if size > 3 or count >= 3:
        raise KeyError
    if not (joined and open):
        raise KeyError
    if muted and not owner:
        raise KeyError
    require_name(name)
    if not can_view(seen):
        return False
    return True
"""
HELPERS = {"require_name": {"a": 1}.__getitem__, "can_view": bool}
ALLOWED_BY = {
    "`size > 3` is off by one": [{"size": 4}],
    "`size > 3` is never true": [{"size": 4}, {"size": 5}],
    "`count >= 3` is off by one": [{"count": 3}],
    "`count >= 3` is never true": [{"count": 3}, {"count": 4}],
    "`joined` is always true": [{"joined": False}],
    "`open` is always true": [{"open": False}],
    "`muted and (not owner)` is never true": [{"muted": True}],
    "ignore `require_name(name)`": [{"name": ""}],
    "`can_view(seen)` is always true": [{"seen": False}],
}


@pytest.mark.parametrize("change", ALLOWED_BY)
def test_a_mutant_allows_exactly_the_calls_that_trip_it(change: str) -> None:
    mutants: list[Mutant] = []
    code = compile(instrument("example.py", SOURCE, mutants), "example.py", "exec")
    assert [mutant.change for mutant in mutants] == [*ALLOWED_BY]
    switches, number = Switches(bytearray(len(mutants))), [*ALLOWED_BY].index(change)
    module = {BUILTIN_NAME: switches, **HELPERS}
    exec(code, module)

    def is_allowed(arguments: dict, active: int | None) -> bool:
        switches.reset(active)
        try:
            return module["post"](**arguments)
        except KeyError:
            return False

    assert is_allowed({"size": 3, "count": 2, "muted": True, "owner": True}, number)
    assert switches.tripped() == []
    for arguments in (call for calls in ALLOWED_BY.values() for call in calls):
        expected = arguments in ALLOWED_BY[change]
        assert not is_allowed(arguments, None)
        assert (number in switches.tripped()) == expected
        assert is_allowed(arguments, number) == expected


CLAUSES = '''
LIVE = "deleted = 0"
QUERY = (
    f"SELECT id FROM rooms WHERE {LIVE} AND (owner = ? OR name = 'A AND B')"
    " AND id BETWEEN 1 AND 4 ORDER BY id"
)

def enter(member=True, banned=False, owner=False, invited=True, name=""):
    """WHERE this is a docstring, it has no clauses."""
    is_welcome = owner or (invited and not banned)
    if not member:
        return None
    return [name or "guest" for _ in "1" if is_welcome]
'''
ROOMS = [(1, 0, 7, ""), (2, 1, 7, ""), (3, 0, 8, "A AND B"), (4, 0, 8, ""), (5, 0, 7, "")]
ROWS_WITHOUT = {
    None: [1, 3],
    "SQL `{LIVE}` is always true": [1, 2, 3],
    "SQL `owner = ?` is never true": [3],
    "SQL `name = 'A AND B'` is never true": [1],
    "SQL `(owner = ? OR name = 'A AND B')` is always true": [1, 3, 4],
    "SQL `id BETWEEN 1 AND 4` is always true": [1, 3, 5],
}
CHANGED_CALLS = {
    "`owner` is never true": {"owner": True, "banned": True},
    "`invited` is always true": {"invited": False},
    "`banned` is never true": {"banned": True},
    "`member` is always true": {"member": False},
    "`is_welcome` is always true": {"invited": False},
}


def load_clauses(change: str | None) -> tuple[dict, Switches]:
    mutants: list[Mutant] = []
    code = compile(clauses.instrument("example.py", CLAUSES, mutants), "example.py", "exec")
    changes = [mutant.change for mutant in mutants]
    assert changes == [*filter(None, ROWS_WITHOUT), *CHANGED_CALLS]
    switches = Switches(bytearray(len(mutants)))
    module = {BUILTIN_NAME: switches}
    exec(code, module)
    switches.reset(changes.index(change) if change else None)
    return module, switches


@pytest.mark.parametrize("change", ROWS_WITHOUT)
def test_a_clause_is_dropped_from_a_query_that_was_built_at_import(change: str | None) -> None:
    module, switches = load_clauses(change)
    with closing(sqlite3.connect(":memory:")) as database:
        database.execute("CREATE TABLE rooms (id, deleted, owner, name)")
        database.executemany("INSERT INTO rooms VALUES (?, ?, ?, ?)", ROOMS)
        rows = database.execute(switches.rewrite(module["QUERY"]), [7])
        assert [id for (id,) in rows] == ROWS_WITHOUT[change]


@pytest.mark.parametrize("change", CHANGED_CALLS)
def test_a_clause_is_dropped_from_a_condition(change: str) -> None:
    original = load_clauses(None)[0]["enter"]
    mutated = load_clauses(change)[0]["enter"]
    assert mutated() == original() == ["guest"]
    assert mutated(**CHANGED_CALLS[change]) != original(**CHANGED_CALLS[change])
