"""The benchmark runner records results, and the pages reflect them."""

from pathlib import Path

import pytest

from perf import run
from perf.support import comparison, harness, report
from perf.support.metrics import HEADLINES, METRICS
from perf.support.registry import SCENARIOS, Benchmark, Result, select_scenarios
from tests.support.requirements import require_program


def test_the_generated_figures_are_current() -> None:
    results = harness.load_results()
    assert results.keys() <= METRICS.keys()
    for path, text in report.render_pages(results).items():
        assert path.read_text("utf-8") == text, "run make tables"


def test_figures_in_prose_follow_the_results() -> None:
    text = "Uses <!-- figure rss -->{}<!-- /figure -->, <!-- figure latency -->{}<!-- /figure -->."
    results = {"latency": {"result": "1.5 (1.0 to 2.0); 9 ms"}}
    assert report.fill_figures(text, results) == text.format(report.UNMEASURED, "1.5×")
    with pytest.raises(ValueError, match="typo is not a figure"):
        report.fill_figures(text.replace("rss", "typo"), results)


def test_a_page_names_the_cpus_of_its_own_figures() -> None:
    text = "Uses <!-- figure rss --><!-- /figure --> on <!-- figure cpus --><!-- /figure -->."
    results = {
        "rss": {"result": "1", "machine": "2 × Intel(R) Xeon(R) Processor @ 2.00GHz, Linux 7"},
        "latency": {"result": "1", "machine": "2 × AMD EPYC, Linux 7"},
    }
    assert "cpus -->Intel Xeon<!--" in report.fill_figures(text, results)


@pytest.mark.slow
def test_every_figure_has_one_benchmark() -> None:
    run.load_scenarios()
    assert sorted(key for entry in SCENARIOS.values() for key in entry.keys) == sorted(METRICS)
    names = select_scenarios(["headline", "rss"])
    assert names.count("rss") == 1
    assert {key for name in names for key in SCENARIOS[name].keys} >= HEADLINES.keys()


def test_every_missed_goal_appears_in_bold_with_its_note() -> None:
    results = harness.load_results()
    for key, row in results.items():
        row.update(result=key, met=False, note=f"Cause of {key}!")
    page = report.render_page(results)
    for key in results:
        assert page.count(f"**{key}**") == page.count(f"Cause of {key}!") == 1, key


def test_a_full_run_records_its_published_figures(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(harness, "RESULTS", tmp_path / "results.json")
    monkeypatch.setattr(report, "PAGE", tmp_path / "RESULTS.md")
    monkeypatch.setattr(report, "MANUAL", [readme := tmp_path / "README.md"])
    report.PAGE.touch()
    readme.write_text("<!-- figure headlines --><!-- /figure -->")
    figures = [Result("rss", "12.5", "", None), Result("diagnostic", "1", "", None)]
    monkeypatch.setitem(SCENARIOS, "fake", Benchmark(lambda scale: figures, ("rss", "acks"), 2))

    run.measure("fake", quick=True, rounds=0, against=None)
    assert harness.load_results() == {}
    with pytest.raises(harness.BenchmarkError, match="no result for acks"):
        run.measure("fake", quick=False, rounds=0, against=None)
    assert {key: row["rounds"] for key, row in harness.load_results().items()} == {"rss": 2}
    assert "| 12.5 MB |" in readme.read_text("utf-8")
    assert "fake" in select_scenarios(["missing"])


def test_a_benchmark_that_fails_or_hangs_does_not_stop_the_others(tmp_path: Path) -> None:
    scripts = ["exit 1", "kill -9 $$", f"touch {tmp_path}/ran"]
    assert run.measure_each(scripts, ["sh", "-c"], timeout_s=60) == scripts[:2]
    assert (tmp_path / "ran").exists()
    assert run.measure_each(["2", "3"], ["sleep"], timeout_s=0) == ["2", "3"]


def test_a_comparison_shows_both_commits_and_a_busy_machine() -> None:
    ours = [Result("rss", "1.0 (0.5 to 9.0), 7; x", "", True), Result("rss", "2.0, 9", "", False)]
    merged = comparison.merge_rounds(ours, [{"rss": "4.0"}, {"rss": "none"}], "abc", busy=True)
    assert merged.met is False
    assert merged.result == "1.5 (1.0 to 2.0), 8 (7 to 9)"
    assert merged.detail["against"].items() >= {"result": "4.0 / none", "busy": True}.items()


@pytest.mark.slow
def test_a_comparison_needs_a_commit() -> None:
    require_program("git")
    with pytest.raises(harness.BenchmarkError, match="no-such-branch is not a commit"):
        comparison.prepare("no-such-branch")
