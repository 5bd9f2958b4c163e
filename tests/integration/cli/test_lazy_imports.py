"""An idle server holds no libraries or certificates that it hasn't used."""

import json
import os
import subprocess
import sys
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

from hearth.actions.all import ON_DEMAND
from hearth.core.operations import OPERATIONS
from tests.support.harness import Server

UNUSED = {
    "PIL", "aiortc", "aiosmtplib", "argon2", "cryptography", "frozenlist._frozenlist", "nacl",
    "re2", "regex", "sqlite_utils", "zoneinfo", "zstandard",
    "hearth.core.text.emoji_names", "hearth.net.rest.openapi", "hearth.store.files.bucket",
    *ON_DEMAND,
}  # fmt: skip

REPORT_WHEN_READY = """
import json, os, sys
preloaded = {*sys.modules}
from hearth.commands import serve

def report(url):
    from aiohttp.connector import _SSL_CONTEXT_VERIFIED
    from hearth.net.outbound.trust import SYSTEM_TRUST

    certificates = _SSL_CONTEXT_VERIFIED.get_ca_certs() + SYSTEM_TRUST.context.get_ca_certs()
    modules = [*sys.modules.keys() - preloaded]
    print(json.dumps([modules, len(certificates), os.environ.get("SSL_CERT_FILE")]), flush=True)
    os._exit(0)

serve._print_ready = report
serve.serve()
"""


def test_an_idle_server_loads_nothing_that_it_does_not_use(tmp_path: Path) -> None:
    server = Server(tmp_path / "data").start()
    server.stop()  # Migrations may load more.
    options = "--data", server.data, "--listen", "127.0.0.1:0"
    output = subprocess.check_output(
        [sys.executable, "-c", REPORT_WHEN_READY, *options], env=server.env
    )
    modules, certificates, ca_file = json.loads(output)
    assert "hearth.actions.all" in modules
    # frozenlist has no compiled extension for the newest Python.
    assert {name for name in UNUSED if find_spec(name) is None} <= {"frozenlist._frozenlist"}
    assert UNUSED & {*modules} == set()
    assert certificates == 0
    assert ca_file == os.environ.get("SSL_CERT_FILE")


def test_modules_that_load_on_demand_declare_no_operations() -> None:
    for name in ON_DEMAND:
        import_module(name)
    assert {operation.handler.__module__ for operation in OPERATIONS.values()}.isdisjoint(ON_DEMAND)


def run_and_list_imports(*words: object) -> tuple[str, str]:
    """Return the output of a command, and the report of what it has imported."""
    command = [sys.executable, "-X", "importtime", "-m", "hearth", *map(str, words)]
    result = subprocess.run(command, capture_output=True, text=True, check=True)
    return result.stdout, result.stderr


def test_the_list_of_commands_imports_none_of_them() -> None:
    output, imports = run_and_list_imports("--help")
    assert "upgrade-notes" in output
    assert "click" in imports
    assert "hearth.config" not in imports


def test_a_health_check_imports_no_store_or_settings(tmp_path: Path) -> None:
    server = Server(tmp_path / "data").start()
    config = tmp_path / "hearth.toml"
    config.write_text(f'[server]\ndata = "{server.data}"\n')
    try:
        checks = [
            run_and_list_imports("health", *option)
            for option in (("--data", server.data), ("--config", config))
        ]
    finally:
        server.stop()
    for output, imports in checks:
        assert "is running" in output
        assert "hearth.store" not in imports
        assert "hearth.config" not in imports


def test_an_admin_command_imports_neither_the_others_nor_the_messages() -> None:
    output, imports = run_and_list_imports("admin", "user", "list", "--help")
    assert "--limit" in output
    assert "hearth.commands.admin.client" in imports
    assert "hearth.commands.admin.repair" not in imports
    assert "hearth.core.messages.models" not in imports
