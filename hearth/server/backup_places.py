"""Opens the place for backups that the settings name."""

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from pathlib import Path

from hearth.config.backups import Backups
from hearth.store.bucket import Bucket
from hearth.store.bucket import Place as BucketAddress
from hearth.store.retrying import Retrier
from hearth.store.vault.failures import VaultFailed
from hearth.store.vault.places import BucketPlace, FolderPlace
from hearth.store.vault.vault import Vault


@asynccontextmanager
async def open_vault(
    settings: Backups, work: Path, reserve_bytes: int = 0, retrier: Retrier | None = None
) -> AsyncGenerator[Vault]:
    """Return the backups during the block. Objects pass through the folder `work`.

    A folder on the disk of `work` leaves `reserve_bytes` free. Raises `Unusable`.
    """
    place, retrier = settings.place, retrier or Retrier()
    assert place is not None
    if place.startswith("sftp://"):
        from hearth.store.vault.sftp import Login, connected

        login = Login.at(place, settings.sftp_key, settings.sftp_password, settings.sftp_host_keys)
        async with connected(login, retrier) as sftp:
            yield Vault(sftp, work)
    elif place.startswith("s3://"):
        yield Vault(BucketPlace(Bucket(_address(settings, place)), retrier), work)
    else:
        folder = Path(place)
        yield Vault(FolderPlace(folder, reserve_bytes if same_disk(folder, work) else 0), work)


def same_disk(one: Path, other: Path) -> bool:
    """Return whether two paths, which need not exist yet, are in the same file system."""

    def disk(path: Path) -> int:
        path = path.absolute()
        return next(each for each in (path, *path.parents) if each.exists()).stat().st_dev

    return disk(one) == disk(other)


def _address(settings: Backups, place: str) -> BucketAddress:
    if settings.s3_key_id is None or settings.s3_secret is None:
        raise VaultFailed(
            f"{place} needs an access key.",
            "Set s3_key_id and s3_secret in section [backups], or HEARTH_BACKUPS_S3_KEY_ID and"
            " HEARTH_BACKUPS_S3_SECRET in the environment.",
        )
    bucket, _, prefix = place.removeprefix("s3://").partition("/")
    endpoint = settings.s3_endpoint or f"https://s3.{settings.s3_region}.amazonaws.com"
    return BucketAddress(
        bucket, prefix, endpoint, settings.s3_region, settings.s3_key_id, settings.s3_secret
    )
