"""Doctor checks for direct downloads and uploads, which imitate a browser."""

import json
import secrets
import time
from contextlib import suppress
from ipaddress import ip_address
from urllib.parse import urlsplit

from hearth.commands.doctor.findings import Finding
from hearth.config import Config
from hearth.core.messages.files.s3_signing import url_origin
from hearth.core.ports.errors import StorageUnavailableError
from hearth.store.files.bucket import S3Bucket
from hearth.store.files.bucket_location import BucketLocation
from hearth.store.files.presigned_probe import (
    PROBE_CONTENT,
    S3Response,
    probe_presigned_urls,
    send_request,
)
from hearth.store.files.presigned_urls import UrlPresigner

_PLACEHOLDER_ORIGIN = "https://hearth.invalid"
"""Stands in for the web client's origin if `public_url` is not set."""


async def check_presigned(location: BucketLocation, config: Config) -> list[Finding]:
    """Probe the enabled kinds of presigned URLs with small test objects."""
    storage, public = config.storage, config.http.public_url
    signer = UrlPresigner(location, storage.s3_public_endpoint, time.time)
    page = None if public is None else url_origin(public)
    folder, origin = f"doctor-{secrets.token_hex(8)}", signer.origin
    findings, bucket = _check_origin(origin, page), S3Bucket(location)
    try:
        probe = probe_presigned_urls(signer, folder)
        if await bucket.get(f"{folder}/stored") != PROBE_CONTENT:
            raise OSError("it serves a different bucket than storage.s3_endpoint")
        findings.append(_check_private(location, origin + signer.path(f"{folder}/stored")))
        if storage.direct_downloads:
            findings.append(_report_probe("downloads", origin, probe.downloads))
        if storage.direct_uploads:
            findings.append(_report_probe("uploads", origin, probe.uploads))
            if not probe.uploads:
                url = signer.upload_url(f"{folder}/sent", len(PROBE_CONTENT), probe.guard)
                findings.append(_check_cors(location, url, page))
    except (OSError, StorageUnavailableError) as error:
        remedy = (
            "Check storage.s3_public_endpoint and storage.s3_region. A proxy in front of the S3"
            " server must pass on the Host header and the path unchanged."
        )
        findings.append(
            Finding("address", "trouble", f"Signed URLs fail at {origin}: {error}.", remedy)
        )
    finally:
        with suppress(StorageUnavailableError):
            await bucket.delete(f"{folder}/stored")
            await bucket.delete(f"{folder}/sent")
    return findings


def _check_origin(bucket: str, page: str | None) -> list[Finding]:
    """Check that browsers on the web client's origin may contact the bucket."""
    remedy = "Set storage.s3_public_endpoint to an address that all clients can reach."
    if "[" in bucket:
        text = (
            f"Browsers cannot use {bucket}: a Content Security Policy cannot list an IPv6 address."
        )
        return [Finding("address", "trouble", text, remedy)]
    if page is None:
        return []
    if page == bucket:
        text = (
            f"The web client shares the origin {page} with the S3 server, which hosts user uploads."
        )
        return [Finding("address", "trouble", text, "Give the S3 server its own host name.")]
    if page.startswith("https:") and bucket.startswith("http:"):
        text = f"Browsers do not let {page} use {bucket}, which has no HTTPS."
        return [Finding("address", "trouble", text, remedy)]
    if _is_local(bucket) and not _is_local(page):
        text = f"Clients are redirected to {bucket}, which is reachable only from its own network."
        return [Finding("address", "warning", text, remedy)]
    return []


def _is_local(origin: str) -> bool:
    host = urlsplit(origin).hostname or ""
    try:
        return not ip_address(host).is_global
    except ValueError:
        return "." not in host or host.endswith((".local", ".internal", ".home.arpa"))


def _check_private(location: BucketLocation, unsigned: str) -> Finding:
    if send_request("GET", unsigned).body == PROBE_CONTENT:
        text = f"Anyone can read the files in {location.name} without a signature."
        return Finding("private", "trouble", text, "Turn off public access to the bucket.")
    return Finding("private", "ok", f"{location.name} rejects unsigned reads.")


def _report_probe(what: str, origin: str, fault: str) -> Finding:
    if fault:
        text = f"{origin} {fault}, so {what} pass through Hearth."
        remedy = f"Use another S3 server, or turn off storage.direct_{what}."
        return Finding(what, "trouble", text, remedy)
    return Finding(what, "ok", f"Signed {what} work at {origin}.")


def _check_cors(location: BucketLocation, url: str, page: str | None) -> Finding:
    """Upload like a browser. Both the preflight and the PUT response must allow the origin."""
    origin = page or _PLACEHOLDER_ORIGIN
    headers = {
        "Origin": origin,
        "Access-Control-Request-Method": "PUT",
        "Access-Control-Request-Headers": "content-type",
    }
    preflight = send_request("OPTIONS", url, headers)

    def allows(response: S3Response) -> bool:
        return response.headers.get("Access-Control-Allow-Origin") in ("*", origin)

    def lists(header: str, wanted: str) -> bool:
        header_value = ",".join(preflight.headers.get_all(f"Access-Control-Allow-{header}") or ())
        return bool({"*", wanted} & {item.strip().lower() for item in header_value.split(",")})

    pages = page or "any address"
    if (
        200 <= preflight.status < 300
        and allows(preflight)
        and allows(send_request("PUT", url, {"Origin": origin}, PROBE_CONTENT))
        and lists("Methods", "put")
        and lists("Headers", "content-type")
    ):
        return Finding("cors", "ok", f"{location.name} accepts uploads from browsers at {pages}.")
    rule = {
        "AllowedOrigins": [page or "*"],
        "AllowedMethods": ["PUT"],
        "AllowedHeaders": ["content-type"],
        "MaxAgeSeconds": 3600,
    }
    text = (
        f"{location.name} rejects uploads from browsers at {pages}. They upload through Hearth"
        " instead."
    )
    remedy = (
        "Add this CORS rule to the bucket. The command replaces all of its rules:"
        f" aws s3api put-bucket-cors --endpoint-url {location.endpoints[0]} --bucket"
        f" {location.bucket} --cors-configuration '{json.dumps({'CORSRules': [rule]})}'"
    )
    # Without public_url, the bucket may have a rule for an address that is not known here.
    return Finding("cors", "warning" if page is None else "trouble", text, remedy)
