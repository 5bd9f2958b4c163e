"""Opens the configured backup destination."""

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path

from hearth.config.sections import BackupsConfig
from hearth.store.backups.destinations import BucketDestination, LocalDestination
from hearth.store.backups.errors import RepositoryError
from hearth.store.backups.repository import BackupRepository
from hearth.store.files.bucket import S3Bucket
from hearth.store.files.bucket_location import BucketLocation
from hearth.store.retry import Retrier


@asynccontextmanager
async def open_repository(
    settings: BackupsConfig, work: Path, reserve_bytes: int = 0, retrier: Retrier | None = None
) -> AsyncGenerator[BackupRepository]:
    """Open the repository, with `work` for temporary files.

    A destination on the same disk as `work` leaves `reserve_bytes` free. Raises `StorageOpenError`.
    """
    destination, retrier = settings.place, retrier or Retrier()
    assert destination is not None
    if destination.startswith("sftp://"):
        from hearth.store.backups.sftp import SftpLogin, open_sftp

        login = SftpLogin.from_url(
            destination, settings.sftp_key, settings.sftp_password, settings.sftp_host_keys
        )
        async with open_sftp(login, retrier) as sftp:
            yield BackupRepository(sftp, work)
    elif destination.startswith("s3://"):
        yield BackupRepository(
            BucketDestination(S3Bucket(_bucket_location(settings, destination)), retrier), work
        )
    else:
        folder = Path(destination)
        yield BackupRepository(
            LocalDestination(folder, reserve_bytes if is_same_disk(folder, work) else 0), work
        )


def is_same_disk(one: Path, other: Path) -> bool:
    """Return whether two paths, which need not exist yet, are in the same file system."""

    def disk(path: Path) -> int:
        path = path.absolute()
        return (
            next(ancestor for ancestor in (path, *path.parents) if ancestor.exists()).stat().st_dev
        )

    return disk(one) == disk(other)


def _bucket_location(settings: BackupsConfig, destination: str) -> BucketLocation:
    if settings.s3_key_id is None or settings.s3_secret is None:
        raise RepositoryError(
            f"{destination} needs an access key.",
            "Set backups.s3_key_id and backups.s3_secret, or HEARTH_BACKUPS_S3_KEY_ID and"
            " HEARTH_BACKUPS_S3_SECRET in the environment.",
        )
    bucket, _, prefix = destination.removeprefix("s3://").partition("/")
    endpoint = settings.s3_endpoint or f"https://s3.{settings.s3_region}.amazonaws.com"
    return BucketLocation(
        bucket, prefix, endpoint, settings.s3_region, settings.s3_key_id, settings.s3_secret
    )
