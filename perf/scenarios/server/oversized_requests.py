"""Measures the cost of the worst oversized request, across all fields of all operations."""

from __future__ import annotations

import asyncio
import io
import os
import resource
import tempfile
from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from pathlib import Path
from typing import NamedTuple

from hearth.core.operations import OPERATIONS, Operation
from hearth.core.permissions import P
from hearth.net.gateway.protocol import MAX_USER_MESSAGE_BYTES
from perf.support.harness import BenchmarkError, cpu_ns, progress
from perf.support.registry import Result, Scale, scenario
from tests.support.harness import Client, Server
from tests.support.integration.role_matrix import REST, RoleMatrixEnv
from tests.support.samples.oversized_requests import fields_of

MAX_CPU_MS, MAX_MEMORY_MB = 100, 50
MEMORY_CAP_BYTES = 1 << 30
JSON, FORM = "application/json", "application/x-www-form-urlencoded"
WITH_FORMS = ("create_my_guild", "execute_webhook", "execute_github_compatible_webhook")
"""One operation for each size limit. These also get urlencoded bodies."""


class Cost(NamedTuple):
    """The cost of one request to the server. `status` is a close code for gateway commands."""

    cpu_ms: float
    memory_mb: float
    status: int
    request: str


def _peak_mb(pid: int) -> float:
    return int(Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024


async def _measure(pid: int, label: str, send: Callable[[], Awaitable[int]]) -> Cost:
    """Return the cost of a request. A miss is repeated, because jobs run in the same process."""
    cpu_ms, memory_mb = float("inf"), 0.0
    for _ in range(3):
        await asyncio.to_thread(Path(f"/proc/{pid}/clear_refs").write_text, "5")  # Resets the peak.
        peak, start = _peak_mb(pid), cpu_ns(pid)
        status = await send()
        if 500 <= status < 600:
            raise BenchmarkError(f"{label} got status {status}")
        cpu_ms = min(cpu_ms, (cpu_ns(pid) - start) / 1e6)
        memory_mb = max(memory_mb, _peak_mb(pid) - peak)
        if cpu_ms <= MAX_CPU_MS and memory_mb <= MAX_MEMORY_MB:
            break
    else:
        progress(f"  {label}: status {status}, {cpu_ms:.0f} ms, {memory_mb:.0f} MB")
    return Cost(cpu_ms, memory_mb, status, label)


def _bodies(operation: Operation, seen: set[type]) -> Iterator[tuple[str, str, bytes]]:
    """Yield the label, content type and body of each request to an operation."""
    size = operation.body_bytes if operation.path else MAX_USER_MESSAGE_BYTES
    base = REST[operation.name].body if operation.path else None
    seen.discard(operation.body)
    for field in fields_of(operation.body, seen):
        if isinstance(base, dict) and field.path:
            key = field.path[0]
            field = field._replace(request=field.request | base | {key: field.request[key]})
        for label, body in field.overfilled(size):
            yield f"{operation.name} {field.name}: {label}", JSON, body
    if operation.name in WITH_FORMS:
        for start, part in (b"", b"a=b&"), (b"name=", b"%41"), (b"payload_json=[", b"%7B%7D%2C"):
            body = start + part * ((size - 100) // len(part))
            yield f"{operation.name} form: {part.decode()}", FORM, body


async def _request(caller: Client, method: str, path: str, kind: str, body: bytes) -> int:
    headers = {"Content-Type": kind, "X-GitHub-Event": "push"}
    return (await caller.call(method, path, data=io.BytesIO(body), headers=headers)).status


async def _command(caller: Client, op: int, body: bytes) -> int:
    gateway = await caller.connect()
    await gateway.socket.send_str(f'{{"op":{op},"d":{body.decode()}}}')
    await gateway.socket.send_str("not JSON, which closes the connection")
    code = await gateway.closed()
    await gateway.close()
    return code or 0


async def _sweep(server: Server, pid: int, operations: list[Operation]) -> list[Cost]:
    app = RoleMatrixEnv(server)
    await app.build()
    await app.do("PATCH", f"/guilds/{app.guild}/roles/{app.high}", permissions=P.ADMINISTRATOR)
    await app.give(app.people["bot"], app.high)
    seen: dict[int, set[type]] = {}
    costs: list[Cost] = []
    for operation in operations:
        caller, path = app.owner, ""
        if call := REST.get(operation.name):
            if call.codes["bot"] < 300 <= call.codes["owner"]:
                caller = app.people["bot"]
            params = {"guild_id": app.guild, "channel_id": app.text}
            path = operation.path.format(
                **params | (await call.prepare(app) if call.prepare else {})
            )
        for label, kind, body in _bodies(operation, seen.setdefault(operation.body_bytes, set())):
            if operation.op is None:
                send = partial(_request, caller, operation.method, path, kind, body)
            else:
                send = partial(_command, caller, operation.op, body)
            costs.append(await _measure(pid, label, send))
    await app.close()
    return costs


@scenario("overfill.cpu", "overfill.memory")
def overfill(scale: Scale) -> list[Result]:
    """Overfill every field. `OVERFILL=name,name` selects operations."""
    chosen = os.environ.get("OVERFILL", "execute_webhook" if scale.quick else "")
    operations = [
        operation
        for name, operation in OPERATIONS.items()
        if operation.body and (operation.path or operation.op is not None)
        if not chosen or name in chosen.split(",")
    ]
    with tempfile.TemporaryDirectory() as folder:
        server = Server(Path(folder) / "data", HEARTH_APPLICATIONS_PER_PERSON="100").start()
        assert server.process is not None
        pid = server.process.pid
        try:
            resource.prlimit(pid, resource.RLIMIT_DATA, (MEMORY_CAP_BYTES, MEMORY_CAP_BYTES))
            costs = asyncio.run(_sweep(server, pid, operations))
        finally:
            server.stop()
    accepted = sorted({cost.request.split()[0] for cost in costs if cost.status < 300})
    progress(
        f"  {len(costs)} requests; operations that cut or ignore a field: {', '.join(accepted)}"
    )
    results: list[Result] = []
    for key, unit, goal in ("cpu", "cpu_ms", MAX_CPU_MS), ("memory", "memory_mb", MAX_MEMORY_MB):
        worst, request = max((getattr(cost, unit), cost.request) for cost in costs)
        detail = {"request": request, "requests": len(costs)}
        results.append(
            Result(f"overfill.{key}", f"{worst:.0f}", f"≤ {goal}", worst <= goal, detail)
        )
    return results
