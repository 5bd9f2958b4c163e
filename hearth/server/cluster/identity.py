"""Shares the server's identity through the database, so a new node can start with an empty disk.

The first node stores an empty identity right away, so a wrong key produces a clear error instead of
silence.
"""

import logging

import msgspec

from hearth.config import Config
from hearth.core.ports.errors import StorageOpenError
from hearth.net.cluster.encryption import ClusterKey
from hearth.store.data_directory import POSTGRES_ID_FILE, has_data
from hearth.store.identity import ServerIdentity, adopt_identity, read_identity
from hearth.store.sql.postgres_cluster import PostgresClusterStore

logger = logging.getLogger(__name__)


class SharedIdentity:
    """Every method can raise `StorageOpenError` and `DatabaseUnavailableError`."""

    def __init__(self, config: Config, key: ClusterKey, store: PostgresClusterStore) -> None:
        self._data, self._files = config.server.data, config.storage.files
        self._key, self._store = key, store
        self.is_adopted = False
        """Whether the data directory belongs to the cluster's server."""

    async def load(self) -> ServerIdentity | None:
        """Return the identity, or None until the first leader has shared it."""
        plaintext = self._key.unseal(await self._store.shared(self._key.seal(b"")))
        if plaintext is None:
            raise StorageOpenError(
                "cluster.key differs from the other nodes' key. Set the same key on all machines."
            )
        return msgspec.msgpack.decode(plaintext, type=ServerIdentity) if plaintext else None

    async def adopt(self) -> bool:
        """Bind the data directory to the server. Return False if there is none yet."""
        if not self.is_adopted and (identity := await self.load()) is not None:
            adopt_identity(self._data, identity, self._files)
            self.is_adopted = True
        return self.is_adopted

    async def check_directory(self) -> None:
        """Reject a foreign data directory, or an empty one for a server outside a cluster."""
        if await self.adopt() or has_data(self._data) or not await self._store.has_server():
            return
        if not await self._store.had_leader():
            raise StorageOpenError(
                "The database belongs to a server that is not a cluster yet. First start Hearth on"
                " the machine that has its data directory, with the same cluster settings."
            )
        logger.info("no local data, waiting for the node that has the server's data directory")

    async def can_open_stores(self) -> bool:
        """Return False if another node has begun to create the server. Only it can finish."""
        if await self.adopt() or (self._data / POSTGRES_ID_FILE).exists():
            return True
        return not await self._store.has_server()

    async def share(self) -> None:
        """Let other nodes use the stores that this one has opened."""
        identity = read_identity(self._data)
        if identity is not None and identity != await self.load():
            await self._store.share(self._key.seal(msgspec.msgpack.encode(identity)))
        self.is_adopted = True
