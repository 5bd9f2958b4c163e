"""Moves an export from the data directory to the operator's output file."""

import os
import shutil
from pathlib import Path

import click

from hearth.commands.admin.client import AdminClient


def fetch_export(operator: AdminClient, operation: str, body: dict[str, str], file: Path) -> None:
    """Run an operation that writes an export, and move the export to a new, private `file`."""
    try:
        descriptor = os.open(file, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    except OSError as error:
        raise click.ClickException(f"{file} cannot be created: {error.strerror}.") from None
    try:
        with os.fdopen(descriptor, "wb") as copy:
            export_path = Path(operator.call(operation, body)["path"])
            with export_path.open("rb") as source:
                shutil.copyfileobj(source, copy)
            export_path.unlink()
    except BaseException:
        file.unlink()
        raise
