"""Ranks the rows of the `wide` benchmark, worst first."""

from collections.abc import Callable, Iterator

from perf.support.wide.rows import Row

Rows = dict[str, list[Row]]
"""The rows of each part."""

Measure = Callable[[Row], float]

RANKINGS: dict[str, Measure] = {
    "CPU": lambda row: row.large.cpu_ms,
    "Growth in CPU": lambda row: row.cpu_growth,
    "Growth in memory": lambda row: row.memory_growth,
    "Longest stall": lambda row: row.stall_ms,
    "Further SQL statements": lambda row: row.large.statements - row.usual.statements,
}


def rank(rows: Rows, measure: Measure) -> list[Row]:
    """Return all rows, worst first. Each name starts with its part."""
    named = [row._replace(name=f"{part} {row.name}") for part in rows for row in rows[part]]
    return sorted(named, key=measure, reverse=True)


def format_row(row: Row) -> str:
    """Return a row's figures, at the usual size and then the large one."""
    usual, large = row.usual, row.large
    cpu = f"CPU {usual.cpu_ms:6.0f} → {large.cpu_ms:6.0f} ms {row.cpu_growth:5.1f}×"
    memory = f"memory {usual.memory_mb:4.0f} → {large.memory_mb:4.0f} MB {row.memory_growth:4.1f}×"
    sql = f"SQL {usual.statements:4} → {large.statements:5}"
    return f"  {cpu}  {memory}  stall {row.stall_ms:4.0f} ms  {sql}  {row.name}"


def format_rankings(rows: Rows, count: int) -> Iterator[str]:
    """Yield the lines that list the worst cases by each measure."""
    for title, measure in RANKINGS.items():
        yield title
        yield from map(format_row, rank(rows, measure)[:count])
