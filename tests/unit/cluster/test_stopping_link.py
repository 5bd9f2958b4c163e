"""A link to a leader, in a process that is stopping."""

from unittest.mock import Mock

from hearth.net.cluster.link import LeaderLink
from hearth.net.workers.connection import FrameKind, RpcConnection
from hearth.util.tasks import BackgroundTasks


async def test_a_leader_that_stops_too_gets_a_closed_connection() -> None:
    tasks, connection = BackgroundTasks(), Mock(RpcConnection)
    link = LeaderLink(holder=Mock(), identity=Mock(), dial=Mock(), metrics=str, tasks=tasks)
    await tasks.close()
    link._on_frame(connection, FrameKind.HOLD, 1, b"")
    connection.abort.assert_called_once()
