"""The benchmark harness: processes, CPU and memory use, the load generator, and results."""

from __future__ import annotations

import json
import os
import platform
import select
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from types import TracebackType
from typing import Any, Self

from tests.support.paths import ROOT

PERF = ROOT / "perf"
BUILD = PERF / ".build"
RESULTS = PERF / "results.json"

CORES = sorted(os.sched_getaffinity(0))
SERVER_CORE, LOAD_CORE = CORES[0], CORES[-1]


class BenchmarkError(Exception):
    """The measurement did not do what it should. Nothing is recorded."""


# ---- processes ----


def compile_program(name: str, *, tls: bool = False) -> Path:
    """Compile perf/c/NAME.c and NAME/ if needed, and return the binary."""
    source, program = PERF / "c" / f"{name}.c", BUILD / (f"{name}-tls" if tls else name)
    newest = max(item.stat().st_mtime for item in (source, *source.with_suffix("").glob("*.h")))
    if not program.exists() or program.stat().st_mtime < newest:
        compiler = shutil.which("gcc") or shutil.which("cc")
        if compiler is None:
            raise BenchmarkError("a C compiler is needed: apt-get install gcc")
        BUILD.mkdir(exist_ok=True)
        command = [compiler, "-std=gnu11", "-O2", "-Wall", "-Wextra", "-o", str(program)]
        openssl = ["-DTLS=1", "-lssl", "-lcrypto"] if tls else []
        subprocess.run([*command, str(source), "-lm", *openssl], check=True)
    return program


def module_command(module: str, *args: object) -> list[str]:
    """Return the command that runs a module of this checkout, even if another one is installed."""
    return ["env", f"PYTHONPATH={ROOT}", sys.executable, "-P", "-m", module, *map(str, args)]


def cache_dir() -> Path:
    """Return the directory for generated data that checkouts share."""
    given = os.environ.get("HEARTH_PERF_CACHE")
    return Path(given) if given else Path.home() / ".cache" / "hearth-perf"


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


def descendants(pid: int) -> list[int]:
    """Return the IDs of a process and its living descendants."""
    found = [pid]
    for parent in found:
        for task in Path(f"/proc/{parent}/task").glob("*/children"):
            try:
                found += map(int, task.read_text().split())
            except OSError:
                continue
    return found


def run_isolated(command: list[str], timeout_s: float) -> bool:
    """Return whether a command succeeds in time. Kill what is left of its process group."""
    with subprocess.Popen(command, start_new_session=True) as child:
        try:
            return child.wait(timeout_s) == 0
        except subprocess.TimeoutExpired:
            progress(f"  timed out after {timeout_s:.0f} s")
            return False
        finally:
            child.send_signal(signal.SIGINT)  # If it still runs, let it stop its servers.
            with suppress(subprocess.TimeoutExpired):
                child.wait(20)
            with suppress(ProcessLookupError):
                os.killpg(child.pid, signal.SIGKILL)


def cpu_ns(pid: int) -> int:
    """Return the CPU time of a process and its children, from the scheduler's clock."""
    total = 0
    for item in descendants(pid):
        try:
            total += time.clock_gettime_ns((~item << 3) | 2)  # clock_getcpuclockid(3)
        except OSError:
            continue
    return total


def rss_bytes(pid: int, kind: str = "VmRSS") -> int:
    """Return the memory of a process and its children. `RssAnon` leaves out mapped files."""
    total = 0
    for item in descendants(pid):
        for line in Path(f"/proc/{item}/status").read_text().splitlines():
            if line.startswith(f"{kind}:"):
                total += int(line.split()[1]) * 1024
    return total


class PinnedProcess:
    """A pinned child process. Leaving the `with` block ends it by its ID."""

    def __init__(self, command: list[str], *cores: int, **options: Any) -> None:
        self.command = command
        self.child = subprocess.Popen(
            ["taskset", "-c", ",".join(map(str, cores)), *command],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            bufsize=1,
            **options,
        )
        self.pid = self.child.pid

    def line(self, seconds: float) -> str:
        """Return the next printed line. Raise BenchmarkError after the timeout."""
        assert self.child.stdout is not None
        poller = select.poll()  # `select` fails once this process has a thousand connections.
        poller.register(self.child.stdout, select.POLLIN)
        text = self.child.stdout.readline() if poller.poll(1000 * seconds) else ""
        if not text:
            code = self.child.poll()
            raise BenchmarkError(
                f"no answer in {seconds:.0f} s (exit {code}): {' '.join(self.command)}"
            )
        return text.strip()

    def stop(self, seconds: float = 15) -> int:
        if self.child.poll() is None:
            self.child.send_signal(signal.SIGTERM)
            try:
                self.child.wait(seconds)
            except subprocess.TimeoutExpired:
                self.child.kill()
                self.child.wait()
        for pipe in (self.child.stdin, self.child.stdout):
            if pipe is not None:
                pipe.close()
        return self.child.returncode

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        at: TracebackType | None,
    ) -> None:
        self.stop()


