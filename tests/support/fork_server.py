"""Starts the `hearth` command as a fork of a process that has already imported its code.

A new Python process needs half a second of CPU time to import the code, and the tests start
hundreds. A fork behaves like the command: it has its own arguments, environment, streams, signals
and exit code. Calls with a prefix, and calls before `enable`, start a new process.
"""

import atexit
import contextlib
import ctypes
import gc
import importlib
import json
import os
import pkgutil
import signal
import socket
import subprocess
import sys
import sysconfig
import threading
from functools import cache
from pathlib import Path
from typing import IO, Any

from tests.support.paths import SITECUSTOMIZE_DIR
from tests.support.thresholds import lowering

_MAX_REQUEST_BYTES = 1 << 18
_INT_BYTES = 8
"""The size of a process ID or exit code on the pipe."""

_LAZY_IMPORTS = (
    "PIL.Image", "acsylla", "obstore", "psycopg", "pywebpush", "redis.asyncio", "regex",
    "sqlite_utils", "webauthn", "hearth.server.cluster.worker", "hearth.sfu.transport.webrtc",
    "hearth.commands.workers", "hearth.server.backups.apply_recovery",
)  # fmt: skip
"""Large modules that many servers would import at first use.

Leave out `hearth.store.cassandra.heads`: each process must draw its own random version numbers.
"""

_SYSTEM_CA_FILE = os.environ.get("SSL_CERT_FILE")
_SMALL_CA_FILE = Path("/etc/ssl/certs/ISRG_Root_X2.pem")
"""Replaces the system's CA bundle, which takes 0.1 s to parse for each TLS context.

Test servers reach no public host, but the S3 client rejects an empty trust store.
"""

_NO_SYNC_LIBRARY = Path(f"/usr/lib/{sysconfig.get_config_var('MULTIARCH')}/libeatmydata.so")
"""Skips disk flushes in forks and their children. A killed process loses nothing without them."""

_CONSTANTS_VARIABLE = "TESTS_CONSTANTS"

_ACTIVATE = """
import os, sys
os.dup2(int(sys.argv[1]), 3)
if sys.argv[1] != "3":
    os.close(int(sys.argv[1]))
os.environ |= {"LISTEN_PID": str(os.getpid()), "LISTEN_FDS": "1"}
os.execvp(sys.argv[2], sys.argv[2:])
"""
"""Gives a command a listening socket, as systemd does."""

_enabled = False
_server_lock = threading.Lock()
_server: "_ForkServer | None" = None


def enable() -> None:
    """Start commands by forking from now on. The first command starts the parent process."""
    global _enabled
    _enabled = True


def override_constants(values: dict[str, float]) -> dict[str, str]:
    """Return the environment in which a fork has other constants, by their dotted names."""
    return {_CONSTANTS_VARIABLE: json.dumps(values)}


def _apply_constants() -> None:
    for name, value in json.loads(os.environ.get(_CONSTANTS_VARIABLE, "{}")).items():
        module_name, _, constant = name.rpartition(".")
        module = pkgutil.resolve_name(module_name)
        assert hasattr(module, constant), name
        setattr(module, constant, value)


def _without_flushes(env: dict[str, str]) -> dict[str, str]:
    if not _NO_SYNC_LIBRARY.exists():
        return env
    return {"LD_PRELOAD": str(_NO_SYNC_LIBRARY), **env}


class ForkedProcess:
    """A running command, with the part of `subprocess.Popen` that tests use."""

    def __init__(self, life: socket.socket, stdout: IO[str] | None) -> None:
        self._life = life
        self.stdout = stdout
        self.returncode: int | None = None
        self.pid = _read_int(life.recv(_INT_BYTES))

    def poll(self) -> int | None:
        """Return the exit code (negative for a signal), or None while the process runs."""
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.wait(0)
        return self.returncode

    def wait(self, timeout: float | None = None) -> int:
        """Wait for the exit code. Raises subprocess.TimeoutExpired."""
        if self.returncode is None:
            self._life.settimeout(timeout)
            try:
                self.returncode = _read_int(self._life.recv(_INT_BYTES))
            except (TimeoutError, BlockingIOError):
                raise subprocess.TimeoutExpired("hearth", timeout or 0) from None
            self._life.close()
        return self.returncode

    def send_signal(self, number: int) -> None:
        """Send a signal if the process still runs."""
        if self.poll() is None:
            with contextlib.suppress(ProcessLookupError):  # It has just ended.
                os.kill(self.pid, number)

    def kill(self) -> None:
        """Send SIGKILL."""
        self.send_signal(signal.SIGKILL)

    def terminate(self) -> None:
        """Send SIGTERM."""
        self.send_signal(signal.SIGTERM)


