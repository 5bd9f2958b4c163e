"""`hearth upgrade`: replaces the executable by a signed one, and restarts the server."""

import os
import re
import subprocess
from pathlib import Path

import click

from hearth import __version__
from hearth.commands.settings import failures, require_data, settings
from hearth.config import Config
from hearth.core.versions import VERSION, rank
from hearth.edge.text import indented

TEST_S = 120.0
"""Time for the new program to unpack itself and answer."""

_SIGNATURE_BYTES = 16 << 10
"""Bytes of a signature file that are read."""


@click.command()
@click.argument("file", type=click.Path(path_type=Path))
@click.option("--config", type=click.Path(path_type=Path), help="Settings file, in TOML.")
@click.option("--data", help="Data directory of the server. Default: ./data.")
def upgrade(file: Path, config: Path | None, data: str | None) -> None:
    """Verify the signature of a new executable, install it, and restart the server."""
    # Only this command needs these modules.
    from hearth.commands.upgrade_restart import restart_server
    from hearth.server.installation import executable, how_to_upgrade
    from hearth.store.upgrades.program import Program

    chosen = settings(config, data)
    require_data(chosen)
    if not file.is_file():
        raise click.ClickException(f"{file} is no file. Name the executable that you downloaded.")
    with failures(chosen):
        path = executable()
        if path is None:
            _verify(chosen, file, file)
            raise click.ClickException(
                f"The signature of {file} is valid, but only the single executable can replace"
                f" itself. {how_to_upgrade()}"
            )
        program = Program(path)
        with program.locked(), program.candidate(file) as candidate:
            _verify(chosen, file, candidate)
            program.permit()
            version = _version_of(file, candidate)
            _try(candidate, chosen, config)
            if program.replace():
                click.echo(f"Version {version} is installed as {program.path}.")
                click.echo(f"Version {__version__} is kept for `hearth rollback`.")
            else:
                click.echo(f"Version {version} is installed already.")
        restart_server(chosen.server.data, program.path)


def _verify(config: Config, file: Path, content: Path) -> None:
    """Exit unless the signature beside `file` is valid for `content`."""
    from hearth.server.installation import release_key
    from hearth.store.upgrades.signature import BadSignature, verify

    key, signature = config.updates.public_key or release_key(), Path(f"{file}.minisig")
    if key is None:
        raise click.ClickException(
            "This Hearth was built without a key, so it cannot verify signatures. Set"
            " public_key in section [updates] to the key that signs your releases."
        )
    if not signature.is_file():
        raise click.ClickException(f"{signature} is missing. Download it into the same folder.")
    try:
        with signature.open("rb") as opened:
            verify(content, opened.read(_SIGNATURE_BYTES), key)
    except BadSignature as error:
        raise click.ClickException(
            f"{file} was not installed: {error}. Download it and its signature again."
        ) from None


def _version_of(file: Path, candidate: Path) -> str:
    """Return the version of the new program. Exit if it does not run here, or is older."""
    done = _run(candidate, "--version")
    found = re.fullmatch(rf"hearth, version ({VERSION})\n", done.stdout, re.ASCII)
    if found is None:
        reason = f" ({indented(done.stderr.strip())})" if done.stderr.strip() else ""
        raise click.ClickException(
            f"{file} is no Hearth that runs on this machine{reason}. Download the executable for"
            f" Linux on {os.uname().machine}."
        )
    if rank(found[1]) < rank(__version__):
        raise click.ClickException(
            f"{file} is version {found[1]}, which is older than this one, {__version__}. To undo"
            " an upgrade, run `hearth rollback`."
        )
    return found[1]


def _try(candidate: Path, config: Config, settings_file: Path | None) -> None:
    """Exit if the new program refuses the settings, or has no room for its snapshot."""
    from hearth.commands.ownership import acting_for_owner
    from hearth.server.succession import TRIAL

    words = [] if settings_file is None else ["--config", str(settings_file)]
    with acting_for_owner(config.server.data):
        done = _run(candidate, "serve", "--data", str(config.server.data), *words, **{TRIAL: "1"})
    if done.returncode:
        reason = done.stderr.strip().removeprefix("Error: ")
        raise click.ClickException(
            indented(f"The new version cannot start, so it was not installed. {reason}")
        )


def _run(program: Path, *words: str, **environment: str) -> subprocess.CompletedProcess[str]:
    try:
        return subprocess.run(  # noqa: S603
            [program, *words],
            env={**os.environ, **environment},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            errors="replace",
            timeout=TEST_S,
            check=False,
        )
    except subprocess.TimeoutExpired:
        return subprocess.CompletedProcess(words, 1, "", f"no answer within {TEST_S:.0f} s")
    except OSError as error:
        return subprocess.CompletedProcess(words, 1, "", error.strerror)
