"""Tables of expiring counters."""

from hearth.core.counters import _MIN_PRUNE_SIZE, CounterTable, CounterValue


def test_a_large_table_loses_only_its_expired_counts() -> None:
    table = CounterTable()
    table.changed = set()
    for key in range(_MIN_PRUNE_SIZE):
        table.put(key, CounterValue(amount=1, ends=key))
    table.prune(now=_MIN_PRUNE_SIZE - 2)
    assert {*table.rows} == table.changed == {_MIN_PRUNE_SIZE - 1}
