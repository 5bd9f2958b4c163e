"""The executable unpacks itself once, into a safe place, and never runs half a tree."""

import fcntl
import os
import random
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from hearth import __version__
from hearth.util.signals import SERVER_SIGNALS
from hearth.util.source_commit import COMMIT
from tests.packages.chroot import Release, output
from tests.support.requirements import probe
from tests.support.variants import variants

VERSION = f"hearth, version {__version__}\n"


def refusal(*words: str | Path, **variables: object) -> str:
    """Return the error of a start that must fail."""
    env = {name: str(value) for name, value in variables.items()}
    done = subprocess.run([*words, "--version"], env=env, capture_output=True, text=True)
    assert (done.returncode, done.stdout) == (1, "")
    return done.stderr


def test_the_executable_names_its_commit(release: Release, tree: Path) -> None:
    env = {"HEARTH_UNPACKED": str(tree.parent)}
    done = subprocess.run([release.file(), "--version"], env=env, capture_output=True, text=True)
    assert done.stderr.startswith(f"commit {COMMIT or 'unknown'}, data format ")


def pretend_unpacked(folder: Path, tree: Path, script: str) -> None:
    """Put a shell script where the executable expects its unpacked program."""
    program = folder / tree.name / "bin/hearth"
    program.parent.mkdir(parents=True, mode=0o700)
    for item in (folder, program.parents[1]):
        item.chmod(0o700)
    program.write_text(f"#!/bin/sh\n{script}\n")
    program.chmod(0o700)


def test_the_program_gets_its_words_and_its_file(release: Release, tree: Path, place: Path) -> None:
    pretend_unpacked(place / ".cache/hearth/programs", tree, 'echo "$HEARTH_EXECUTABLE" "$#" "$1"')
    (place / "link").symlink_to(release.file())
    reported = output("./link", "a  b", "", cwd=place, env={"HOME": str(place)})
    assert reported == f"{release.file()} 2 a  b\n"


def test_a_running_program_locks_its_tree(release: Release, tree: Path, place: Path) -> None:
    pretend_unpacked(place, tree, f"flock -n {place / tree.name} echo free || echo locked")
    assert output(release.file(), env={"HEARTH_UNPACKED": str(place)}) == "locked\n"


def test_a_program_that_becomes_another_frees_its_tree(
    release: Release, tree: Path, place: Path
) -> None:
    old, new = place / "old", place / "new"
    pretend_unpacked(old, tree, f"HEARTH_UNPACKED={new} exec {release.file()}")
    pretend_unpacked(new, tree, f"flock -n {old / tree.name} echo free || echo locked")
    assert output(release.file(), env={"HEARTH_UNPACKED": str(old)}) == "free\n"


def test_python_ignores_its_surroundings(release: Release, tree: Path, place: Path) -> None:
    for name in ("click.py", "hearth.py"):
        (place / name).write_text("raise SystemExit('the wrong module')")
    variables = dict.fromkeys(("PYTHONPATH", "PYTHONHOME"), str(place))
    variables["HEARTH_UNPACKED"] = str(tree.parent)
    assert output(release.file(), "--version", cwd=place, env=variables) == VERSION


def test_the_operators_authorities_come_first(tree: Path) -> None:
    show = (tree / "bin/python3", "-c", "import os; print(os.environ['SSL_CERT_FILE'])")
    assert output(*show, env={"SSL_CERT_FILE": "/own.pem"}) == "/own.pem\n"
    if os.path.exists(system := "/etc/ssl/certs/ca-certificates.crt"):
        assert output(*show, env={}) == f"{system}\n"


def test_a_folder_that_others_can_change_is_rejected(release: Release, place: Path) -> None:
    place.chmod(0o777)
    assert "other users can write to it" in refusal(release.file(), HEARTH_UNPACKED=place)
    assert [*place.iterdir()] == []


