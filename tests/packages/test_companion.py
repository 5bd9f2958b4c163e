"""The companion's Go checks and tests, and its release files."""

import os
from pathlib import Path

from hearth import __version__
from tests.packages.chroot import output, require_programs
from tests.support.companion import build_companion
from tests.support.paths import ROOT

SOURCES = ROOT / "packaging/companion"


def test_the_go_sources_pass_their_checks() -> None:
    require_programs("go", "gofmt", "dbus-daemon")
    # The release's options, so that both share the build cache.
    env = os.environ | {"CGO_ENABLED": "0", "GOFLAGS": "-trimpath -buildvcs=false"}
    assert output("gofmt", "-l", SOURCES) == ""
    output("go", "test", "-vet=all", cwd=SOURCES, env=env)


def test_the_program_is_small_and_has_its_licenses(tmp_path: Path) -> None:
    program = build_companion(tmp_path)
    assert program.stat().st_size < 10e6
    assert output(program, "--version") == f"Hearth Companion {__version__}\n"
    licenses = (tmp_path / "hearth-companion.licenses.txt").read_text()
    info = [line.split() for line in output("go", "version", "-m", program).splitlines()]
    linked = [f"{line[1]} {line[2]}" for line in info if line[0] == "dep"]
    assert linked
    assert [name for name in (*linked, "The Go Authors") if name not in licenses] == []