class Server(PinnedProcess):
    """A server on the server core.

    It is ready when it prints "ready http://…", or else when its port accepts connections.
    `ready_seconds` counts from `begun`.
    """

    uses_tls = False

    def __init__(
        self,
        name: str,
        command: list[str],
        port: int,
        speaks: bool = True,
        cores: Sequence[int] = (SERVER_CORE,),
        host: str = "127.0.0.1",
        **options: Any,
    ) -> None:
        self.begun = time.monotonic()
        super().__init__(command, *cores, **options)
        self.name, self.host, self.port = name, host, port
        try:
            while speaks and not self.line(60).startswith("ready http"):
                pass
            if not speaks:
                self.reach(self.begun + 60)
        except BenchmarkError:
            self.stop()
            raise
        self.ready_seconds = time.monotonic() - self.begun

    def reach(self, until: float) -> None:
        while time.monotonic() < until and self.child.poll() is None:
            try:
                socket.create_connection((self.host, self.port), 5).close()
                return
            except ConnectionRefusedError:
                time.sleep(0.05)
        raise BenchmarkError(f"{self.name} does not accept: {' '.join(self.command)}")

    def kill(self) -> None:
        """Kill the server (SIGKILL)."""
        self.child.kill()
        self.child.wait()

    def cpu_ns(self) -> int:
        return cpu_ns(self.pid)

    def rss_bytes(self) -> int:
        return rss_bytes(self.pid)


class LoadGenerator(PinnedProcess):
    """A load generator for one server. c/load.c describes its commands."""

    def __init__(self, server: Server, *cores: int) -> None:
        command = [str(compile_program("load", tls=server.uses_tls)), server.host, str(server.port)]
        super().__init__(command, *(cores or (LOAD_CORE,)))
        self.server = server

    def ask(self, command: str, within: float = 120, **values: object) -> dict[str, Any]:
        """Send one command and return the answer. Raise BenchmarkError if it is not ok."""
        pairs = "".join(f" {key}={value}" for key, value in values.items())
        assert self.child.stdin is not None
        self.child.stdin.write(f"{command}{pairs}\n")
        answer = json.loads(self.line(within + 30))
        if not answer["ok"]:
            raise BenchmarkError(f"{self.server.name}: {command}{pairs}: {json.dumps(answer)}")
        return answer

    def open(self, n: int, tokens: Path, wait: float = 120, **values: object) -> dict[str, Any]:
        return self.ask("open", wait, n=n, tokens=tokens, wait=wait, **values)

    def run(self, wait: float = 120, **values: object) -> dict[str, Any]:
        """Run the load, add the server's CPU time as `cpu_us`, and check the counts."""
        seconds = float(str(values.get("seconds", 0)))
        before = self.server.cpu_ns()
        response = self.ask("run", wait + seconds, wait=wait, **values)
        response["cpu_us"] = (self.server.cpu_ns() - before) / 1000
        wanted = response["messages"] * int(str(values.get("expect", 0)))
        if response["deliveries"] != wanted:
            raise BenchmarkError(
                f"{self.server.name}: {response['deliveries']} deliveries, not {wanted}"
            )
        return response


def evict_page_cache(place: Path) -> None:
    """Remove files that nobody has open from the page cache. Programs stay there."""
    os.sync()
    files = [path for path in place.rglob("*") if path.is_file()]
    for path in files:
        file = os.open(path, os.O_RDONLY)
        os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
        os.close(file)
    largest = str(max(files, key=lambda path: path.stat().st_size))
    command = ["fincore", "--bytes", "--noheadings", "--output", "RES", largest]
    left = int(subprocess.run(command, check=True, capture_output=True, text=True).stdout)
    if left > 1 << 20:
        raise BenchmarkError(f"{left} bytes of {largest} stay in the page cache")


# ---- results ----


def median(values: list[float]) -> float:
    return statistics.median(values)


def format_spread(values: list[float], digits: int = 2) -> str:
    """Return median and range, as in RESULTS.md."""
    low, high = min(values), max(values)
    if len(values) == 1:
        return f"{low:.{digits}f}"
    return f"{median(values):.{digits}f} ({low:.{digits}f} to {high:.{digits}f})"


def rotate_order(count: int, names: list[str]) -> list[list[str]]:
    """Return the order of each round: all names, starting with another one each time."""
    return [names[i % len(names) :] + names[: i % len(names)] for i in range(count)]


def describe_machine() -> str:
    model = "unknown CPU"
    for line in Path("/proc/cpuinfo").read_text().splitlines():
        if line.startswith("model name"):
            model = line.split(":", 1)[1].strip()
            break
    python = platform.python_version()
    return f"{len(CORES)} × {model}, Linux {platform.release()}, Python {python}"


# ---- results ----


def load_results() -> dict[str, Any]:
    return json.loads(RESULTS.read_text()) if RESULTS.exists() else {}


def record(name: str, **fields: object) -> None:
    """Store one result, keeping its note unless it now meets its goal."""
    rows = load_results()
    old: dict[str, Any] = {} if fields["met"] else rows.get(name, {})
    rows[name] = {"note": old.get("note", ""), **fields}
    RESULTS.write_text(json.dumps(rows, indent=1, ensure_ascii=False) + "\n")


def annotate(name: str, note: str) -> None:
    rows = load_results()
    if name not in rows:
        raise BenchmarkError(f"{name} has no result to put a note on")
    rows[name]["note"] = note
    RESULTS.write_text(json.dumps(rows, indent=1, ensure_ascii=False) + "\n")


def progress(text: str) -> None:
    print(text, flush=True, file=sys.stderr)
