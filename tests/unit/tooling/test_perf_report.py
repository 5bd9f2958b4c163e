"""The benchmark page and chart reflect the recorded results."""

import json
import re
from pathlib import Path

import pytest

from perf.support import chart, harness, report
from perf.support.metrics import METRICS


def test_the_generated_files_are_current() -> None:
    results, hint = harness.load_results(), "run make bench ARGS=--render"
    assert report.PAGE.read_text("utf-8") == report.render_page(results), hint
    assert report.CHART.read_text("utf-8") == report.render_cpu_chart(results), hint


def test_every_area_has_one_section() -> None:
    areas = [area for section in report.SECTIONS.values() for area in section]
    assert sorted(areas) == sorted({label.area for label in METRICS.values()})


def test_every_missed_goal_appears_in_bold_with_its_note() -> None:
    results = harness.load_results()
    for key, row in results.items():
        row.update(result=key, met=False, note=f"Cause of {key}!")
    page = report.render_page(results)
    for key in results:
        assert page.count(f"**{key}**") == page.count(f"Cause of {key}!") == 1, key


def test_rerunning_a_benchmark_removes_its_dagger(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    results = harness.load_results()
    results["push"].update(result="123.45", predates_libraries=True)
    monkeypatch.setattr(harness, "RESULTS", tmp_path / "results.json")
    harness.RESULTS.write_text(json.dumps(results))
    assert "| 123.45 † |" in report.render_page(harness.load_results())

    del results["push"]["predates_libraries"]
    harness.record("push", **results["push"])
    assert "| 123.45 |" in report.render_page(harness.load_results())


def test_bars_are_proportional_and_labels_are_escaped() -> None:
    svg = chart.render_chart("CPU", {"a < b": 1, "c": 2})
    short, long = map(int, re.findall(r'<rect x=.*? width="(\d+)"', svg))
    assert long == 2 * short == chart.PLOT_WIDTH
    assert f'd="M{chart.PLOT_LEFT + short} ' in svg
    assert "a &lt; b" in svg
