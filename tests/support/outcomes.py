"""A pytest plugin that retries failed slow tests, and reports flaky and skipped ones."""

import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Generator
from pathlib import Path

import pytest

from tests.support.deadline import OUT_OF_TIME
from tests.support.requirements import UNSUPPORTED
from tests.support.retry_policy import has_captured_traceback, logged_traceback, reason_not_to_retry
from tests.support.tiers import TIERS

MAX_RETRIED_TESTS = 20
"""More failures than this are no accident, and retrying each would take too long."""

MAX_LISTED_FILES = 6
MAX_SECTION_CHARS = 8000

Report = pytest.TestReport | pytest.CollectReport

_STARTED_WALL = pytest.StashKey[float]()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--require-programs", action="store_true", help="fail tests whose programs are missing"
    )
    parser.addoption(
        "--retry-alone", action="store_true", help="run each failed test again in its own process"
    )
    parser.addoption("--summary-file", type=Path, help="append the flaky and the left-out tests")


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, Report, Report]:
    started_wall = item.stash.setdefault(_STARTED_WALL, call.start)
    report = yield
    if report.failed and call.excinfo:
        # File times come from a coarse clock.
        logged = logged_traceback(item.config._tmp_path_factory.getbasetemp(), started_wall - 0.02)
        if logged:
            report.sections.append(("Traceback of a server", logged))
        has_traceback = bool(logged) or has_captured_traceback(report.caplog + report.capstderr)
        report.no_retry = reason_not_to_retry(item.nodeid, call.excinfo.value, has_traceback)
    return _enforce_programs(item.config, report)


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector) -> Generator[None, Report, Report]:
    return _enforce_programs(collector.config, (yield))


def _enforce_programs(config: pytest.Config, report: Report) -> Report:
    if config.option.require_programs and report.skipped and not hasattr(report, "wasxfail"):
        reason = _skip_reason(report)
        if not reason.startswith((UNSUPPORTED, OUT_OF_TIME)):
            report.outcome, report.longrepr = "failed", f"This test may not be skipped: {reason}"
    return report


def pytest_configure(config: pytest.Config) -> None:
    if not hasattr(config, "workerinput"):
        config.pluginmanager.register(FailurePrinter(config))


class FailurePrinter:
    """Reports each failure at once, because a run that is cut off prints no summary."""

    def __init__(self, config: pytest.Config) -> None:
        self._config = config

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if not report.failed:
            return
        terminal = self._config.pluginmanager.get_plugin("terminalreporter")
        terminal.write(f" {report.nodeid}\n")
        if self._config.option.tier in ("slow", "soak"):
            terminal.write(f"{report.longreprtext}\n")
            for title, text in report.sections:
                terminal.write(f"{title}:\n{text[-MAX_SECTION_CHARS:]}\n")
        terminal.flush()


def _skip_reason(report: Report) -> str:
    return report.longrepr[2].removeprefix("Skipped: ")


@pytest.hookimpl(wrapper=True)
def pytest_runtestloop(session: pytest.Session) -> Generator[None, object, object]:
    """Retry after all other tests have ended, so that the machine is idle."""
    result = yield
    if session.config.option.retry_alone and not hasattr(session.config, "workerinput"):
        _retry(session, session.config.pluginmanager.get_plugin("terminalreporter"))
    return result


def _retry(session: pytest.Session, terminal: pytest.TerminalReporter) -> None:
    failures: dict[str, list[tuple[str, Report]]] = defaultdict(list)
    for category in ("failed", "error"):
        for report in terminal.stats.get(category, ()):
            if report.when != "collect":
                # One shared fixture can fail all tests of its file. That is one failure.
                name = report.fspath if report.when == "setup" else report.nodeid
                failures[name].append((category, report))
    if len(failures) > MAX_RETRIED_TESTS:
        return
    for name, reports in failures.items():
        if reason := max(getattr(report, "no_retry", "") for _, report in reports):
            terminal.write_line(f"\nnot retried, because it shows {reason}: {name}")
            continue
        terminal.write_line(f"\nretrying alone: {name}")
        terminal.flush()
        done = _run_alone(session.config, *(report.nodeid for _, report in reports))
        first = reports[0][1]
        if done.returncode:
            first.sections.append(("Output of the retry", done.stdout + done.stderr))
            continue
        for category, report in reports:
            terminal.stats[category].remove(report)
            if not terminal.stats[category]:
                del terminal.stats[category]
        terminal.stats.setdefault("flaky", []).append(first)
        session.testsfailed -= len(reports)


def _run_alone(config: pytest.Config, *nodeids: str) -> subprocess.CompletedProcess[str]:
    # Without a folder of its own, each retry would delete the files of an earlier run.
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        options = "-q", "--tb=short", "--require-programs", f"--basetemp={folder}"
        command = sys.executable, "-m", "pytest", *options, *dict.fromkeys(nodeids)
        return subprocess.run(command, cwd=config.rootpath, capture_output=True, text=True)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    _report_flaky(terminalreporter)
    _report_skipped(terminalreporter)
    if terminalreporter.config.option.tier == "fast":
        terminalreporter.write_line(f"Slow tests were not run: {TIERS['slow']}")


def _report_flaky(terminal: pytest.TerminalReporter) -> None:
    flaky = terminal.stats.get("flaky", ())
    for report in flaky:
        terminal.section(f"first attempt of {report.nodeid}", "_")
        terminal.write_line(report.longreprtext)
    summarize(terminal, [f"FLAKY {report.nodeid} failed, then passed alone" for report in flaky])


def summarize(terminal: pytest.TerminalReporter, lines: list[str]) -> None:
    """Print lines that CI repeats at its end."""
    for line in lines:
        terminal.write_line(line, yellow=True)
    if file := terminal.config.option.summary_file:
        with file.open("a") as output:
            output.writelines(f"{line}\n" for line in lines)


def _report_skipped(terminal: pytest.TerminalReporter) -> None:
    by_reason: dict[str, Counter[str]] = defaultdict(Counter)
    for report in terminal.stats.get("skipped", ()):
        by_reason[_skip_reason(report)][report.nodeid.partition("::")[0]] += 1
    if by_reason:
        terminal.section("skipped")
    for reason, files in sorted(by_reason.items()):
        terminal.write_line(f"{files.total()} skipped: {reason}", yellow=True)
        for file, count in files.most_common(MAX_LISTED_FILES):
            terminal.write_line(f"    {file} ({count})")
        if len(files) > MAX_LISTED_FILES:
            terminal.write_line(f"    and {len(files) - MAX_LISTED_FILES} more files")
    if not all(reason.startswith(UNSUPPORTED) for reason in by_reason):
        terminal.write_line("packaging/test-deps.sh installs missing programs; most need root.")
