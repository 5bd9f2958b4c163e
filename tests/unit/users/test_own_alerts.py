"""The web client must know the request behind each alert, or it warns of its own changes."""

from hearth.actions.users.auth.history import _ALERTS
from hearth.net.rest.static import DIST


def test_each_alert_has_a_cause_in_the_web_client() -> None:
    source = (DIST.parent / "src" / "core" / "users" / "securityEvents.ts").read_text()
    assert {type for type in _ALERTS if f'"{type}"' not in source} == set()
