"""Fixtures for the tests of message logs."""

import pytest

from hearth.core.messages.log import TAIL_ROWS
from hearth.store.messages.reader import LogReader


@pytest.fixture(autouse=True)
def check_without_a_process(monkeypatch: pytest.MonkeyPatch) -> None:
    """Spare a hundred checks their process start. `test_salvage.py` covers it through `inspect`."""

    async def check(log: LogReader, *, tail_rows: int = TAIL_ROWS) -> list[str]:
        return log._tables.check(tail_rows)

    monkeypatch.setattr(LogReader, "check", check)
