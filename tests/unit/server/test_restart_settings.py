"""Each setting has a decision about what a restart does with a wrong value."""

from hearth.config.sections import SECTIONS, SsoConfig
from tests.support.sweeps.restarts import EXEMPT, REFUSED, REFUSED_ON_NODES, TOLERATED


def test_every_setting_has_a_decision() -> None:
    sections = SECTIONS | {"sso.club": SsoConfig}
    known = {f"{name}.{key}" for name, kind in sections.items() for key in kind.__struct_fields__}
    decided = {*TOLERATED}
    for settings, _ in (*REFUSED, *REFUSED_ON_NODES):
        decided.update(settings)
    for group in EXEMPT.values():
        decided.update(f"{name}.{key}" for name, keys in group.items() for key in keys.split())
    assert known ^ decided == set(), "Update tests/support/sweeps/restarts.py."
