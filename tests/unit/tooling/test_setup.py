"""Setup stops early where Hearth can't run, and repairs what it can."""

import shutil
import sys
import venv
from pathlib import Path

import pytest

from tests.support.scripts import Checkout


@pytest.fixture
def checkout(tmp_path: Path) -> Checkout:
    return Checkout(tmp_path)


@pytest.fixture
def installed(checkout: Checkout) -> Path:
    """A .venv that make considers up to date."""
    folder = checkout.root / ".venv"
    venv.create(folder, symlinks=True)
    (next(folder.glob("lib/*/site-packages")) / "pip.py").touch()
    (folder / ".stamp-run").touch()
    return folder


def patched_python(checkout: Checkout, patch: str) -> Path:
    """Return a Python that runs `patch` before the code of `-c`."""
    script = f'exec "{sys.executable}" -c "import platform, sys; {patch}\n$2"'
    return checkout.fake("other-python", script)


def reinstalls(checkout: Checkout, *options: str) -> bool:
    done = checkout.run("make", "--dry-run", "serve", *options)
    assert done.returncode == 0, done.stderr
    return "setup.sh run" in done.stdout


@pytest.mark.parametrize("target", ["serve", "test"])
@pytest.mark.parametrize(
    ("kernel", "name", "remedy"),
    [
        ("Darwin", "macOS", "Docker"),
        ("MINGW64_NT-10.0-26100", "Windows", "WSL"),
        ("MSYS_NT-10.0-26100", "Windows", "WSL"),
        ("CYGWIN_NT-10.0", "Windows", "WSL"),
        ("FreeBSD", "FreeBSD", "virtual machine"),
    ],
)
def test_other_systems_are_told_what_works(checkout, target, kernel, name, remedy):
    checkout.fake("bin/uname", f"echo {kernel}")
    done = checkout.run("make", target)
    assert done.returncode != 0
    assert f"needs Linux, and this is {name}." in done.stderr
    assert remedy in done.stderr
    assert not (checkout.root / ".venv").exists()


@pytest.mark.parametrize(
    ("patch", "name"),
    [
        ("sys.version_info = 3, 1", "Python 3.1."),
        ("sys.version_info = 3, 10", "Python 3.10."),
        ("sys.version_info = 3, 99; sys.abiflags = 't'", "free-threaded Python 3.99."),
        ("sys.abiflags = 't'", "free-threaded Python"),
        ("platform.python_implementation = lambda: 'PyPy'", "PyPy"),
        ("sys.exit(127)", "missing"),
    ],
)
def test_an_unsupported_python_changes_nothing(checkout, installed, patch, name):
    python = patched_python(checkout, f"sys._base_executable = 'other'; {patch}")
    done = checkout.run("make", "serve", f"PYTHON={python}")
    assert done.returncode != 0
    assert f"Python 3.11 to 3.15, but {python} is {name}" in done.stderr
    assert "make serve PYTHON=python3.15" in done.stderr
    assert not reinstalls(checkout)


@pytest.mark.parametrize("minor", range(11, 17))
def test_a_supported_or_newer_python_replaces_the_environment(checkout, installed, minor):
    base = checkout.fake("base", f"echo Python 3.{minor}")
    python = patched_python(
        checkout, f"sys._base_executable = '{base}'; sys.version_info = 3, {minor}"
    )
    assert reinstalls(checkout, f"PYTHON={python}")
    done = checkout.run("packaging/venv.sh", "create", ".venv", PYTHON=str(python))
    assert done.returncode == 0
    assert (f"Trying Python 3.{minor} anyway" in done.stderr) == (minor > 15)
    assert checkout.calls("base")[-1] == "-m venv --clear .venv"


@pytest.mark.parametrize(("other", "chosen"), [("3.12", "python3.12"), ("3.10", "python3")])
def test_a_newer_python_is_the_last_choice(checkout: Checkout, other: str, chosen: str) -> None:
    script = (checkout.root / "packaging/venv.sh").read_text()
    checkout.fake("venv.sh", script.replace("/usr/bin/python3", "python3"))
    versions = {f"python3.{minor}": "0" for minor in range(11, 16)}
    versions |= {"python3": "3.99", f"python{other}": other}
    for name, version in versions.items():
        answers = f'*realpath*) echo "$0" ;; *platform*) echo Python {version} ;;'
        checkout.fake(f"bin/{name}", f'case "$2" in {answers} esac')
    assert checkout.run("./venv.sh", "create", ".venv").returncode == 0
    assert checkout.calls(f"bin/{chosen}")[-1] == "-m venv --clear .venv"


