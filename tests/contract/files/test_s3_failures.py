"""The errors of S3 providers: their meaning, their alerts, and backups that outlast them."""

import asyncio
from collections import Counter

import pytest
from click.testing import CliRunner

from hearth.commands.backups import backups
from hearth.commands.doctor.files import check_files
from hearth.config import Config, ServerConfig
from hearth.core import service_health
from hearth.core.messages.files.blobs import BlobTooLargeError
from hearth.core.retry import FailureKind
from hearth.server.backups.recovery import FETCHED_DIR, RestoreRequest
from hearth.server.backups.restore_process import handle_request
from hearth.server.backups.schedule import BackupScheduler
from hearth.server.bootstrap import open_runtime
from hearth.store import retry
from hearth.store.files import bucket as requests
from hearth.store.files.bucket import PART_BYTES, BucketError, S3Bucket, blob_key
from hearth.store.files.bucket_errors import CAUSES
from tests.support.contract.blobs import FakeWallClock, access, config_of, in_bucket, pieces, put
from tests.support.contract.repository import NONE_KEPT, BackupEnv, flip
from tests.support.fakes.s3 import error, fake_s3

TEMPORARY, ITEM, OPERATOR = FailureKind

REPLIES = [
    # Amazon S3
    (503, "SlowDown", "", TEMPORARY, "later"),
    (500, "InternalError", "", TEMPORARY, "later"),
    (400, "RequestTimeout", "", TEMPORARY, "network"),
    (400, "BadDigest", "", TEMPORARY, "network"),
    (400, "KMS.ThrottlingException", "", TEMPORARY, "later"),
    (404, "NoSuchUpload", "", TEMPORARY, "network"),
    (409, "OperationAborted", "", TEMPORARY, "later"),
    (403, "InvalidObjectState", "", ITEM, "lifecycle"),
    (400, "EntityTooLarge", "", ITEM, "size limits"),
    (301, "PermanentRedirect", "", OPERATOR, "s3_region"),
    (400, "IllegalLocationConstraintException", "", OPERATOR, "s3_region"),
    (400, "ExpiredToken", "", OPERATOR, "s3_secret"),
    (400, "KMS.DisabledException", "Key &quot;a&quot; is off", OPERATOR, 'Key "a" is off'),
    (400, "InvalidRequest", "Content-MD5 is required", OPERATOR, "Object Lock"),
    (403, "AccessDenied", "", OPERATOR, "Let it list"),
    (403, "AllAccessDisabled", "", OPERATOR, "billing"),
    (403, "InvalidAccessKeyId", "", OPERATOR, "Change storage.s3_key_id"),
    (403, "RequestTimeTooSkewed", "", OPERATOR, "clock"),
    (404, "NoSuchBucket", "", OPERATOR, "Create the bucket"),
    (501, "NotImplemented", "", OPERATOR, "settings"),
    # Backblaze B2
    (503, "ServiceUnavailable", "", TEMPORARY, "later"),
    (403, "AccessDenied", "storage cap exceeded", OPERATOR, "Raise the quota"),
    # Cloudflare R2
    (429, "TooManyRequests", "", TEMPORARY, "later"),
    (400, "ClientDisconnect", "", TEMPORARY, "network"),
    (409, "ObjectLockedByBucketPolicy", "", ITEM, "retention"),
    (401, "Unauthorized", "", OPERATOR, "s3_key_id"),
    (403, "NotEntitled", "", OPERATOR, "billing"),
    # MinIO
    (503, "XMinioServerNotInitialized", "", TEMPORARY, "later"),
    (400, "InvalidRequest", "WORM protected", ITEM, "retention"),
    (507, "XMinioStorageFull", "", OPERATOR, "free up space"),
    (400, "XMinioAdminBucketQuotaExceeded", "", OPERATOR, "Raise the quota"),
    # Garage
    (403, "AccessDenied", "Forbidden: Bucket size quota is reached", OPERATOR, "Raise the quota"),
    (403, "AccessDenied", "Forbidden: Invalid signature", OPERATOR, "Change storage.s3_secret"),
    (400, "AuthorizationHeaderMalformed", "expected garage", OPERATOR, "expected garage"),
    # Proxies
    (404, "", "", TEMPORARY, "Check the server"),
    (502, "", "", TEMPORARY, "later"),
    (522, "", "", TEMPORARY, "later"),
    (413, "", "", ITEM, "proxy"),
]


