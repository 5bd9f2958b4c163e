"""Opens import sources, whose modules load on first use."""

from functools import partial

from hearth.config import Config
from hearth.core.imports.models import SourceSpec
from hearth.core.imports.ports import ImportSource, open_bot_source
from hearth.runtime.runtime import Runtime
from hearth.server.imports.discord import configure_discord
from hearth.store.imports.import_folder import DiskImportFolder


def configure_imports(config: Config, runtime: Runtime) -> None:
    """Let the runtime's imports open their sources."""
    configure_discord(config, runtime)
    runtime.imports.files = files = DiskImportFolder(
        config.server.data,
        wall=runtime.expiry_clock.wall,
        reserve_bytes=config.storage.reserve_bytes,
        shared=config.cluster.address is None,
    )
    runtime.imports.open_source = partial(open_source, config, runtime, files)


async def open_source(
    config: Config, runtime: Runtime, files: DiskImportFolder, request: SourceSpec
) -> ImportSource:
    """Return the source that `request` describes. Raises `ImportSourceError`."""
    if request.kind == "discord":
        return await open_bot_source(runtime.imports.discord(), request)

    from hearth.server.imports.reader_process import ReaderOptions, open_export

    archive, kind = await files.open(request.path)
    direct = runtime.settings.direct_gifs
    options = ReaderOptions(
        path=archive.path,
        kind=kind,
        guild_id=request.guild_id,
        slack_files_url=config.imports.slack_files_url,
        slack_files=config.imports.slack_files,
        proxy=config.outside.proxy,
        skip_giphy=direct is not None and direct.name == "GIPHY",
    )
    return await open_export(archive, options, runtime.load.yield_if_due)
