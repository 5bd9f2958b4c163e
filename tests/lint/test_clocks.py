"""Features read `runtime.clock`, which replaces an impossible system time."""

import re

from tests.support.paths import ROOT

SYSTEM_TIME = re.compile(
    r"\btime\.time(_ns)?\b|\b(datetime|date)\.(now|utcnow|today)\b|\bSystemClock\b"
    r"|^from time import .*\btime(_ns)?\b",
    re.MULTILINE,
)


def test_no_feature_reads_the_system_time() -> None:
    found = [
        str(path.relative_to(ROOT))
        for layer in ("core", "runtime", "actions")
        for path in (ROOT / "hearth" / layer).rglob("*.py")
        if SYSTEM_TIME.search(path.read_text())
    ]
    assert found == [], "Use `runtime.clock`, and follow docs/develop/design/jobs.md#wrong-clocks."
