"""Hearth keeps its own files private, and warns about the operator's."""

import os
import subprocess
import sys
from pathlib import Path

import msgspec
import pytest

from hearth.commands.config import load_config
from hearth.commands.doctor.server import check_server
from hearth.config.file_permissions import KEY_FILES, find_permission_problems
from hearth.config.sections import SECTIONS
from tests.support.harness import reserve_port
from tests.support.requirements import probe, require_chown


def test_all_written_files_are_private_under_any_umask(tmp_path: Path) -> None:
    hearth, options = (sys.executable, "-m", "hearth"), {"cwd": tmp_path, "umask": 0}
    serve = *hearth, "serve", "--listen", f"127.0.0.1:{reserve_port()}"
    with subprocess.Popen(serve, stdout=subprocess.PIPE, **options) as server:
        try:
            assert server.stdout.readline().startswith(b"ready")
            subprocess.run([*hearth, "admin", "backup", tmp_path / "copy"], check=True, **options)
        finally:
            server.terminate()
    assert {path.name for path in tmp_path.iterdir()} == {"data", "copy"}
    assert [path for path in tmp_path.rglob("*") if path.stat().st_mode & 0o077] == []


def test_every_setting_with_a_path_is_checked_or_public() -> None:
    paths = {
        f"{section}.{field.name}"
        for section, kind in SECTIONS.items()
        for field in msgspec.structs.fields(kind)
        if "pathlib" in repr(field.type)
    }
    assert paths == {*KEY_FILES, "server.data", "server.icon", "tls.certificate", "tls.acme_root"}


@pytest.mark.parametrize(
    ("text", "warnings"),
    [
        ('[log]\nlevel = "info"', 0),
        ('[updates]\nurl = "https://example.org/SHA256SUMS"', 0),
        ('[mail]\npassword = "short"', 1),
        ('[outside]\nproxy = "http://user:secret@127.0.0.1:3128"', 1),
        ('[sso.a]\nissuer = "https://example.org"\nclient_id = "a"\nclient_secret = "s"', 1),
        ('[tls]\ncertificate = "FILE"\nkey = "FILE"', 1),
    ],
)
def test_the_doctor_warns_about_readable_secrets(tmp_path: Path, text: str, warnings: int) -> None:
    file = tmp_path / "config.toml"
    file.write_text(text.replace("FILE", str(file)))
    for mode, expected in ((0o644, warnings), (0o640, 0)):
        file.chmod(mode)
        findings = check_server(load_config(file, str(tmp_path)))
        assert sum(finding.subject == "secrets" for finding in findings) == expected


def test_root_hears_about_a_secret_that_the_server_cannot_read(tmp_path: Path) -> None:
    require_chown(1234, 1234)
    os.chown(tmp_path, 1234, 1234)
    (tmp_path / "key").touch(0o600)
    [(text, _)] = find_permission_problems(load_config(None, str(tmp_path)))
    assert "not readable" in text


@pytest.mark.parametrize(
    "code",
    [
        "from hearth.store.images.worker import main; main()",
        "from hearth.util.parent_process import exit_with_parent; exit_with_parent(0)",
    ],
)
def test_helpers_are_killed_before_the_server_if_memory_runs_out(code: str) -> None:
    probe("OOM scores", "sh", "-c", "echo 1000 >/proc/self/oom_score_adj")
    code += "; print(open('/proc/self/oom_score_adj').read())"
    command = [sys.executable, "-c", code, str(os.getpid())]
    assert int(subprocess.check_output(command, input=b"")) == 1000
