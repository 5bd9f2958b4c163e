"""Starts the servers to compare: Hearth, the minimal programs, inspircd and ejabberd."""

from __future__ import annotations

import os
import shutil
import sqlite3
import sys
from contextlib import closing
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
from tests.support.paths import ROOT


def _environment() -> dict[str, str]:
    """Return Hearth's environment: raised rate limits, and bytecode in a folder of its own."""
    ours = {
        "HEARTH_LIMITS_SCALE": "1000000",
        # Links in the messages of a measurement lead to real hosts.
        "HEARTH_PREVIEWS_ENABLED": "false",
        "PYTHONPYCACHEPREFIX": str(BUILD / "bytecode"),
        # Import the modules of this checkout, whatever is installed.
        "PYTHONPATH": str(ROOT),
    }
    return {k: v for k, v in os.environ.items() if k != "PYTHONDONTWRITEBYTECODE"} | ours


def hearth(data: Path, **more: str) -> Server:
    """Start Hearth with all features, raised rate limits and no saved sessions."""
    (data / "sessions").unlink(missing_ok=True)
    port = free_port()
    command = [str(Path(sys.executable).parent / "hearth"), "serve"]
    command += ["--data", str(data), "--listen", f"127.0.0.1:{port}"]
    BUILD.mkdir(exist_ok=True)
    with (BUILD / "hearth.log").open("ab") as log:
        return Server("hearth", command, port, stderr=log, env=_environment() | more)


def hearth_with_workers(data: Path, hosts: list[str], workers: int) -> Server:
    """Start Hearth with several workers on several addresses and all cores."""
    for saved in data.glob("sessions*"):  # Each worker of an earlier round has left one.
        saved.unlink()
    port = free_port()
    listen = [word for host in hosts for word in ("--listen", f"{host}:{port}")]
    command = [str(Path(sys.executable).parent / "hearth"), "serve", "--data", str(data), *listen]
    environment = _environment() | {"HEARTH_SERVER_WORKERS": str(workers)}
    with (BUILD / "hearth.log").open("ab") as log:
        return Server("hearth", command, port, stderr=log, env=environment, cores=CORES)


def instrumented(data: Path) -> Server:
    """Start Hearth with a timer that records event loop stalls."""
    (data / "sessions").unlink(missing_ok=True)
    port = free_port()
    with (BUILD / "hearth.log").open("ab") as log:
        command = module_command("perf.support.instrumented_server", data, port)
        return Server("watched", command, port, stderr=log, env=_environment())


def c_baseline(frame: Path | None = None) -> Server:
    port = free_port()
    return Server(
        "c", [str(compile_program("floor")), str(port), *([str(frame)] if frame else [])], port
    )


def plain(frame: Path) -> Server:
    port = free_port()
    return Server("plain", module_command("perf.peers.plain_protocol", port, frame), port)


def durable(frame: Path, sessions_per_channel: int) -> Server:
    port, log = free_port(), BUILD / "durable"
    shutil.rmtree(log, ignore_errors=True)
    command = module_command("perf.peers.durable_protocol", port, frame, log, sessions_per_channel)
    return Server("durable", command, port)


def empty() -> Server:
    port = free_port()
    return Server("empty", module_command("perf.peers.empty_server", port), port)


INSPIRCD_CONFIG = """
<server name="irc.local" description="perf" network="perf" id="97K">
<admin name="perf" nick="perf" email="perf@localhost">
<bind address="127.0.0.1" port="{port}" type="clients">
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
"""


def inspircd() -> Server:
    """Start inspircd without flood limits, address limits and modules."""
    program = shutil.which("inspircd") or shutil.which("inspircd", path="/usr/sbin:/usr/bin")
    if program is None:
        raise BenchmarkError("inspircd is needed: apt-get install inspircd")
    port, place = free_port(), BUILD / "inspircd"
    place.mkdir(parents=True, exist_ok=True)
    (place / "motd").write_text("perf\n")
    config = place / "inspircd.conf"
    config.write_text(INSPIRCD_CONFIG.format(port=port, motd=place / "motd", pid=place / "pid"))
    command = [program, "--nofork", "--nolog", "--runasroot", f"--config={config}"]
    return Server("inspircd", command, port, speaks=False)


EJABBERD_CONFIG = """
hosts: [localhost]
loglevel: warning
default_db: {store}
sql_type: sqlite
sql_database: "{place}/archive.db"
auth_method: [anonymous]
anonymous_protocol: sasl_anon
allow_multiple_connections: true
listen:
  - port: {port}
    ip: 127.0.0.1
    module: ejabberd_c2s
    max_stanza_size: 65536
    shaper: none
    starttls: false
    zlib: false
modules:
  mod_disco: {{}}
  mod_mam:
    db_type: {store}
    default: never
  mod_muc:
    db_type: mnesia
    host: conference.localhost
    access: all
    access_create: all
    access_persistent: all
    history_size: 0
    max_users: 100000
    max_users_admin_threshold: 100000
    max_user_conferences: 100
    min_message_interval: 0
    min_presence_interval: 0
    default_room_options:
      mam: true
      max_users: 100000
      presence_broadcast: [moderator]
"""


def ejabberd(store: str = "sql") -> Server:
    """Start ejabberd with one archived room. `store` is `mnesia`, or `sql` for SQLite.

    Only moderators are told about arrivals: otherwise 1,000 users cause half a million presences
    before the measurement.
    """
    erl = shutil.which("erl")
    code = sorted(Path("/usr/lib").glob("*/ejabberd-*/ebin"))
    if erl is None or not code:
        raise BenchmarkError("ejabberd is needed: apt-get install ejabberd erlang-p1-sqlite3")
    port, place = free_port(), BUILD / "ejabberd"
    shutil.rmtree(place, ignore_errors=True)
    place.mkdir(parents=True)
    (place / "ejabberd.yml").write_text(EJABBERD_CONFIG.format(port=port, place=place, store=store))
    with closing(sqlite3.connect(place / "archive.db")) as tables:
        tables.executescript((code[-1].parent / "priv/sql/lite.sql").read_text())
    command = [erl, "-noinput", "-pa", str(code[-1]), "-mnesia", "dir", f'"{place}/mnesia"']
    command += ["+P", "250000", "+Q", "65536", "-s", "ejabberd"]
    environment = {
        **os.environ,
        "EJABBERD_CONFIG_PATH": str(place / "ejabberd.yml"),
        "EJABBERD_LOG_PATH": str(place / "ejabberd.log"),
        "HOME": str(place),
    }
    with (place / "said").open("wb") as reported:
        return Server(
            "ejabberd", command, port, speaks=False, stderr=reported, env=environment, cwd=place
        )
