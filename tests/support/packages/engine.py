"""Podman, Docker Compose and a registry, in namespaces that have no route to the outside."""

import json
import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from tests.packages.chroot import output
from tests.support.harness import Server
from tests.support.requirements import CACHE, probe, require_chown, require_program
from tests.support.services.router import GATEWAY, HOME

TIMEOUT_S = 300

_PROGRAM_DIRS = CACHE / "podman/usr/bin", CACHE / "compose-5.5.1/bin"
_UNSHARE = "unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"


class Engine:
    """A container host, on which `docker` runs Podman, and `docker compose` uses its socket."""

    def __init__(self, folder: Path) -> None:
        require_chown(568, 568)
        for program in "podman", "docker-compose", "docker-registry", "crun", "catatonit":
            require_program(program, *_PROGRAM_DIRS)
        probe("container networks", *_UNSHARE, require_program("iptables"), "-t", "nat", "-N", "X")
        self.directory = folder
        """The working directory of commands."""
        self._env = {
            "PATH": ":".join(map(str, ("/run/bin", *_PROGRAM_DIRS, "/usr/sbin", os.defpath))),
            "HOME": str(folder),
            "DOCKER_HOST": "unix:///run/podman.sock",
            "DISABLE_HC_SYSTEMD": "true",
        }
        self._process = subprocess.Popen(
            [*_UNSHARE, "catatonit", Path(__file__).with_suffix(".sh"), folder, GATEWAY],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env=self._env,
        )
        self.pid = self._process.pid
        assert self._process.stdout.readline() == b"ready\n"

    def close(self) -> None:
        """End every process and mount of the namespaces."""
        self._process.communicate()

    def enter(self) -> tuple[str, ...]:
        """Return the command prefix that runs a program on this host."""
        pids = f"--pid=/proc/{self.pid}/ns/pid_for_children"
        variables = (f"{name}={value}" for name, value in self._env.items())
        namespaces = "nsenter", f"--target={self.pid}", "--net", "--mount", pids
        return *namespaces, "env", "-i", f"--chdir={self.directory}", *variables

    def podman(self, *args: str | Path) -> str:
        """Run a Podman command that must succeed, and return its standard output."""
        return output(*self.enter(), "podman", *args, timeout=TIMEOUT_S).strip()

    def shell(self, script: str, *, status: int = 0) -> str:
        """Run an operator's commands, and return all that they print."""
        process = subprocess.Popen(
            [*self.enter(), "sh", "-ec", script],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        deadline = time.monotonic() + TIMEOUT_S
        while True:
            try:
                printed, _ = process.communicate(timeout=2)
            except subprocess.TimeoutExpired as expired:
                if time.monotonic() > deadline:
                    raise TimeoutError(script, expired.output) from None
                if "compose up" in script:
                    self._run_health_checks()
            else:
                assert process.returncode == status, f"{script}\n{printed}"
                return printed

    def _run_health_checks(self) -> None:
        """Do the job of systemd's timers, for the containers that have finished starting."""
        script = """for id in $(podman ps --quiet); do
            podman logs $id 2>&1 | grep -Eq '^ready|Relaying' && podman healthcheck run $id
        done"""
        subprocess.run([*self.enter(), "sh", "-c", script], capture_output=True, timeout=TIMEOUT_S)

    def run(self, arguments: str) -> "Container":
        """Start a container with these arguments of `docker run`."""
        self.shell(f"docker run --detach --replace --name hearth {arguments}")
        return Container(self, "hearth")

    def reset(self) -> None:
        """Print the containers' logs for a failure's report, and remove all but the images."""
        sys.stdout.write(self.shell("for id in $(podman ps -aq); do podman logs $id || true; done"))
        self.podman("rm", "--all", "--force", "--time=0")
        self.podman("volume", "prune", "--force")
        self.podman("network", "prune", "--force")


class Container(Server):
    """The server in a started container. The default name is the one that Compose gives it."""

    def __init__(self, engine: Engine, name: str = "hearth-hearth-1") -> None:
        self.engine, self.name = engine, name
        mounts = {mount["Destination"]: mount["Source"] for mount in self.inspect()["Mounts"]}
        super().__init__(Path(mounts["/data"]), port=8080)
        self.host = HOME
        self.wait_for("ready http")
        self.pid: int = self.inspect()["State"]["Pid"]
        """The process ID on the engine's host."""

    def inspect(self) -> Any:
        return json.loads(self.engine.podman("container", "inspect", self.name))[0]

    def read_log(self) -> str:
        return self.engine.shell(f"docker logs {self.name}")

    def wait_for(self, text: str) -> str:
        """Return the log once it contains a text."""
        deadline = time.monotonic() + TIMEOUT_S
        while text not in (log := self.read_log()):
            assert self.inspect()["State"]["Running"], self.read_log()
            assert time.monotonic() < deadline, log
            time.sleep(1)
        return log

    def stop(self) -> int:
        self.engine.podman("stop", "--time=100", self.name)
        assert "Traceback" not in self.read_log()
        return self.inspect()["State"]["ExitCode"]
