"""Starts the servers to compare: Hearth, a minimal C program, bare aiohttp and InspIRCd."""

from __future__ import annotations

import os
import shutil
import sys
from pathlib import Path

from perf.support.harness import (
    BUILD,
    CORES,
    BenchmarkError,
    Server,
    compile_program,
    free_port,
    module_command,
)
from tests.support.harness import METRICS_TOKEN
from tests.support.integration.tls import ending_in
from tests.support.paths import ROOT


def _environment() -> dict[str, str]:
    """Return Hearth's environment: raised rate limits, and bytecode in a folder of its own."""
    ours = {
        "HEARTH_LIMITS_SCALE": "1000000",
        # Links in the messages of a measurement lead to real hosts.
        "HEARTH_PREVIEWS_ENABLED": "false",
        # With old data, a missed backup would begin a minute into a measurement.
        "HEARTH_BACKUPS_LOCAL": "false",
        "HEARTH_METRICS_TOKEN": METRICS_TOKEN,
        "PYTHONPYCACHEPREFIX": str(BUILD / "bytecode"),
        # Import the modules of this checkout, whatever is installed.
        "PYTHONPATH": str(ROOT),
    }
    return {k: v for k, v in os.environ.items() if k != "PYTHONDONTWRITEBYTECODE"} | ours


def hearth(data: Path, **more: str) -> Server:
    """Start Hearth with all features, raised rate limits and no saved sessions."""
    (data / "sessions").unlink(missing_ok=True)
    return hearth_at(free_port(), data, more)


def hearth_at(port: int, data: Path, settings: dict[str, str]) -> Server:
    """Start Hearth on its data as it is, for example after a crash."""
    command = [str(Path(sys.executable).parent / "hearth"), "serve"]
    command += ["--data", str(data), "--listen", f"127.0.0.1:{port}"]
    BUILD.mkdir(exist_ok=True)
    with (BUILD / "hearth.log").open("ab") as log:
        return Server("hearth", command, port, stderr=log, env=_environment() | settings)


def _create_certificate() -> Path:
    """Return a file with a self-signed certificate and its P-256 key."""
    file = BUILD / "server.pem"
    file.write_bytes(ending_in(60))
    file.chmod(0o600)
    return file


def hearth_with_tls(data: Path) -> Server:
    pem = str(_create_certificate())
    server = hearth(data, HEARTH_TLS_CERTIFICATE=pem, HEARTH_TLS_KEY=pem)
    server.uses_tls = True
    return server


def hearth_with_workers(data: Path, workers: int, module: str = "hearth", **more: str) -> Server:
    """Start Hearth with several workers on all cores."""
    for saved in data.glob("sessions*"):  # Each worker of an earlier round has left one.
        saved.unlink()
    port = free_port()
    command = module_command(module, "serve", "--data", data, "--listen", f"127.0.0.1:{port}")
    environment = _environment() | {"HEARTH_SERVER_WORKERS": str(workers)} | more
    with (BUILD / "hearth.log").open("ab") as log:
        return Server("hearth", command, port, stderr=log, env=environment, cores=CORES)


def instrumented(data: Path, module: str = "perf.support.instrumented_server") -> Server:
    """Start Hearth with a timer that records event loop stalls."""
    (data / "sessions").unlink(missing_ok=True)
    port = free_port()
    with (BUILD / "hearth.log").open("ab") as log:
        command = module_command(module, data, port)
        return Server("watched", command, port, stderr=log, env=_environment())


def c_baseline(frame: Path | None = None) -> Server:
    port = free_port()
    return Server(
        "c", [str(compile_program("floor")), str(port), *([str(frame)] if frame else [])], port
    )


def bare_aiohttp() -> Server:
    """Start a server that only stores posts, with an empty log on the same disk as Hearth's."""
    port, folder = free_port(), BUILD / "bare"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    command = module_command("perf.support.bare_server", folder, port)
    return Server("bare", command, port, speaks=False, env=_environment())


INSPIRCD_CONFIG = """
<server name="irc.local" description="perf" network="perf" id="97K">
<admin name="perf" nick="perf" email="perf@localhost">
<bind address="127.0.0.1" port="{port}" type="clients" hook="websocket" sslprofile="perf">
<connect allow="*" timeout="60" pingfreq="3600" threshold="100000" commandrate="1000000"
  fakelag="no" resolvehostnames="no" useident="no" hardsendq="64M" softsendq="64M" recvq="1M"
  localmax="100000" globalmax="100000" limit="100000" maxchans="10">
<class name="none" commands="">
<files motd="{motd}">
<dns server="127.0.0.1" timeout="1">
<pid file="{pid}">
<options defaultmodes="t" splitwhois="no" syntaxhints="no">
<performance softlimit="100000" somaxconn="4096" netbuffersize="65534" quietbursts="yes">
<limits maxline="512">
<module name="sha1">
<module name="ssl_gnutls">
<module name="websocket">
<sslprofile name="perf" provider="gnutls" certfile="{pem}" keyfile="{pem}" dhfile=""
  requestclientcert="no" outrecsize="16384">
<websocket defaultmode="text">
<wsorigin allow="https://localhost">
"""


def inspircd() -> Server:
    """Start inspircd with its TLS and WebSocket modules, and without flood and address limits."""
    program = shutil.which("inspircd") or shutil.which("inspircd", path="/usr/sbin:/usr/bin")
    if program is None:
        raise BenchmarkError("inspircd is needed: apt-get install inspircd")
    port, place = free_port(), BUILD / "inspircd"
    place.mkdir(parents=True, exist_ok=True)
    (place / "motd").write_text("perf\n")
    config = place / "inspircd.conf"
    paths = {"motd": place / "motd", "pid": place / "pid", "pem": _create_certificate()}
    config.write_text(INSPIRCD_CONFIG.format(port=port, **paths))
    command = [program, "--nofork", "--nolog", "--runasroot", f"--config={config}"]
    # InspIRCd enables core dumps, and can crash when it stops.
    command = ["prlimit", "--core=0", *command]
    server = Server("inspircd", command, port, speaks=False)
    server.uses_tls = True
    return server
