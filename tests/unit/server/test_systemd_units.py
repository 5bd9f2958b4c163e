"""The systemd units: their syntax, their settings, and how they work together."""

import shlex
import shutil
import subprocess
from pathlib import Path

import pytest

from hearth.net.workers.service import DRAIN_TIMEOUT_S
from hearth.server.cluster.lifecycle import SHUTDOWN_TIMEOUT_S
from hearth.server.storage.damaged_start import EXIT_NEEDS_REPAIR
from hearth.server.workers.supervisor import HANDOVER_TIMEOUT_S
from hearth.sfu.transport.udp import RECEIVE_BUFFER_BYTES
from tests.support.paths import ROOT

PACKAGING = ROOT / "packaging"


def unit(name: str) -> dict[str, dict[str, list[str]]]:
    """Return the keys of a unit with all their values. Fails if the unit is invalid."""
    found: dict[str, dict[str, list[str]]] = {}
    section = None
    for line in (PACKAGING / name).read_text().splitlines():
        if not line or line[0] in "#;":
            continue
        if line.startswith("["):
            section = found.setdefault(line.strip("[]"), {})
            continue
        key, mark, value = line.partition("=")
        assert section is not None
        assert mark
        assert key == key.strip()
        section.setdefault(key, []).append(value)
    return found


def test_the_units_match_each_other():
    service, socket = unit("hearth.service"), unit("hearth.socket")
    # The socket is optional, because the setup page chooses addresses of its own.
    assert "Requires" not in service["Unit"]
    assert "hearth.socket" in service["Unit"]["After"][0].split()
    assert socket["Install"]["WantedBy"] == ["sockets.target"]
    assert int(socket["Socket"]["Backlog"][0]) >= 4096
    (command,) = service["Service"]["ExecStart"]
    assert "--data /var/lib/hearth" in command
    assert service["Service"]["StateDirectory"] == ["hearth hearth-backups"]
    # A node that hands its sessions over must not be interrupted.
    assert int(service["Service"]["TimeoutStopSec"][0]) > HANDOVER_TIMEOUT_S + max(
        SHUTDOWN_TIMEOUT_S, DRAIN_TIMEOUT_S
    )


def test_the_service_outlives_its_children_and_repeated_failures():
    service = unit("hearth.service")
    assert service["Service"]["OOMPolicy"] == ["continue"]
    assert service["Unit"]["StartLimitIntervalSec"] == ["0"]
    assert service["Service"]["RestartPreventExitStatus"] == [str(EXIT_NEEDS_REPAIR)]


def test_the_service_has_no_privilege_but_low_ports():
    wanted = {
        "DynamicUser": "yes",
        "NoNewPrivileges": "yes",
        "ProtectSystem": "strict",
        "ProtectHome": "yes",
        "PrivateTmp": "yes",
        "PrivateDevices": "yes",
        "CapabilityBoundingSet": "CAP_NET_BIND_SERVICE",
        "UMask": "0077",
        "StateDirectoryMode": "0700",
    }
    service = unit("hearth.service")["Service"]
    assert {key: service[key] for key in wanted} == {key: [value] for key, value in wanted.items()}


@pytest.mark.parametrize(("low", "high"), [("rmem_max", "wmem_max"), ("wmem_max", "rmem_max")])
def test_the_buffer_limits_are_raised_but_never_lowered(tmp_path: Path, low: str, high: str):
    assert "hearth-buffers.service" in unit("hearth.service")["Unit"]["Wants"][0].split()
    (tmp_path / low).write_text("212992\n")
    (tmp_path / high).write_text("26214400\n")
    (command,) = unit("hearth-buffers.service")["Service"]["ExecStart"]
    command = command.removeprefix("-").replace("$$", "$").replace("/proc/sys/net/core/", "")
    assert "/proc" not in command
    subprocess.run(shlex.split(command), cwd=tmp_path, check=True)
    assert int((tmp_path / low).read_text()) == RECEIVE_BUFFER_BYTES
    assert int((tmp_path / high).read_text()) == 26214400


@pytest.mark.skipif(
    shutil.which("systemd-analyze") is None, reason="systemd-analyze is not installed"
)
@pytest.mark.slow
def test_systemd_accepts_the_units(tmp_path: Path):
    """Use a command that exists, because systemd-analyze checks its path."""
    true = shutil.which("true")
    for name in ("hearth.service", "hearth.socket", "hearth-buffers.service"):
        text = (PACKAGING / name).read_text().replace("/opt/hearth/bin/hearth", str(true))
        (tmp_path / name).write_text(text)
    done = subprocess.run(
        ["systemd-analyze", "verify", "--man=no", *map(str, sorted(tmp_path.iterdir()))],
        capture_output=True,
        text=True,
        check=False,
    )
    reported = [line for line in done.stderr.splitlines() if "hearth" in line]
    assert reported == []
    assert done.returncode == 0, done.stderr
