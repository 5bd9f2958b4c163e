#!/bin/sh
# Creates .venv from the locks beside this file. `setup.sh` installs Hearth, `setup.sh dev` adds the
# packages for checks and tests, and `setup.sh docs` those for the documentation site. `setup.sh web`
# builds the web client. `setup.sh release …` runs packaging/release with this machine's registry.
set -eu
cd "$(dirname "$0")/.."

venv=.venv${EXTRA_VENV:+/$EXTRA_VENV}
packaging/venv.sh create "$venv"
python=$PWD/$venv/bin/python uv=$venv/bin/uv

[ -x "$uv" ] || "$python" -m pip install --quiet --disable-pip-version-check --require-hashes \
    -r packaging/bootstrap.lock

# uv does not read pip's configuration; pass on where this machine gets its packages from.
# `pip config get` would read only one file, and miss /etc/pip.conf.
pip_config=$("$python" -m pip config list)
pip_setting() { echo "$pip_config" | sed -n "s/^global\.$1='\(.*\)'$/\1/p" | tail -n 1; }
index=${UV_DEFAULT_INDEX:-${PIP_INDEX_URL:-$(pip_setting index-url)}}
[ -z "$index" ] || export UV_DEFAULT_INDEX="$index"
cert=${SSL_CERT_FILE:-${PIP_CERT:-$(pip_setting cert)}}
# Unlike pip, uv ignores the system's CAs, such as that of a company's proxy.
system_cas=/etc/ssl/certs/ca-certificates.crt
[ -n "$cert" ] || [ ! -s $system_cas ] || cert=$system_cas
[ -z "$cert" ] || export SSL_CERT_FILE="$cert"

install() {
    "$uv" pip install --quiet --python "$python" "$@" && return
    packaging/venv.sh explain "$venv"
    return 1
}
case "${1:-run}" in
run)
    echo "setup: installing Hearth into $venv" >&2
    install --require-hashes -r packaging/requirements.lock
    install --no-deps --no-build-isolation --editable .
    ;;
dev)
    echo "setup: installing the development tools" >&2
    install --require-hashes -r packaging/requirements-dev.lock
    # Each test process loads these packages. Without bytecode, each would compile all of them.
    (cd "$venv"/lib/python3*/site-packages && "$python" -m compileall -q -j 2 \
        _pytest aiohttp anyio cryptography discord dns hikari hypothesis PIL playwright psycopg \
        pydantic pydantic_settings redis schemathesis urllib3 werkzeug) || true
    "$python" -m compileall -q -j 2 hearth -x node_modules || true
    ;;
web)
    echo "setup: building the web client" >&2
    # Node comes in a wheel that not every machine can have.
    if ! install --require-hashes -r packaging/requirements-web.lock; then
        echo "setup: Node could not be installed, so there is no web client; the server runs without" >&2
        exit 0
    fi
    "$python" packaging/build_web.py build
    ;;
docs) install --require-hashes -r packaging/requirements-docs.lock ;;
release)
    shift
    PYTHONPATH=packaging exec "$python" -m release "$@"
    ;;
lock)
    lock() {
        "$uv" pip compile --quiet --universal --python-version 3.11 --generate-hashes \
            --no-header --no-annotate --no-emit-index-url --no-emit-find-links ${UPGRADE:+--upgrade} "$@"
    }
    lock packaging/bootstrap.in -o packaging/bootstrap.lock
    lock pyproject.toml --group build -o packaging/requirements.lock
    lock pyproject.toml --extra cluster --group build --group dev -c packaging/requirements.lock \
        -o packaging/requirements-dev.lock
    lock pyproject.toml --group build --group web -c packaging/requirements-dev.lock \
        -o packaging/requirements-web.lock
    lock pyproject.toml --group build --group docs -c packaging/requirements.lock \
        -o packaging/requirements-docs.lock
    lock pyproject.toml --extra cluster --group release -c packaging/requirements-dev.lock \
        -o packaging/requirements-release.lock
    ;;
*)
    echo "setup: unknown part: $1" >&2
    exit 2
    ;;
esac
