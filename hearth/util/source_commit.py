"""Finds the Git commit that this program was built from.

It reads Git's files, because the service's user and a container build may be unable to run Git.
The build hook loads this file by its path, so it imports only the standard library.
"""

import re
from contextlib import suppress
from pathlib import Path

COMMIT_FILE = "hearth/release.commit"
"""Where a wheel, a package or a source archive records its commit."""


def find_commit(root: Path) -> str | None:
    """Return the short hash of the code in `root`, which contains the `hearth` package."""
    with suppress(OSError, ValueError):
        recorded = root / COMMIT_FILE
        text = recorded.read_text() if recorded.exists() else _read_head(root / ".git")
        if match := re.match(r"[0-9a-f]{9}", text):
            return match[0]
    return None


def _read_head(git_dir: Path) -> str:
    common_dir = git_dir
    if git_dir.is_file():  # A linked work tree or a submodule
        git_dir = git_dir.parent / git_dir.read_text().removeprefix("gitdir:").strip()
        common_dir = git_dir
        with suppress(FileNotFoundError):
            common_dir = git_dir / (git_dir / "commondir").read_text().strip()
    head = (git_dir / "HEAD").read_text().strip()
    if not head.startswith("ref: "):
        return head
    branch = head.removeprefix("ref: ")
    if (common_dir / branch).exists():
        return (common_dir / branch).read_text()
    packed = (common_dir / "packed-refs").read_text().splitlines()
    return next((line for line in packed if line.endswith(f" {branch}")), "")


COMMIT = find_commit(Path(__file__).absolute().parents[2])
"""Read on import, so that a running server keeps its own commit after `git pull`."""
