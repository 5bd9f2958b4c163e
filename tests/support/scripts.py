"""Runs the shell scripts in a copy, with fakes for the programs that install things."""

import shutil
import subprocess
from pathlib import Path

from tests.support.paths import ROOT


class Checkout:
    """The Makefile, `.ci/run` and the files that they need."""

    def __init__(self, root: Path) -> None:
        self.root = root
        for folder in (".ci", "packaging", "hearth/web/src", "hearth/web/public"):
            (root / folder).mkdir(parents=True)
        for pattern in ("Makefile", "pyproject.toml", ".ci/run", "packaging/*.*"):
            for file in ROOT.glob(pattern):
                shutil.copy2(file, root / file.relative_to(ROOT))
        for program in ("apt-get", "apt-cache", "micromamba", "mvn"):
            self.fake(f"bin/{program}", "exit 1")

    def fake(self, path: str, script: str = "") -> Path:
        """Create a program that records its calls. `bin/` comes first in PATH."""
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f'#!/bin/sh\necho "$*" >>"{file}.calls"\n{script}\n')
        file.chmod(0o755)
        Path(f"{file}.calls").write_text("")
        return file

    def calls(self, path: str) -> list[str]:
        """Return the arguments of each call of a fake."""
        return (self.root / f"{path}.calls").read_text().splitlines()

    def run(self, *command: str, **variables: str) -> subprocess.CompletedProcess[str]:
        """Run a command without the caller's environment."""
        env = {"PATH": f"{self.root}/bin:/usr/bin:/bin", "HOME": str(self.root), **variables}
        return subprocess.run(command, cwd=self.root, env=env, capture_output=True, text=True)
