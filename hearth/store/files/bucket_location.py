"""The address and credentials of an S3 bucket."""

from msgspec import Struct


class BucketLocation(Struct, frozen=True):
    """A bucket and the key for it. `prefix` is empty or has no slash at its ends."""

    bucket: str
    prefix: str
    endpoint: str
    region: str
    key_id: str
    secret: str

    @property
    def name(self) -> str:
        """The place as it stands in the settings, such as `s3://bucket/prefix`."""
        return f"s3://{self.bucket}/{self.prefix}".rstrip("/")

    @property
    def endpoints(self) -> list[str]:
        """The URLs that all lead to this bucket."""
        return self.endpoint.split(",")
