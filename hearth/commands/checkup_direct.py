"""The checks of `hearth doctor files` for direct downloads and uploads: it acts as a browser."""

import json
import secrets
import time
from contextlib import suppress
from ipaddress import ip_address
from urllib.parse import urlsplit

from hearth.commands.checkup import Finding
from hearth.config import Config
from hearth.core.ports.failures import StorageAway
from hearth.core.signing import origin_of
from hearth.store.bucket import Bucket, Place
from hearth.store.direct_addresses import Addresses
from hearth.store.direct_trial import TEXT, Reply, ask, try_addresses

_UNKNOWN_PAGE = "https://hearth.invalid"
"""Stands for the address of the web client if the settings do not tell it."""


async def check_direct(place: Place, config: Config) -> list[Finding]:
    """Try the signed addresses that the settings turn on, with small objects of its own."""
    storage, public = config.storage, config.http.public_url
    addresses = Addresses(place, storage.s3_public_endpoint, time.time)
    page = None if public is None else origin_of(public)
    folder, origin = f"doctor-{secrets.token_hex(8)}", addresses.origin
    found, bucket = _address(origin, page), Bucket(place)
    try:
        trial = try_addresses(addresses, folder)
        if await bucket.whole(f"{folder}/stored") != TEXT:
            raise OSError("it has another bucket than s3_endpoint")
        found.append(_private(place, origin + addresses.path(f"{folder}/stored")))
        if storage.direct_downloads:
            found.append(_signed("downloads", origin, trial.downloads))
        if storage.direct_uploads:
            found.append(_signed("uploads", origin, trial.uploads))
            if not trial.uploads:
                url = addresses.upload(f"{folder}/sent", len(TEXT), trial.guard)
                found.append(_cors(place, url, page))
    except (OSError, StorageAway) as error:
        todo = (
            "Check s3_public_endpoint and s3_region in section [storage]. A proxy in front of the"
            " S3 server must pass on the Host header and the path unchanged."
        )
        found.append(
            Finding("address", "trouble", f"Signed addresses fail at {origin}: {error}.", todo)
        )
    finally:
        with suppress(StorageAway):
            await bucket.delete(f"{folder}/stored")
            await bucket.delete(f"{folder}/sent")
    return found


def _address(bucket: str, page: str | None) -> list[Finding]:
    """Check that browsers which show the page will contact the bucket."""
    todo = "Set s3_public_endpoint in section [storage] to an address that all clients reach."
    if "[" in bucket:
        text = f"Browsers cannot use {bucket}: the policy of a page cannot name an IPv6 address."
        return [Finding("address", "trouble", text, todo)]
    if page is None:
        return []
    if page == bucket:
        text = f"The web client shares {page} with the S3 server, where uploaders write objects."
        return [Finding("address", "trouble", text, "Give the S3 server a host name of its own.")]
    if page.startswith("https:") and bucket.startswith("http:"):
        text = f"Browsers do not let {page} use {bucket}, which has no HTTPS."
        return [Finding("address", "trouble", text, todo)]
    if _is_local(bucket) and not _is_local(page):
        text = f"Clients are sent to {bucket}, which they reach only in its own network."
        return [Finding("address", "warning", text, todo)]
    return []


def _is_local(origin: str) -> bool:
    host = urlsplit(origin).hostname or ""
    try:
        return not ip_address(host).is_global
    except ValueError:
        return "." not in host or host.endswith((".local", ".internal", ".home.arpa"))


def _private(place: Place, unsigned: str) -> Finding:
    if ask("GET", unsigned).body == TEXT:
        text = f"Everybody can read the files in {place.name}, without a signature."
        return Finding("private", "trouble", text, "Turn off public access to the bucket.")
    return Finding("private", "ok", f"{place.name} refuses readers without a signature.")


def _signed(what: str, origin: str, fault: str) -> Finding:
    if fault:
        text = f"{origin} {fault}, so {what} pass through Hearth."
        todo = f"Use another S3 server, or turn off direct_{what} in section [storage]."
        return Finding(what, "trouble", text, todo)
    return Finding(what, "ok", f"Signed {what} work at {origin}.")


def _cors(place: Place, url: str, page: str | None) -> Finding:
    """Upload as a browser does: it asks first, and needs the permission in both replies."""
    origin = page or _UNKNOWN_PAGE
    asked = {
        "Origin": origin,
        "Access-Control-Request-Method": "PUT",
        "Access-Control-Request-Headers": "content-type",
    }
    reply = ask("OPTIONS", url, asked)

    def allows(answer: Reply) -> bool:
        return answer.headers.get("Access-Control-Allow-Origin") in ("*", origin)

    def lists(header: str, wanted: str) -> bool:
        named = ",".join(reply.headers.get_all(f"Access-Control-Allow-{header}") or ())
        return bool({"*", wanted} & {each.strip().lower() for each in named.split(",")})

    pages = page or "any address"
    if (
        200 <= reply.status < 300
        and allows(reply)
        and allows(ask("PUT", url, {"Origin": origin}, TEXT))
        and lists("Methods", "put")
        and lists("Headers", "content-type")
    ):
        return Finding("cors", "ok", f"{place.name} takes uploads from browsers at {pages}.")
    rule = {
        "AllowedOrigins": [page or "*"],
        "AllowedMethods": ["PUT"],
        "AllowedHeaders": ["content-type"],
        "MaxAgeSeconds": 3600,
    }
    text = f"{place.name} takes no uploads from browsers at {pages}. They send files to Hearth."
    todo = (
        "Add this CORS rule to the bucket. The command replaces all of its rules:"
        f" aws s3api put-bucket-cors --endpoint-url {place.endpoints[0]} --bucket {place.bucket}"
        f" --cors-configuration '{json.dumps({'CORSRules': [rule]})}'"
    )
    # Without public_url, the bucket may have a rule for an address that is not known here.
    return Finding("cors", "warning" if page is None else "trouble", text, todo)
