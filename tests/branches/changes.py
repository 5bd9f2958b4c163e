"""Finds the lines of server code that `make coverage` reports on."""

import re
import subprocess
import sys
from pathlib import Path

SERVER_CODE = "hearth/*.py"
"""In Git's patterns, the star also matches slashes."""


def changed_lines(base: str) -> dict[Path, set[int]]:
    """Return the lines that have changed since the branch left `base`, committed or not."""
    untracked = _git("ls-files", "--others", "--exclude-standard", SERVER_CODE)
    changed = all_lines([Path(name) for name in untracked.splitlines()])
    options = "--unified=0", "--no-prefix", "--no-color", "--no-ext-diff", "--diff-filter=d"
    diff = _git("diff", *options, "--merge-base", base, "--", SERVER_CODE)
    for section in diff.split("\n+++ ")[1:]:
        lines: set[int] = set()
        for start, count in re.findall(r"^@@ \S+ \+(\d+),?(\d*)", section, re.MULTILINE):
            # A deletion leaves no line, so it counts for the one above.
            length = max(int(count or 1), 1)
            lines.update(range(int(start), int(start) + length))
        changed[Path(section.partition("\n")[0])] = lines
    return changed


def all_lines(paths: list[Path]) -> dict[Path, set[int]]:
    """Return every line of the Python files at or under these paths."""
    files: list[Path] = []
    for path in paths:
        if path.is_dir():
            files += path.rglob("*.py")
        elif path.is_file() and path.suffix == ".py":
            files.append(path)
        else:
            sys.exit(f"{path} is neither a Python file nor a directory.")
    return {file: set(range(1, len(file.read_bytes().splitlines()) + 1)) for file in files}


def _git(*arguments: str) -> str:
    done = subprocess.run(["git", *arguments], capture_output=True, text=True)
    if done.returncode:
        sys.exit(f"{done.stderr}Git cannot list the changes. Set BASE to a commit, or name PATHS.")
    return done.stdout
