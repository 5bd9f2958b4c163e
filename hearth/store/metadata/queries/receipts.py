"""SQL storage for the receipts of requests with an idempotency key."""

from hearth.core.idempotency import Receipt
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.tables import Table

RECEIPTS = Table(Receipt, "receipts", ["hash"])


class ReceiptQueries(BaseQueries):
    """Queries for receipts."""

    async def receipt(self, hash: bytes) -> Receipt | None:
        """Return the receipt of a request, if it has one."""
        return await self._one(RECEIPTS, "hash = ?", hash)

    async def delete_receipts(self, before_ms: int, limit: int) -> int:
        """Delete up to `limit` receipts that are older than a time. Return the count."""
        source = "FROM receipts WHERE at_ms < ? ORDER BY at_ms LIMIT ?"
        count = len(await self._ids("at_ms", source, before_ms, limit))
        if count:
            statement = f"DELETE FROM receipts WHERE hash IN (SELECT hash {source})"  # noqa: S608
            await self._database.write(lambda c: c.execute(statement, (before_ms, limit)))
        return count
