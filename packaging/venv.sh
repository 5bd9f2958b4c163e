#!/bin/sh
# Provides the virtual environment, with pip, or says why Hearth can't run here.
# `venv.sh create DIR` keeps an environment that still works, unless PYTHON names another Python.
# `venv.sh check DIR` changes nothing, and succeeds if `create` would keep the environment.
# `venv.sh explain DIR` follows a failed installation, and prints a remedy if Python is too new.
set -eu
action=$1 venv=$2

# The lock files have wheels for these versions.
OLDEST=3.11 NEWEST=3.15

fail() {
    printf 'setup: %s\n' "$@" >&2
    exit 1
}

# describe PYTHON: prints "Python 3.13", "free-threaded Python 3.14" or "PyPy 3.11".
describe() {
    "$1" -c 'import platform, sys
build = "free-threaded " if "t" in getattr(sys, "abiflags", "") else ""
name = platform.python_implementation().replace("CPython", "Python")
print(build + name + " %d.%d" % sys.version_info[:2])' 2>/dev/null
}

versions() { seq -f 3.%g "${NEWEST#3.}" -1 "${OLDEST#3.}"; }

is_supported() { describe "$1" | grep -qxF "$(versions | sed 's/^/Python /')"; }

# A newer Python often works, so it gets an attempt.
is_newer() {
    minor=$(describe "$1" | sed -n 's/^Python 3\.//p')
    [ "${minor:-0}" -gt "${NEWEST#3.}" ]
}

is_usable() { is_supported "$1" || is_newer "$1"; }

has_ensurepip() { "$1" -c 'import ensurepip' 2>/dev/null; }

# interpreter PYTHON: prints the program behind any links, shims and virtual environments.
interpreter() { "$1" -c 'import os, sys; print(os.path.realpath(sys._base_executable))'; }

# After a system upgrade, bin/python is gone or is a version that doesn't see the packages.
is_current() {
    is_usable "$venv/bin/python" && "$venv/bin/python" -c 'import pip' &&
        { [ -z "${PYTHON:-}" ] || [ "$(interpreter "$PYTHON")" = "$(interpreter "$venv/bin/python")" ]; }
} 2>/dev/null

# The system's Python comes first. Builds of pyenv and similar tools lack profile-guided
# optimization, and run Hearth much slower.
find_python() {
    for condition in has_ensurepip true; do
        for candidate in /usr/bin/python3 python3 $(versions | sed 's/^/python/'); do
            is_supported "$candidate" && "$condition" "$candidate" && echo "$candidate" && return
        done
    done
    is_newer /usr/bin/python3 && echo /usr/bin/python3 && return
    echo python3
}

apt_install() {
    [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null || return 1
    echo "setup: installing $1" >&2
    output=$({ apt-get -q update && DEBIAN_FRONTEND=noninteractive \
        apt-get -q install -y --no-install-recommends "$1" ca-certificates; } 2>&1 </dev/null) ||
        { echo "$output" >&2 && return 1; }
}

# Any user can download Debian's pip. Containers have no package lists, so use private ones.
download_pip() (
    cd "$1" && mkdir -p lists/partial &&
        set -- -qq -o "Dir::State::lists=$1/lists" -o "Dir::Cache=$1" &&
        apt-get "$@" update && apt-get "$@" download python3-pip-whl && dpkg-deb -x ./*.deb .
) >/dev/null 2>&1

docker="Run it in Docker (docs/install/docker.md), or develop in the dev container (.devcontainer/)."
system=$(uname -s)
case $system in
Linux) ;;
Darwin) fail "Hearth needs Linux, and this is macOS." "$docker" ;;
MINGW* | MSYS* | CYGWIN* | Windows*)
    fail "Hearth needs Linux, and this is Windows." "$docker" \
        "Or run 'wsl --install', and clone Hearth into your home directory in WSL."
    ;;
*) fail "Hearth needs Linux, and this is $system." "Run it in a Linux virtual machine." ;;
esac

install_newest="run 'uv python install $NEWEST' and then 'make serve PYTHON=python$NEWEST'."
no_python="Docker needs no Python: see docs/install/docker.md."
if [ "$action" = explain ]; then
    is_newer "$venv/bin/python" || exit 0
    fail "The installation failed, probably because a package doesn't support $(describe "$venv/bin/python") yet." \
        "To use a supported version, $install_newest" "$no_python"
fi

if is_current; then exit 0; fi
[ "$action" = create ] || exit 1

python=${PYTHON:-$(find_python)}
if [ -z "${PYTHON:-}" ] && ! command -v "$python" >/dev/null; then
    apt_install python3-venv || true
fi
is_usable "$python" || fail \
    "Hearth needs the standard build of Python $OLDEST to $NEWEST, but $python is $(describe "$python" || echo missing)." \
    "Debian 12, Ubuntu 24.04 and later have one: sudo apt-get install python3 python3-venv" \
    "Elsewhere, or without root, $install_newest" "$no_python"
if is_newer "$python"; then
    echo "setup: warning: Hearth is tested on Python $OLDEST to $NEWEST. Trying $(describe "$python") anyway." >&2
    echo "setup: If Hearth doesn't work, $install_newest" >&2
fi

python=$(interpreter "$python")
name=$(describe "$python")
package=python${name#Python }-venv
echo "setup: creating $venv with $name" >&2
if has_ensurepip "$python" || { apt_install "$package" && has_ensurepip "$python"; }; then
    exec "$python" -m venv --clear "$venv"
fi

downloads=$(mktemp -d)
trap 'rm -rf "$downloads"' EXIT
download_pip "$downloads" || fail "$python can't create virtual environments." \
    "On Debian or Ubuntu, run: sudo apt-get install $package"
"$python" -m venv --clear --without-pip "$venv"
set -- "$downloads"/usr/share/python-wheels/pip-*.whl
"$venv/bin/python" "$1/pip" install --quiet --no-index --ignore-installed "$1"