@pytest.mark.parametrize("damage", ["cut", "changed"])
def test_a_damaged_download_leaves_nothing(release: Release, place: Path, damage: str) -> None:
    file = Path(shutil.copy(release.file(), place / "hearth"))
    with file.open("r+b") as opened:
        opened.seek(2_000_000)
        opened.truncate() if damage == "cut" else opened.write(bytes(300_000))
    error = refusal(file, HEARTH_UNPACKED=place / "programs")
    assert error == f"Error: {file} is incomplete or damaged. Download it again.\n"
    assert [*(place / "programs").iterdir()] == []


@pytest.mark.parametrize(
    ("option", "reason"), [("size=1m", "No space left on device. Free"), ("noexec", "with noexec")]
)
def test_an_unfit_disk_is_named(release: Release, place: Path, option: str, reason: str) -> None:
    script = f'mount -t tmpfs -o mode=700,{option} none "$0"; "$@" || {{ ls -A "$0"; exit 1; }}'
    args = ("unshare", "--mount", "--map-root-user", "sh", "-ec", script, place)
    probe("mounts in a user namespace", *args, "true")
    assert reason in refusal(*args, release.file(), HEARTH_UNPACKED=place, PATH=os.environ["PATH"])


def test_starts_at_once_share_one_tree_and_remove_old_ones(
    release: Release, tree: Path, place: Path
) -> None:
    old, running, previous = (letter * 32 for letter in "abc")
    for age, name in enumerate((previous, running, old, "notes", "hearth-incomplete"), 1):
        (place / name / "libexec").mkdir(parents=True)
        (place / name / "libexec/hearth").touch()
        os.utime(place / name, (0, 1000 - age))
    place.chmod(0o700)
    held = os.open(place / running, os.O_RDONLY)
    fcntl.flock(held, fcntl.LOCK_SH)
    words, env = (release.file(), "--version"), {"HEARTH_UNPACKED": str(place)}
    starts = [subprocess.Popen(words, env=env, stdout=subprocess.PIPE, text=True) for _ in range(2)]
    reported = [start.communicate()[0] for start in starts]
    os.close(held)
    assert reported == [VERSION] * 2
    assert {path.name for path in place.iterdir()} == {tree.name, running, previous, "notes"}


@pytest.mark.parametrize("offset", variants(0, 1, 2, 3))
def test_kills_never_leave_half_a_tree(
    release: Release, tree: Path, place: Path, offset: int
) -> None:
    chance, env = random.Random(16), {"HEARTH_UNPACKED": str(place)}
    place.chmod(0o700)
    for delay_s in sorted(chance.uniform(0, 1.5) for _ in range(20))[offset::4]:
        with subprocess.Popen([release.file()], env=env, stderr=subprocess.DEVNULL) as process:
            time.sleep(delay_s)
            process.kill()
        if (place / tree.name).exists():
            output("diff", "--recursive", "--brief", tree, place / tree.name)
            shutil.rmtree(place / tree.name)
    assert output(release.file(), "--version", env=env) == VERSION
    assert [path.name for path in place.iterdir()] == [tree.name]


def test_only_a_server_starts_with_its_signals_held(release: Release, tree: Path, place: Path):
    pretend_unpacked(place, tree, "")
    # A shell could change the mask.
    script = "import signal\nprint(sorted(signal.pthread_sigmask(signal.SIG_BLOCK, ())))"
    (place / tree.name / "bin/hearth").write_text(f"#!{sys.executable}\n{script}\n")
    env = {"HEARTH_UNPACKED": str(place)}
    # A library that an earlier test used can leave SIGPIPE blocked in this process.
    inherited = signal.pthread_sigmask(signal.SIG_BLOCK, ())
    assert output(release.file(), "serve", env=env) == f"{sorted({*inherited, *SERVER_SIGNALS})}\n"
    assert output(release.file(), "admin", env=env) == f"{sorted(inherited)}\n"