def _read_int(data: bytes) -> int:
    if len(data) != _INT_BYTES:
        raise RuntimeError("who waits for the command's end ended itself")
    return int.from_bytes(data, signed=True)


AnyProcess = subprocess.Popen[str] | ForkedProcess


def start(
    words: list[str],
    env: dict[str, str],
    stderr: IO[bytes],
    *,
    stdin: IO[bytes] | None = None,
    stdout: IO[bytes] | None = None,
    prefix: tuple[str, ...] = (),
    program: str = "",
    listener: socket.socket | None = None,
    namespace_pid: int | None = None,
) -> AnyProcess:
    """Start `hearth WORDS`. Without `stdout`, output goes to a pipe.

    The command inherits `listener`, and joins the user and network namespaces of `namespace_pid`.
    `program` is Python source that replaces the command, as in `python -c PROGRAM WORDS`.
    """
    global _server
    pythonpath = filter(None, [str(SITECUSTOMIZE_DIR), env.get("PYTHONPATH")])
    env = {**env, "PYTHONPATH": os.pathsep.join(pythonpath)}
    if _enabled and env.get("SSL_CERT_FILE") == _SYSTEM_CA_FILE and _SMALL_CA_FILE.exists():
        env |= {"SSL_CERT_FILE": str(_SMALL_CA_FILE), "SSL_CERT_DIR": ""}
    passed = [listener.fileno()] if listener else []
    if prefix or not _enabled:
        if namespace_pid:
            prefix = *enter_command(namespace_pid), *prefix
        if passed:
            prefix = sys.executable, "-c", _ACTIVATE, str(*passed), *prefix
        command = [*prefix, *_command_line(program, words)]
        out = subprocess.PIPE if stdout is None else stdout
        return subprocess.Popen(
            command, stdin=stdin, stdout=out, stderr=stderr, text=True, env=env, pass_fds=passed
        )
    with _server_lock:
        _server = _server or _ForkServer()
    env = _without_flushes(env)
    request = {"words": words, "env": env, "cwd": os.getcwd(), "namespace_pid": namespace_pid}
    if program:
        request["program"] = program
    return _server.start(json.dumps(request), stdin, stdout, stderr, passed)


def _command_line(program: str, words: list[str]) -> list[str]:
    if program:
        return [sys.executable, "-c", program, *words]
    return [sys.executable, "-m", "hearth", *words]


def enter_command(pid: int) -> tuple[str, ...]:
    """Return the prefix that runs a program in the user and network namespaces of a process."""
    return "nsenter", "-t", str(pid), "-U", "-n", "--preserve-credentials"


def _enter_namespaces(pid: int) -> None:
    for kind in ("user", "net"):
        with open(f"/proc/{pid}/ns/{kind}", "rb") as namespace:
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), 0):
                raise OSError(ctypes.get_errno(), f"cannot enter the {kind} namespace")