@pytest.fixture
async def provider(monkeypatch):
    monkeypatch.setattr(requests, "RETRIES", 0)
    monkeypatch.setattr(requests, "MIN_BACKOFF_S", 0)
    monkeypatch.setattr(retry, "MIN_RETRY_DELAY_S", 0)
    async with fake_s3() as s3:
        yield s3


async def test_each_reply_has_its_meaning(provider):
    bucket, causes = S3Bucket(provider.place), set()
    for status, code, message, kind, advice in REPLIES:
        for method, request in (
            ("PUT", lambda: bucket.put("key", pieces(b"x"), 1)),
            ("GET", lambda: bucket.read("key", 0, 1)),
            ("GET", lambda: anext(bucket.pages())),
            ("DELETE", lambda: bucket.delete("key")),
        ):
            provider.refuse(method, status, code, message)
            with pytest.raises(BucketError, match=advice) as failed:
                await request()
            assert failed.value.kind is kind, (method, status, code)
            causes.add(failed.value.fault.cause)
    assert CAUSES.keys() - causes == {"certificate"}


async def test_a_failure_pauses_only_its_kind_of_request(provider, monkeypatch):
    monkeypatch.setattr(requests, "MIN_BACKOFF_S", 60)
    bucket, provider.objects["old"] = S3Bucket(provider.place), b"x"
    provider.refuse("GET", 403, "InvalidObjectState")
    with pytest.raises(BucketError):
        await bucket.get("archived")
    provider.refuse("PUT", 403, "AccessDenied", "storage cap exceeded")
    with pytest.raises(BucketError):
        await bucket.put("new", pieces(b"x"), 1)
    assert await bucket.get("old") == b"x"
    await bucket.delete("old")
    assert bucket.is_ready()
    with pytest.raises(BucketError, match="cap"):
        bucket.require_available("write")


async def test_a_download_cap_is_named_and_lets_the_server_start(provider, tmp_path):
    async with open_runtime(config_of(provider, tmp_path)):
        provider.intercept = lambda _: error(403, "AccessDenied", "download cap exceeded")
    async with open_runtime(config_of(provider, tmp_path)) as runtime:
        with pytest.raises(BucketError, match="Raise the quota"):
            await runtime.blobs.size(bytes(32))


async def test_alerts_are_raised_and_cleared(provider, tmp_path, monkeypatch):
    async with open_runtime(config_of(provider, tmp_path)) as runtime:

        async def alerts_after_upload():
            await asyncio.gather(put(runtime.blobs, b"x"), return_exceptions=True)
            await runtime.tasks.wait("service-alert")
            return [thread.key for thread in runtime.alerts.active()]

        provider.refuse("PUT", 507, "XMinioStorageFull")
        assert await alerts_after_upload() == ["bucket-write"]
        provider.recover()
        assert await alerts_after_upload() == []
        provider.refuse("PUT", 503, "SlowDown")
        assert await alerts_after_upload() == []
        monkeypatch.setattr(service_health, "OUTAGE_THRESHOLD_S", 0)
        assert await alerts_after_upload() == ["bucket-write"]


@pytest.mark.parametrize("size", [1, PART_BYTES + 1])
async def test_object_lock_gets_its_checksum(provider, tmp_path, size):
    def locked(request):
        if request.method == "PUT" and "x-amz-checksum-sha256" not in request.headers:
            return error(400, "InvalidRequest", "An x-amz-checksum- header is required")
        return None

    provider.intercept = locked
    blobs = in_bucket(S3Bucket(provider.place), tmp_path, FakeWallClock())
    hash = await put(blobs, bytes(size))
    assert provider.objects == {blob_key(hash.hex()): bytes(size)}
    await blobs.close()


async def test_a_file_that_cannot_be_overwritten_can_be_posted_again(provider, tmp_path):
    blobs = in_bucket(S3Bucket(provider.place), tmp_path, FakeWallClock())
    hash = await put(blobs, b"twice")
    for reply in ((429, "TooManyRequests"), (409, "ObjectLockedByBucketPolicy")):
        provider.refuse("PUT", *reply)
        assert await put(blobs, b"twice") == hash
        with pytest.raises(BucketError):
            await put(blobs, b"new")
    await blobs.close()


async def test_a_file_beyond_the_providers_limit_is_too_large(provider, tmp_path):
    blobs = in_bucket(S3Bucket(provider.place), tmp_path, FakeWallClock())
    provider.refuse("PUT", 413)
    with pytest.raises(BlobTooLargeError):
        await put(blobs, b"large")
    await blobs.close()


