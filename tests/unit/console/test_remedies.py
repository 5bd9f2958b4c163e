"""Every alert of the server has a button in the console, and every setting a field."""

import ast
import re
from importlib import import_module
from pathlib import Path
from typing import get_args, get_type_hints

from hearth.commands.doctor.findings import Finding
from hearth.commands.doctor.registry import CHECKS
from hearth.config.stored_settings import EDITABLE_SETTINGS
from hearth.server.operator import service_alerts
from tests.support.paths import ROOT

PAGES = ROOT / "hearth/web/src/views/console"


def keys_of(file: Path) -> set[str]:
    """Return the keys that the functions of a file can pass to `raise_alert`."""
    module = import_module(".".join(file.relative_to(ROOT).with_suffix("").parts))
    found: set[str] = set()
    for function in ast.walk(ast.parse(file.read_text())):
        nodes = [*ast.walk(function)] if isinstance(function, ast.AsyncFunctionDef) else []
        for call in nodes:
            if isinstance(call, ast.Call) and ast.unparse(call.func) == "raise_alert":
                key = call.args[1]
                # A local variable holds one of the constants that its function names.
                named = nodes if ast.unparse(key).islower() else [key]
                values = [getattr(module, n.id, None) for n in named if isinstance(n, ast.Name)]
                values = [key.value] if isinstance(key, ast.Constant) else values
                keys = {value for value in values if isinstance(value, str) and " " not in value}
                assert keys, f"{file}:{call.lineno}: name the key of this alert by a constant"
                found |= keys
    return found


def test_each_alert_has_a_remedy() -> None:
    sources = ROOT.glob("hearth/[!w]*/**/*.py")
    keys = {key for file in sources if "raise_alert(" in file.read_text() for key in keys_of(file)}
    # A restore writes these directly to the database.
    keys |= {"public-archive", "restore", "restore-settings"}
    table = (PAGES / "server/remedies.ts").read_text()
    assert keys | service_alerts.ALERT_KEYS == set(
        re.findall(r'^  "([a-z-]+)": ', table, re.MULTILINE)
    )
    pages = set(re.findall(r'name: "(\w+)"', (PAGES / "pages.ts").read_text()))
    assert set(re.findall(r'page: "(\w+)', table)) <= pages


def test_each_check_has_a_remedy() -> None:
    table = (PAGES / "server/remedies.ts").read_text().partition("const OF_ADVICE")[2]
    assert set(re.findall(r"^  (\w+): \[[^]]", table, re.MULTILINE)) == dict(CHECKS).keys()
    sections = re.findall(r'"([a-z/-]+\.md)#([a-z-]+)"', table)
    assert len(sections) == table.count("steps(")
    for file, section in sections:
        headings = re.findall(r"^#+ (.+)", (ROOT / "docs" / file).read_text(), re.MULTILINE)
        assert section in {"-".join(re.findall(r"[\w-]+", heading.lower())) for heading in headings}


def test_the_server_gives_each_advice_with_its_own_button() -> None:
    advice = re.findall(r'\{ advice: "(\w+)"', (PAGES / "server/remedies.ts").read_text())
    assert {"", *advice} == set(get_args(get_type_hints(Finding)["advice"]))
    checks = "".join(item.read_text() for item in (ROOT / "hearth/commands/doctor").glob("*.py"))
    assert [item for item in advice if not re.search(f'advice=.*"{item}"', checks)] == []


def test_each_setting_has_a_field() -> None:
    forms = "".join(path.read_text() for path in (PAGES / "server").glob("*.tsx"))
    forms += (PAGES / "server" / "places.ts").read_text()
    assert [name for name in EDITABLE_SETTINGS if f'"{name}"' not in forms] == []
