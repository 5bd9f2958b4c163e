"""Generates RESULTS.md, and the figures in the README and the manual, from results.json."""

import re
from collections.abc import Iterable, Sequence
from pathlib import Path
from string import Template
from typing import Any

from perf.support import capacity
from perf.support.harness import PERF, load_results
from perf.support.metrics import HEADLINES, METRICS, SECTIONS
from tests.support.paths import ROOT

Results = dict[str, dict[str, Any]]

PAGE = PERF / "RESULTS.md"
TEMPLATE = PERF / "support/report_template.md"
MANUAL = [ROOT / "README.md", PERF / "CAPACITY.md", *sorted(ROOT.glob("docs/**/*.md"))]

FIGURE = re.compile(r"<!-- figure (\S+) -->.*?<!-- /figure -->", re.DOTALL)
"""A generated part of a page.

It names a metric's key, the table `headlines` or `capacity`, or the `cpus` of the page's figures.
"""

UNMEASURED = "(not measured)"


def write() -> None:
    """Update the pages whose figures have changed."""
    for path, text in render_pages(load_results()).items():
        if path.read_text("utf-8") != text:
            path.write_text(text, "utf-8")


def render_pages(results: Results) -> dict[Path, str]:
    """Return the text that each page should have."""
    manual = {path: fill_figures(path.read_text("utf-8"), results) for path in MANUAL}
    return manual | {PAGE: render_page(results)}


def fill_figures(text: str, results: Results) -> str:
    """Replace the content of every figure marker with the recorded value."""

    def fill(match: re.Match[str]) -> str:
        key = match[1]
        if key == "cpus":
            return f"<!-- figure cpus -->{' and '.join(find_cpus(text, results))}<!-- /figure -->"
        table = {"headlines": _headlines, "capacity": capacity.render}.get(key)
        value = f"\n\n{table(results)}\n\n" if table else _figure(key, results)
        return f"<!-- figure {key} -->{value}<!-- /figure -->"

    return FIGURE.sub(fill, text)


def render_page(results: Results) -> str:
    """Return the Markdown of the results page."""
    sections: dict[str, Results] = {heading: {} for heading in SECTIONS}
    for key, label in METRICS.items():
        if key in results:
            sections[label.area][key] = results[key]
    dates = [row["date"] for row in results.values()]
    return Template(TEMPLATE.read_text("utf-8")).substitute(
        headlines=_headlines(results),
        cpus=" and ".join(sorted({_cpu(results[key]) for key in HEADLINES.keys() & {*results}})),
        sections="\n\n".join(_section(heading, rows) for heading, rows in sections.items() if rows),
        first_date=min(dates),
        last_date=max(dates),
        machines="\n".join(sorted({f"- {row['machine']}" for row in results.values()})),
    )


def _figure(key: str, results: Results) -> str:
    if key not in METRICS:
        raise ValueError(f"{key} is not a figure; choose a key from perf/support/metrics.py")
    if key not in results:
        return UNMEASURED
    value = re.sub(r" \(.*?\)|;.*", "", results[key]["result"])
    return re.sub(r" (?=[×%])", "", f"{value} {METRICS[key].unit}")


def find_cpus(page: str, results: Results) -> list[str]:
    """Return the CPUs on which a page's figures were measured."""
    tables = {"headlines": HEADLINES, "capacity": capacity.INPUTS}
    keys = {key for name in FIGURE.findall(page) for key in tables.get(name, [name])}
    return sorted({_cpu(results[key]) for key in keys & results.keys()})


def _cpu(row: dict[str, Any]) -> str:
    return re.sub(r"^\d+ × |\((R|TM)\)| Processor| @.*", "", row["machine"].partition(",")[0])


def _headlines(results: Results) -> str:
    rows = ((label, _figure(key, results)) for key, label in HEADLINES.items() if key in results)
    return _table(("Measure", "Result"), rows)


def _section(heading: str, results: Results) -> str:
    rows: list[Sequence[str]] = []
    notes: list[str] = []
    for key, row in results.items():
        label = METRICS[key]
        value = row["result"].partition("; ")[0]
        if row["met"] is False:
            value = f"**{value}**"
        if row["note"]:
            notes.append(f"{len(notes) + 1}. {row['note']}")
            value += f" <sup>note {len(notes)}</sup>"
        benchmark = f"`{row['command'].removeprefix('python perf/run.py ')}`"
        cells = label.scenario, label.measure, value, label.unit, row["goal"]
        rows.append((*cells, _cpu(row), benchmark))
    table = _table(("Scenario", "Measure", "Value", "Unit", "Goal", "CPU", "Benchmark"), rows)
    return "\n\n".join([f"## {heading}", table, "\n".join(notes)]).rstrip()


def _table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in (header, ["---"] * len(header), *rows))
