"""Collects the read marks of all connections (opcode 100), and confirms them once stored."""

import asyncio
from collections.abc import Callable

from hearth.actions.users.read_marks import ReadMark, save_read_marks
from hearth.net.gateway.protocol import READ_MARKS, ReadMarks
from hearth.net.gateway.session import Session
from hearth.runtime.runtime import Runtime

BATCH_INTERVAL_S = 1.0

BATCH_SIZE = 1000
"""A batch ends with the request that takes it to this many marks."""

CONFIRMATIONS_PER_STEP = 32

SendControl = Callable[[int, bytes], None]
_Request = tuple[list[ReadMark], int, SendControl]


class ReadMarkQueue:
    """Each session's newest request. Clients repeat unconfirmed marks, so any may be dropped."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._requests: dict[str, _Request] = {}
        self._task: asyncio.Task[None] | None = None

    def add(self, session: Session, request: ReadMarks, send_control: SendControl) -> None:
        """Queue a request. After a quiet interval, it is stored at once."""
        marks = [
            ReadMark(session.user_id, state.channel_id, state.message_id, state.read_at, session.id)
            for state in request.read_states
            if not state.read_state_type
        ]
        self._requests[session.id] = marks, request.nonce, send_control
        if self._task is None or self._task.done():
            self._task = self._runtime.tasks.start(self._drain(), name="read-marks")

    async def _drain(self) -> None:
        while self._requests:
            batch: list[_Request] = []
            marks: list[ReadMark] = []
            while self._requests and len(marks) < BATCH_SIZE:
                batch.append(self._requests.pop(next(iter(self._requests))))
                marks += batch[-1][0]
            failed = await save_read_marks(self._runtime, marks)
            for count, (requested, nonce, send_control) in enumerate(batch, 1):
                if failed.isdisjoint(requested):
                    send_control(READ_MARKS, b"%d" % nonce)
                if not count % CONFIRMATIONS_PER_STEP:
                    await asyncio.sleep(0)
            await asyncio.sleep(BATCH_INTERVAL_S if len(marks) < BATCH_SIZE else 0)
