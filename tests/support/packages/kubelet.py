"""A stand-in for the scheduler and the kubelets, which runs the API server's pods with Podman.

It follows a pod's variables, user, volumes, host ports, probes and stop sequence. It restarts
nothing: whatever would cause a restart is a problem.
"""

import base64
import json
import os
import re
import ssl
import subprocess
import threading
import time
from collections.abc import Callable, Mapping
from contextlib import closing
from datetime import UTC, datetime
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from itertools import count
from pathlib import Path
from typing import Any

from tests.support.packages.engine import Engine

TOKEN = "test-token"
POD_NETWORK = "10.88.0.0/16"
NODES = {"node0": "192.168.77.10", "node1": "192.168.77.11", "node2": "192.168.77.12"}
PODS = "/api/v1/namespaces/default/pods"
POLL_INTERVAL_S = 0.5


def call_api(method: str, path: str, body: object = None) -> Any:
    """Return the API server's response, also if it is an error."""
    content_type = "merge-patch+json" if method == "PATCH" else "json"
    headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": f"application/{content_type}"}
    context = ssl._create_unverified_context()
    with closing(HTTPSConnection("127.0.0.1", 6443, timeout=60, context=context)) as connection:
        connection.request(method, path, body and json.dumps(body), headers)
        return json.load(connection.getresponse())


def resolve_environment(
    container: dict[str, Any],
    fields: Mapping[str, str],
    read_secret: Callable[[str], Mapping[str, str]],
) -> dict[str, str]:
    """Return a container's variables. `fields` has the values of the downward API."""
    env: dict[str, str] = {}
    for source in container.get("envFrom", ()):
        env |= read_secret(source["secretRef"]["name"])

    def expand(match: re.Match[str]) -> str:
        return env.get(match[1], match[0]) if match[1] else "$"

    for variable in container["env"]:
        match variable.get("valueFrom"):
            case {"fieldRef": {"fieldPath": path}}:
                value = fields[path]
            case {"secretKeyRef": {"name": name, "key": key}}:
                value = read_secret(name)[key]
            case _:
                value = re.sub(r"\$\$|\$\((\w+)\)", expand, variable["value"])
        env[variable["name"]] = value
    return env


def _read_secret(name: str) -> dict[str, str]:
    data = call_api("GET", f"/api/v1/namespaces/default/secrets/{name}")["data"]
    return {key: base64.b64decode(value).decode() for key, value in data.items()}


