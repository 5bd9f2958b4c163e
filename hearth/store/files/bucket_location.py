"""The location and credentials of an S3 bucket."""

from urllib.parse import urlsplit

from msgspec import Struct


class BucketLocation(Struct, frozen=True):
    """A bucket and its credentials. `prefix` has no leading or trailing slash."""

    bucket: str
    prefix: str
    endpoint: str
    region: str
    key_id: str
    secret: str

    @property
    def name(self) -> str:
        """The location as written in the config, such as `s3://bucket/prefix`."""
        return f"s3://{self.bucket}/{self.prefix}".rstrip("/")

    @property
    def endpoints(self) -> list[str]:
        """Equivalent endpoint URLs for this bucket."""
        return self.endpoint.split(",")

    @property
    def ports(self) -> set[int]:
        """The TCP ports of the endpoints."""
        urls = map(urlsplit, self.endpoints)
        return {url.port or (80 if url.scheme == "http" else 443) for url in urls}
