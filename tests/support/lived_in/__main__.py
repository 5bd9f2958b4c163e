"""Writes the lived-in server into a new data directory."""

import asyncio
from pathlib import Path

import click
import msgspec

from hearth.commands.config import load_config
from hearth.server.bootstrap import open_runtime
from tests.support.lived_in.fill import fill
from tests.support.lived_in.model import FULL, MANIFEST_FILE, Shape


async def write_directory(data: Path, shape: Shape) -> None:
    """Fill a directory with the embedded stores and the manifest."""
    async with open_runtime(load_config(None, str(data), "127.0.0.1:0")) as runtime:
        manifest = await fill([runtime], shape)
    (data / MANIFEST_FILE).write_bytes(msgspec.json.encode(manifest))


@click.command()
@click.argument("data", type=click.Path(path_type=Path))
@click.option("--factor", type=click.FloatRange(0, 1), default=FULL, show_default=True)
def main(data: Path, factor: float) -> None:
    """Create the directory DATA with the lived-in server, for `make serve ARGS='--data DATA'`."""
    if data.exists():
        raise click.ClickException(f"{data} already exists. Choose a new directory.")
    data.mkdir(mode=0o700, parents=True)
    asyncio.run(write_directory(data, Shape().scale(factor)))


if __name__ == "__main__":
    main()