class _ForkServer:
    """The client side of the process that forks."""

    def __init__(self) -> None:
        self._line, far = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        with far:
            self._process = subprocess.Popen(
                [sys.executable, "-m", "tests.support.fork_server", str(far.fileno())],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                pass_fds=[far.fileno()],
                env=_without_flushes(dict(os.environ)),
            )
        atexit.register(self._end)

    def start(
        self,
        request: str,
        stdin: IO[bytes] | None,
        stdout: IO[bytes] | None,
        stderr: IO[bytes],
        passed: list[int],
    ) -> ForkedProcess:
        life, far = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        with contextlib.ExitStack() as stack:
            stack.enter_context(far)
            nothing = stack.enter_context(open(os.devnull, "r+b"))
            pipe: IO[str] | None = None
            if stdout is None:
                read, write = os.pipe()
                pipe, stdout = open(read), stack.enter_context(open(write, "wb"))  # noqa: SIM115
            streams = [item.fileno() for item in (stdin or nothing, stdout, stderr)]
            socket.send_fds(self._line, [request.encode()], [*streams, *passed, far.fileno()])
        return ForkedProcess(life, pipe)

    def _end(self) -> None:
        self._line.close()
        self._process.wait()


def _serve_forks(line: socket.socket) -> dict[str, Any] | None:
    """Fork once for each request. Return it in the fork, and None when the requests end."""
    while True:
        data, descriptors, *_ = socket.recv_fds(line, _MAX_REQUEST_BYTES, 5)
        if not data:
            return None
        if os.fork() == 0:
            break
        for item in descriptors:
            os.close(item)
    # Run between the tests and the command: report its exit code, which only its parent can read.
    line.close()
    *streams, received = descriptors
    life = socket.socket(fileno=received)
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    pid = os.fork()
    if pid:
        for item in streams:
            os.close(item)
        life.send(pid.to_bytes(_INT_BYTES, signed=True))
        _, status = os.waitpid(pid, 0)
        with contextlib.suppress(OSError):
            life.send(os.waitstatus_to_exitcode(status).to_bytes(_INT_BYTES, signed=True))
        os._exit(0)
    life.close()
    for number, item in enumerate(streams):
        os.dup2(item, number)
        os.close(item)
    request = json.loads(data)
    os.chdir(request["cwd"])
    os.environ.clear()
    os.environ.update(request["env"])
    if streams[3:]:
        os.environ |= {"LISTEN_PID": str(os.getpid()), "LISTEN_FDS": "1"}
    if request["namespace_pid"]:
        _enter_namespaces(request["namespace_pid"])
    sys.argv = ["hearth", *request["words"]]
    # A server restarts itself with these.
    sys.orig_argv = _command_line(request.get("program", ""), request["words"])
    return request


def _reap(*_: object) -> None:
    """Wait for ended forks. With SIGCHLD ignored, their CPU time would not be counted."""
    with contextlib.suppress(ChildProcessError):
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass


def _exit_fast(codes: list[int]) -> None:
    """End with the command's exit code, if it has one. Unloading all modules would take 0.08 s."""
    if codes:
        with contextlib.suppress(OSError, ValueError):
            sys.stdout.flush()
            sys.stderr.flush()
            os._exit(codes[0])


def _main() -> None:
    codes: list[int] = []
    atexit.register(_exit_fast, codes)  # It runs after all threads and all other exit handlers.
    gc.disable()
    lowering.install()

    import hearth.server.run  # noqa: F401
    from hearth.cli import main
    from hearth.net.rest import app, static
    from tests.support import crash_injection, fast_hashing, hang_injection, loopback
    from tests.support.memory_metadata import enable_template

    loopback.enforce()
    hang_injection.arm()
    fast_hashing.enable()
    enable_template()
    for name in _LAZY_IMPORTS:
        importlib.import_module(name)
    main.commands = dict(main.commands)  # Import every command once.
    # Read the thousand files of the web client once for all servers.
    static.preload_assets = cache(static.preload_assets)
    static.preload_assets()
    app.StaticRoutes = cache(app.StaticRoutes)
    app.StaticRoutes(static.DIST, bucket=None)
    gc.freeze()
    gc.enable()
    signal.signal(signal.SIGCHLD, _reap)
    if request := _serve_forks(socket.socket(fileno=int(sys.argv[1]))):
        _apply_constants()
        try:
            if program := request.get("program"):
                exec(program, {"__name__": "__main__"})
            else:
                crash_injection.arm()
                main()
        except SystemExit as end:
            if isinstance(end.code, int):
                codes.append(end.code)
            raise


if __name__ == "__main__":
    _main()
