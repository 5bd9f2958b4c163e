"""The section `[backups]` of the settings, and the types of its values."""

from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Any

from msgspec import Meta, Struct

from hearth.config.values import (
    PORT_PATTERN,
    BucketEndpoint,
    BucketKeyId,
    BucketRegion,
    BucketSecret,
    Password,
)

_FOLDER = r"/[^\x00-\x1f]*"
_BUCKET = r"s3://[A-Za-z0-9][A-Za-z0-9._-]{1,62}(/[A-Za-z0-9_-][A-Za-z0-9._-]*)*"
_SFTP = rf"sftp://[^\s:/]+@([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:{PORT_PATTERN})?{_FOLDER}"

BackupUrl = Annotated[
    str,
    Meta(
        pattern=rf"^({_FOLDER}|{_BUCKET}|{_SFTP})\Z",
        description="an absolute path, s3://BUCKET/PREFIX, or sftp://USER@HOST:PORT/PATH without a"
        " password",
        examples=["/mnt/backups/hearth"],
    ),
]
AgePublicKey = Annotated[
    str,
    Meta(
        pattern=r"^age1[02-9ac-hj-np-z]{58}\Z",
        description="a public key of 62 characters that begins with age1, or a list of these",
    ),
]
TimeOfDay = Annotated[
    str,
    Meta(
        pattern=r"^([01][0-9]|2[0-3]):[0-5][0-9]\Z",
        description='a time in quotes such as "03:00", or a list of these',
    ),
]
PeriodCount = Annotated[int, Meta(ge=0, le=10_000, description="a number from 0 to 10000")]
SftpKey = Annotated[
    Path, Meta(description="the name of a file", examples=["/etc/hearth/sftp_ed25519"])
]
Fingerprint = Annotated[
    str,
    Meta(
        pattern=r"^SHA256:[A-Za-z0-9+/]{43}\Z",
        description="SHA256: and 43 characters, as `ssh-keygen -l` prints them, or a list of these",
    ),
]


class BackupsConfig(Struct, frozen=True, kw_only=True):
    """Encrypted [backups](backups.md) on a schedule.

    Hearth makes none until `place` and `public_keys` are set.
    """

    place: BackupUrl | None = None
    """The folder, S3 bucket or SFTP folder that gets the backups. Each server needs a place of its
    own. In an SFTP address, `/~/` means the home folder of the user."""

    public_keys: tuple[AgePublicKey, ...] = ()
    """The keys that backups are encrypted for. Each of their private keys can restore a backup.
    `hearth backups key FILE` creates a pair. After a change, all files are sent again."""

    at: tuple[TimeOfDay, ...] = ("03:00",)
    """The times of the backups on each day, in the time zone of this machine. With an empty list,
    only `hearth backups run` makes backups."""

    keep_days: PeriodCount = 7
    """The number of days whose last backup is kept. Days without a backup do not count."""

    keep_weeks: PeriodCount = 4
    """The number of weeks whose last backup is kept."""

    keep_months: PeriodCount = 12
    """The number of months whose last backup is kept. Deleted messages stay in backups for this
    time."""

    test_days: PeriodCount = 7
    """Days between two test restores, each of which downloads a whole backup. 0 means that only
    `hearth backups test` makes them."""

    s3_endpoint: BucketEndpoint | None = None
    """The URL of the S3 server for backups. If it is not set, Hearth uses Amazon's server of
    `s3_region`."""

    s3_region: BucketRegion = "us-east-1"
    """The region of the bucket for backups. Many servers accept any value."""

    s3_key_id: BucketKeyId | None = None
    """The ID of the access key. The key must be able to list the bucket, and to read, write and
    delete objects."""

    s3_secret: BucketSecret | None = None
    """The secret of the access key. The environment variable keeps it out of the settings file."""

    sftp_key: SftpKey | None = None
    """File with the private SSH key with which Hearth logs in, without a passphrase."""

    sftp_password: Password | None = None
    """The password with which Hearth logs in, if the SFTP server takes no key. The environment
    variable keeps it out of the settings file."""

    sftp_host_keys: tuple[Fingerprint, ...] = ()
    """The fingerprints of the SFTP server's host keys. Hearth logs in only at a server with one of
    these keys. `hearth backups list` prints the fingerprint that the server shows."""


def check_backup_values(values: Mapping[str, Any]) -> str | None:
    """Return what the given keys of the section lack, as a sentence."""
    if values.get("place") and not values.get("public_keys"):
        return (
            "Section [backups] needs public_keys with place. Create a key with: hearth backups key"
            " FILE"
        )
    return None
