"""Each mutant of `make mutate` weakens one part of one guard, and only while it is active."""

import pytest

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
