"""Carries a running call's receipt to the transaction that has the call's effect."""

from collections.abc import Sequence
from contextvars import ContextVar

from msgspec.structs import replace

from hearth.core.idempotency import Action, Creation, Receipt


class PendingReceipt:
    """A receipt that `Runtime.write` adds to the first transaction that it belongs in."""

    def __init__(self, policy: Creation | Action, receipt: Receipt) -> None:
        self.policy = policy
        self.receipt = receipt
        self.is_open = True
        """Whether the receipt still waits for its transaction."""

    def match(self, rows: Sequence[object]) -> Receipt | None:
        """Return the receipt to store along with these rows, if any."""
        policy = self.policy
        if not self.is_open:
            return None
        if isinstance(policy, Action):
            return self.receipt
        ids = [getattr(row, policy.id_field) for row in rows if type(row) is policy.row_type]
        if not ids:
            return None
        # The transaction may also move the new object's older siblings.
        return replace(self.receipt, result=str(max(ids)))


pending_receipt: ContextVar[PendingReceipt | None] = ContextVar("pending_receipt", default=None)
