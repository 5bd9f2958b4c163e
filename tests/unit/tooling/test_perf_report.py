"""The benchmark page and chart reflect the recorded results."""

import json
import re
from pathlib import Path

import pytest

from perf.support import chart, comparison, harness, report
from perf.support.metrics import METRICS
from perf.support.registry import Result
from tests.support.requirements import require_program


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


def test_a_comparison_shows_both_commits_and_a_busy_machine() -> None:
    ours = [Result("rss", "1.0 (0.5 to 9.0), 7; x", "", True), Result("rss", "2.0, 9", "", False)]
    merged = comparison.merge_rounds(ours, [{"rss": "4.0"}, {"rss": "none"}], "abc", busy=True)
    assert merged.met is False
    results = harness.load_results()
    results["rss"].update(result=merged.result, detail=merged.detail, command="--against", rounds=2)
    row = "| abc | 4.0 / none | 1.5 (1.0 to 2.0), 8 (7 to 9) | MB | 2 | busy |"
    assert row in report.render_page(results)


@pytest.mark.slow
def test_a_comparison_needs_a_commit() -> None:
    require_program("git")
    with pytest.raises(harness.BenchmarkError, match="no-such-branch is not a commit"):
        comparison.prepare("no-such-branch")


def test_bars_are_proportional_and_labels_are_escaped() -> None:
    svg = chart.render_chart("CPU", {"a < b": 1, "c": 2})
    short, long = map(int, re.findall(r'<rect x=.*? width="(\d+)"', svg))
    assert long == 2 * short == chart.PLOT_WIDTH
    assert f'd="M{chart.PLOT_LEFT + short} ' in svg
    assert "a &lt; b" in svg