class Kubelet:
    """Runs pod N on node N, with a new address each time. Create it in the engine's network."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine
        self.problems: list[str] = []
        self._pods: dict[str, Any] = {}
        """The latest list, by UID."""
        self._numbers = count(2)
        self._closed = threading.Event()
        for name, address in NODES.items():
            engine.shell(f"ip address add {address}/24 dev eth0")
            call_api("POST", "/api/v1/nodes", {"metadata": {"name": name}})
        self._threads: dict[str, threading.Thread] = {}
        self._watcher = threading.Thread(target=self._watch)
        self._watcher.start()

    def close(self) -> None:
        """Kill the containers."""
        self._closed.set()
        self._watcher.join()
        for thread in self._threads.values():
            thread.join()

    def volume(self, claim: str) -> Path:
        return self._engine.directory / claim

    def _watch(self) -> None:
        while not self._closed.wait(POLL_INTERVAL_S):
            self._pods = {pod["metadata"]["uid"]: pod for pod in call_api("GET", PODS)["items"]}
            for uid in self._pods.keys() - self._threads.keys():
                self._threads[uid] = threading.Thread(target=self._run, args=[self._pods[uid]])
                self._threads[uid].start()

    def _run(self, pod: dict[str, Any]) -> None:
        name, spec = pod["metadata"]["name"], pod["spec"]
        (container,) = spec["containers"]
        node, number = f"node{name[-1]}", next(self._numbers)
        binding = {"metadata": {"name": name}, "target": {"name": node}}
        call_api("POST", f"{PODS}/{name}/binding", binding)
        fields = {
            "metadata.name": name,
            "spec.nodeName": node,
            "status.podIP": f"10.88.0.{number}",
            "status.hostIP": NODES[node],
        }
        command = [*self._engine.enter(), "podman", "run", "--rm", *self._options(spec, fields)]
        log = self._engine.directory / f"pod-{number:02}-{name}.log"
        with log.open("w") as file:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file)
        self._probe_until_deleted(pod, fields["status.podIP"], process)
        if self._closed.is_set():
            self._engine.podman("rm", "--force", "--ignore", "--time=0", name)
            process.wait()
            return
        if process.poll() is None:
            if "lifecycle" in container:
                time.sleep(container["lifecycle"]["preStop"]["sleep"]["seconds"])
            self._engine.podman("stop", f"--time={spec['terminationGracePeriodSeconds']}", name)
        if process.wait():
            self.problems.append(f"{name} exited with {process.returncode}")
        call_api("DELETE", f"{PODS}/{name}?gracePeriodSeconds=0")

    def _options(self, spec: dict[str, Any], fields: dict[str, str]) -> list[str]:
        (container,) = spec["containers"]
        user, limits = spec["securityContext"], container["securityContext"]
        options = [
            f"--name={fields['metadata.name']}",
            f"--hostname={fields['metadata.name']}",
            f"--ip={fields['status.podIP']}",
            f"--user={user['runAsUser']}:{user['runAsGroup']}",
            f"--group-add={user['fsGroup']}",
            f"--read-only={limits['readOnlyRootFilesystem']}",
            "--read-only-tmpfs=false",
            f"--security-opt=no-new-privileges={not limits['allowPrivilegeEscalation']}",
            *(f"--cap-drop={capability}" for capability in limits["capabilities"]["drop"]),
        ]
        for name, value in resolve_environment(container, fields, _read_secret).items():
            options.append(f"--env={name}={value}")
        for port in container.get("ports", ()):
            if "hostPort" in port:
                mapping = f"{port['hostPort']}:{port['containerPort']}/{port['protocol'].lower()}"
                options.append(f"--publish={fields['status.hostIP']}:{mapping}")
        volumes = {volume["name"]: volume for volume in spec["volumes"]}
        for mount in container["volumeMounts"]:
            if claim := volumes[mount["name"]].get("persistentVolumeClaim"):
                path = self._provision(claim["claimName"], user["fsGroup"])
                options.append(f"--volume={path}:{mount['mountPath']}")
            else:
                options.append(f"--tmpfs={mount['mountPath']}")
        if "command" in container:
            options.append(f"--entrypoint={json.dumps(container['command'])}")
        return [*options, container["image"]]

    def _provision(self, claim: str, group: int) -> Path:
        """Return a directory like a new ext4 volume to which `fsGroup` was applied."""
        path = self.volume(claim)
        for folder in path, path / "lost+found":
            folder.mkdir(exist_ok=True)
            os.chown(folder, 0, group)
            folder.chmod(0o2770)
        return path

    def _probe_until_deleted(
        self, pod: dict[str, Any], ip: str, process: subprocess.Popen[bytes]
    ) -> None:
        name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
        (container,) = pod["spec"]["containers"]
        probes = Probes(container, ip)
        reported = None
        while not self._closed.wait(POLL_INTERVAL_S) and process.poll() is None:
            if uid not in self._pods or "deletionTimestamp" in self._pods[uid]["metadata"]:
                return
            is_ready = probes.passes("startupProbe") and probes.passes("readinessProbe")
            if is_ready and not probes.passes("livenessProbe"):
                self.problems.append(f"{name} failed its liveness probe")
            if "readinessProbe" not in container:
                is_ready = name in self._engine.podman("ps", "--format={{.Names}}")
            if is_ready != reported:
                reported = is_ready
                now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
                ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": now}
                status = {"phase": "Running", "podIP": ip, "conditions": [ready]}
                call_api("PATCH", f"{PODS}/{name}/status", {"status": status})


class Probes:
    """The HTTP probes of one container."""

    def __init__(self, container: dict[str, Any], ip: str) -> None:
        self._container, self._ip = container, ip
        self._ports = {port["name"]: port["containerPort"] for port in container.get("ports", ())}
        self._failures: dict[str, int] = {"livenessProbe": 0}
        """Failures since the last success. The other probes begin as failed."""
        self._due_at: dict[str, float] = {}

    def passes(self, kind: str) -> bool:
        """Run a probe if it is due, and return its state."""
        probe = self._container.get(kind)
        if probe is None or (kind == "startupProbe" and kind in self._failures):
            return True
        if time.monotonic() >= self._due_at.get(kind, 0):
            self._due_at[kind] = time.monotonic() + probe["periodSeconds"]
            if self._request(probe):
                self._failures[kind] = 0
            elif kind in self._failures:
                self._failures[kind] += 1
        return kind in self._failures and self._failures[kind] < probe["failureThreshold"]

    def _request(self, probe: dict[str, Any]) -> bool:
        port = self._ports[probe["httpGet"]["port"]]
        with closing(HTTPConnection(self._ip, port, timeout=probe["timeoutSeconds"])) as connection:
            try:
                connection.request("GET", probe["httpGet"]["path"])
                return connection.getresponse().status == 200
            except (OSError, HTTPException):
                return False
