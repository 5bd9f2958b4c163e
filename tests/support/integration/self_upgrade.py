"""An installation that upgrades itself."""

import shutil
import subprocess
from pathlib import Path

from tests.support import earlier_versions
from tests.support.cli import hearth
from tests.support.harness import Server
from tests.support.integration.rollback import Done
from tests.support.paths import ROOT
from tests.support.requirements import missing

MIGRATION = "CREATE TABLE next (id ID);\n"


class Signer:
    """A key pair of minisign."""

    def __init__(self, folder: Path) -> None:
        if shutil.which("minisign") is None:
            missing("minisign")
        folder.mkdir()
        self._secret, self.file = folder / "secret", folder / "release.pub"
        self._run("-G", "-W", "-s", self._secret, "-p", self.file)
        self.key = self.file.read_text().split()[-1]

    def sign(self, file: Path, *options: str) -> Path:
        self._run("-S", "-s", self._secret, "-m", file, *options)
        return Path(f"{file}.minisig")

    def _run(self, *words: str | Path) -> None:
        subprocess.run(["minisign", *words], check=True, capture_output=True)


class Machine:
    """A machine with this version as its executable."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.data = folder, folder / "data"
        self.signer = Signer(folder / "keys")
        (folder / "bin").mkdir()
        self.data.mkdir()
        (self.data / "metadata.db").touch()
        self.program = earlier_versions.write_executable(folder / "bin" / "hearth", ROOT)
        self.first = self.program.read_bytes()
        self.env = {
            "HEARTH_EXECUTABLE": str(self.program),
            "HEARTH_UPDATES_PUBLIC_KEY": self.signer.key,
        }
        self.servers: list[Server] = []

    def release(self, version: str, migration: str = "") -> Path:
        """Return the signed executable of another version."""
        code = earlier_versions.next_version(self.folder / version, version, migration)
        file = earlier_versions.write_executable(
            self.folder / f"hearth-{version}-linux-amd64", code
        )
        file.chmod(0o644)  # As a download has it.
        self.signer.sign(file)
        return file

    def script(self, text: str) -> Path:
        """Return a signed program that is no Hearth."""
        file = self.folder / "download"
        file.write_text(text)
        self.signer.sign(file)
        return file

    def run(self, *words: str | Path, **env: str) -> Done:
        return hearth(*words, "--data", self.data, **self.env | env)

    def serve(self, server: Server) -> Server:
        """Start the executable. Its arguments follow `python -m hearth` in the harness."""
        server.prefix += ("/bin/sh", "-c", 'shift 3; exec "$0" "$@"', str(self.program))
        self.servers.append(server)
        return server.start()

    def is_untouched(self) -> bool:
        files = list(self.program.parent.iterdir())
        return files == [self.program] and self.program.read_bytes() == self.first