@pytest.mark.parametrize("minor", [15, 16])
def test_a_failed_attempt_on_a_newer_python_has_a_remedy(checkout: Checkout, minor: int) -> None:
    checkout.fake(".venv/bin/python", f"echo Python 3.{minor}")
    checkout.fake(".venv/bin/uv", "exit 1")
    done = checkout.run("make", "serve")
    assert done.returncode != 0
    assert len(checkout.calls(".venv/bin/uv")) == 1
    assert ("make serve PYTHON=python3.15" in done.stderr) == (minor > 15)


def test_the_same_python_by_another_name_keeps_the_environment(checkout, installed):
    assert not reinstalls(checkout, f"PYTHON={sys.executable}")
    assert not reinstalls(checkout, "PYTHON=.venv/bin/python")


def test_an_environment_whose_python_is_gone_is_reinstalled(checkout, installed):
    (installed / "bin/python").unlink()
    (installed / "bin/python").symlink_to("removed")
    assert reinstalls(checkout)


def test_an_environment_whose_python_was_upgraded_is_reinstalled(checkout, installed):
    shutil.move(next(installed.glob("lib/*")), installed / "lib/python3.9")
    assert reinstalls(checkout)


def test_uv_gets_the_system_wide_settings_of_pip(checkout):
    checkout.fake("packaging/venv.sh")
    checkout.fake(".venv/bin/python", f'exec "{sys.executable}" "$@"')
    checkout.fake(".venv/bin/uv", 'echo "$UV_DEFAULT_INDEX"')
    (checkout.root / "pip").mkdir()
    (checkout.root / "pip/pip.conf").write_text("[global]\nindex-url = http://127.0.0.1/simple\n")
    done = checkout.run("packaging/setup.sh", "docs", XDG_CONFIG_DIRS=str(checkout.root))
    assert done.stdout.startswith("http"), done.stderr  # /etc/pip.conf may name another index.


@pytest.mark.parametrize("uid", [0, 1000])
def test_the_missing_venv_package_is_named_if_apt_fails(checkout, uid):
    checkout.fake("bin/id", f"echo {uid}")
    checkout.fake("bin/apt-get", 'case "$*" in *update) ;; *) exit 100 ;; esac')
    python = patched_python(
        checkout,
        "sys._base_executable = '$0'; sys.version_info = 3, 13; sys.modules['ensurepip'] = None",
    )
    done = checkout.run("make", "serve", f"PYTHON={python}")
    assert done.returncode != 0
    assert "sudo apt-get install python3.13-venv" in done.stderr
    calls = checkout.calls("bin/apt-get")
    assert any(" install " in call for call in calls) == (uid == 0)
    assert calls[-1].endswith("download python3-pip-whl")


@pytest.mark.parametrize(
    ("uid", "has_libraries", "expected"),
    [
        (0, False, ["-m playwright install --only-shell --with-deps chromium"]),
        (1000, True, ["-m playwright install --only-shell chromium"]),
        (1000, False, []),
    ],
)
def test_playwright_provides_chromium_once_if_apt_does_not(checkout, uid, has_libraries, expected):
    libraries = "asound atk-bridge-2.0 atomic gbm nss3 Xcomposite Xdamage xkbcommon Xrandr"
    checkout.fake("bin/id", f"echo {uid}")
    checkout.fake("bin/ldconfig", f"printf 'lib%s.so ' {libraries if has_libraries else 'c'}")
    shell = ".cache/ms-playwright/chromium_headless_shell-1/linux/chrome-headless-shell"
    checkout.fake(".venv/bin/python", f"install -D /dev/null {shell}")
    for _ in range(2):
        done = checkout.run("packaging/test-deps.sh", "fast", HEARTH_TEST_CHROMIUM="/absent")
        assert done.returncode == 0
        assert ("missing: chromium-headless-shell" in done.stdout) == (not expected)
    assert checkout.calls(".venv/bin/python") == expected
