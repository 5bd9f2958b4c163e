"""`hearth upgrade`: replaces the executable by a signed one, and restarts the server."""

import os
import re
from pathlib import Path

import click

from hearth import __version__
from hearth.commands.config import load_config, report_errors, require_data
from hearth.config import Config
from hearth.core.operator.versions import VERSION_PATTERN, version_key
from hearth.util.text import escape_and_indent

PREFLIGHT_TIMEOUT_S = 120.0
"""Timeout for the new executable to unpack itself and respond."""

_MAX_SIGNATURE_BYTES = 16 << 10


@click.command()
@click.argument("file", type=click.Path(path_type=Path))
@click.option("--config", type=click.Path(path_type=Path), help="Config file (TOML).")
@click.option("--data", help="Data directory of the server. Default: ./data.")
def upgrade(file: Path, config: Path | None, data: str | None) -> None:
    """Verify the signature of a new executable, install it, and restart the server."""
    # Only this command needs these modules.
    from hearth.commands.upgrades.restart import restart_server
    from hearth.server.upgrades.installation import get_executable, upgrade_instructions
    from hearth.store.upgrades.executable import Executable

    settings = load_config(config, data)
    require_data(settings)
    if not file.is_file():
        raise click.ClickException(
            f"{file} is not a file. Specify the executable that you downloaded."
        )
    with report_errors(settings):
        path = get_executable()
        if path is None:
            _verify(settings, file, file)
            raise click.ClickException(
                f"The signature of {file} is valid, but only the standalone executable can replace"
                f" itself. {upgrade_instructions()}"
            )
        program = Executable(path)
        with program.lock(), program.stage(file) as candidate:
            _verify(settings, file, candidate)
            program.copy_permissions()
            version = _check_version(file, candidate)
            _preflight(candidate, settings, config)
            _print_notes(candidate, settings, config)
            if program.replace():
                click.echo(f"Version {version} is installed as {program.path}.")
                click.echo(f"Version {__version__} is kept for `hearth rollback`.")
            else:
                click.echo(f"Version {version} is already installed.")
        restart_server(settings.server.data, program.path)


def _verify(config: Config, file: Path, content: Path) -> None:
    """Exit unless the signature next to `file` is valid for `content`."""
    from hearth.server.upgrades.installation import release_key
    from hearth.store.upgrades.signature import SignatureError, verify_signature

    key, signature = config.updates.public_key or release_key(), Path(f"{file}.minisig")
    if key is None:
        raise click.ClickException(
            "Hearth was built without a key, so it cannot verify signatures. Set"
            " updates.public_key to the key that signs your releases."
        )
    if not signature.is_file():
        raise click.ClickException(f"{signature} is missing. Download it to the same directory.")
    try:
        with signature.open("rb") as opened:
            verify_signature(content, opened.read(_MAX_SIGNATURE_BYTES), key)
    except SignatureError as error:
        raise click.ClickException(
            f"{file} was not installed: {error}. Download it and its signature again."
        ) from None


def _check_version(file: Path, candidate: Path) -> str:
    """Return the version of the new program. Exit if it does not run here, or is older."""
    from hearth.util import child_process

    output, error = child_process.run([candidate, "--version"], timeout_s=PREFLIGHT_TIMEOUT_S)
    match = re.fullmatch(rf"hearth, version ({VERSION_PATTERN})\n", output, re.ASCII)
    if match is None:
        reason = f" ({escape_and_indent(error)})" if error else ""
        raise click.ClickException(
            f"{file} is not a Hearth executable that runs on this machine{reason}. Download the"
            f" executable for Linux on {os.uname().machine}."
        )
    if version_key(match[1]) < version_key(__version__):
        raise click.ClickException(
            f"{file} is version {match[1]}, which is older than this one, {__version__}. To undo"
            " an upgrade, run `hearth rollback`."
        )
    return match[1]


def _preflight(candidate: Path, config: Config, settings_file: Path | None) -> None:
    """Exit if the new program rejects the settings, or has no room for its snapshot."""
    from hearth.commands.file_ownership import preserve_ownership
    from hearth.server.workers.reexec import DRY_RUN_ENV
    from hearth.util import child_process

    with preserve_ownership(config.server.data):
        command = [candidate, "serve", *_server_options(config, settings_file)]
        _, error = child_process.run(command, {DRY_RUN_ENV: "1"}, PREFLIGHT_TIMEOUT_S)
    if error is not None:
        reason = error.removeprefix("Error: ")
        raise click.ClickException(
            escape_and_indent(f"The new version cannot start, so it was not installed. {reason}")
        )


def _print_notes(candidate: Path, config: Config, settings_file: Path | None) -> None:
    """Print the new program's upgrade notes. If that fails, its first start still logs them."""
    from hearth.util import child_process

    command = [candidate, "upgrade-notes", *_server_options(config, settings_file)]
    output, _ = child_process.run(command, timeout_s=PREFLIGHT_TIMEOUT_S)
    click.echo(output, nl=False)


def _server_options(config: Config, settings_file: Path | None) -> list[str | Path]:
    options: list[str | Path] = ["--data", config.server.data]
    return options if settings_file is None else [*options, "--config", settings_file]
