"""Fences a leader of a version before partitions, which could otherwise write to migrated data."""

import msgspec

from hearth.core.cluster.nodes import NodeAddress
from hearth.store.sql.database import SqlConnection

_ENDED = -1
"""Stands in for the last elected leader."""


def _read_voters(connection: SqlConnection) -> list[NodeAddress]:
    """Return the nodes that could still elect a leader of such a version."""
    if not connection.one(
        "SELECT 1 WHERE to_regclass('hearth_places') IS NOT NULL"
        " AND to_regclass('hearth_voters') IS NOT NULL"
    ):
        return []
    query = "SELECT addresses FROM hearth_voters, hearth_places WHERE holder <> ?"
    row = connection.one(query, (_ENDED,))
    return [] if row is None else msgspec.json.decode(row[0], type=list[NodeAddress])


def end_elections(connection: SqlConnection, address: NodeAddress) -> None:
    """Fence the last elected leader. The node at `address`, which never votes, is the quorum."""
    if _read_voters(connection):
        voters = msgspec.json.encode([address]).decode()
        connection.execute("UPDATE hearth_voters SET n = n + 1, addresses = ?", (voters,))
        connection.execute(
            "UPDATE hearth_places SET holder = ?, epoch = epoch + 1, owner = NULL", (_ENDED,)
        )