@pytest.mark.parametrize(("version", "warns"), [("4_z27_f1", True), ("null", False)])
async def test_the_doctor_warns_of_old_versions(provider, tmp_path, version, warns):
    provider.headers["x-amz-version-id"] = version
    found = await asyncio.to_thread(check_files, config_of(provider, tmp_path))
    assert any(item.subject == "versions" for item in found) == warns


@pytest.fixture
async def site(provider, tmp_path):
    async with open_runtime(Config(server=ServerConfig(data=tmp_path / "data"))) as runtime:
        site = BackupEnv(runtime, tmp_path)
        site.change(place="s3://files", test_days=0, **access(provider))
        yield site


async def test_each_request_of_a_backup_and_a_restore_is_retried(provider, site):
    attempts = Counter()

    def flaky(request):
        attempts[key := (request.method, request.path_qs, request.headers.get("Range"))] += 1
        return error(503, "SlowDown") if attempts[key] <= 3 else None

    await site.add(1_300_000)
    provider.intercept = flaky
    await site.good_night(0)
    assert await site.faults("2026-01-01.1") == []
    outage = [error(404) for _ in range(4)]
    provider.intercept = lambda r: outage.pop() if outage and "/files/files/" in r.path else None
    assert await site.faults("2026-01-01.1") == []


async def test_backups_continue_while_deletions_are_rejected(provider, site):
    site.change(**NONE_KEPT)
    await site.good_night(0)
    provider.refuse("DELETE", 403, "AccessDenied")
    for day in (2, 4):
        report = await site.night(day)
        assert report.backup is not None
        assert "pruned" in report.place_trouble.text


@pytest.mark.slow
async def test_an_incomplete_backup_raises_an_alert(site):
    config = Config(server=ServerConfig(data=site.data), backups=site.settings)
    schedule, lost = BackupScheduler(config, site.runtime), await site.add()
    (site.data / "blobs" / blob_key(lost)).unlink()
    await schedule.run(test=False, take_over=False)
    assert [thread.key for thread in site.runtime.alerts.active()] == ["backup-gap"]
    await site.forget(lost)
    await schedule.run(test=False, take_over=False)
    assert site.runtime.alerts.active() == []


def allow_downloads(provider, limit):
    """Refuse the downloads of users' files beyond a limit. Return the list of the others."""
    served = []

    def capped(request):
        if request.method == "GET" and request.path.startswith("/files/files/"):
            if len(served) == limit:
                return error(403, "AccessDenied", "download cap exceeded")
            served.append(request.path)
        return None

    provider.intercept = capped
    return served


async def test_a_repeated_restore_keeps_verified_files(provider, site, tmp_path):
    lost, *hashes = [await site.add() for _ in range(6)]
    (site.data / "blobs" / blob_key(lost)).unlink()
    await site.good_night(0)
    data = tmp_path / "new"
    (data / "lost+found").mkdir(parents=True)
    env = {f"HEARTH_BACKUPS_{name.upper()}": value for name, value in access(provider).items()}

    def restore(*name):
        args = ["restore", *name, "--key", "-", "--place", "s3://files", "--data", str(data)]
        args.append("--without-damaged")
        return asyncio.to_thread(CliRunner().invoke, backups, args, input=site.key, env=env)

    allow_downloads(provider, 3)
    assert "Run the command again" in (await restore()).output
    assert "There is no backup" in (await restore("typo")).output
    first, _, _ = data.glob("restore.part/blobs/*/*/*")
    flip(first)
    first.with_name("of-another-backup").touch()
    served = allow_downloads(provider, 99)
    done = await restore()
    assert (done.exit_code, len(served)) == (0, 3), done.output
    assert f"File {lost} was lost before" in done.output
    assert {path.name for path in data.glob("blobs/*/*/*")} == set(hashes)


async def test_a_repeated_fetch_in_the_console_keeps_verified_files(provider, site, tmp_path):
    hashes = {await site.add() for _ in range(5)}
    await site.good_night(0)
    for limit in (3, 2):
        work = tmp_path / f"work-{limit}"
        allow_downloads(provider, limit)
        await handle_request(
            RestoreRequest(
                step="prepare",
                backup="2026-01-01.1",
                key=site.key,
                settings=site.settings,
                place={},
                staying={},
                storage=site.storage,
                data=site.data,
                work=work,
            )
        )
    assert {path.name for path in (work / FETCHED_DIR).glob("blobs/*/*/*")} == hashes
