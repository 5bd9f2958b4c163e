"""The alert about unfit nodes ignores brief problems, and outlasts a node's restart."""

from types import SimpleNamespace

import pytest

from hearth.server.cluster import alerts


async def test_only_a_lasting_change_raises_or_clears_it(monkeypatch: pytest.MonkeyPatch) -> None:
    count = alerts.CONFIRM_CHECKS
    far, fine = [{"far"}], [set[str]()]
    checks = far * (count - 1) + fine + far * count + fine * (count - 1) + far + fine * 2 * count
    active: list[SimpleNamespace] = []
    changes: list[tuple[str, int]] = []
    seen: list[set[str]] = []

    async def supervise(name, check, interval_s) -> None:
        for problems in checks:
            seen.append(problems)
            await check()

    async def raise_alert(runtime, key: str, text: str, remedy: str) -> None:
        active.append(SimpleNamespace(key=key, text=text))
        changes.append((text, len(seen)))

    async def clear_alert(runtime, key: str) -> None:
        active.clear()
        changes.append(("cleared", len(seen)))

    for fake in (supervise, raise_alert, clear_alert):
        monkeypatch.setattr(alerts, fake.__name__, fake)
    runtime = SimpleNamespace(alerts=SimpleNamespace(active=lambda: active))
    await alerts.watch_nodes(runtime, lambda: seen[-1])
    assert changes == [("far", 2 * count), ("cleared", 4 * count)]
