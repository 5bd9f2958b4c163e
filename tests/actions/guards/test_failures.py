"""Code that tolerates an expected error, such as a deleted channel, passes every other one on."""

import contextlib
import errno
from datetime import datetime
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

import pytest
from msgspec.structs import replace

from hearth.actions.bots.interactions.http_endpoints import verify_endpoint
from hearth.actions.community.discovery import list_loaded_guilds
from hearth.actions.guilds import bans
from hearth.actions.messages.files.direct_uploads import (
    ingest_referenced_uploads,
    ingest_upload,
)
from hearth.actions.messages.polls.votes import end_due_polls
from hearth.actions.messages.scheduled import send_due_messages
from hearth.actions.notifications import email_digests
from hearth.actions.operator import account_deletion, purge
from hearth.actions.webhooks import crossposts
from hearth.actions.webhooks.webhooks import revoke_webhook
from hearth.core import errors
from hearth.core.bots.interactions.ports import EndpointResponse
from hearth.core.errors import ApiError
from hearth.core.messages.files.attachments import DIRECT_UPLOAD_PREFIX, AttachmentRequest
from hearth.core.messages.previews.ports import FetchError
from hearth.core.operations import OPERATOR
from hearth.core.ports.errors import DatabaseUnavailableError, StorageError, StorageFullError
from hearth.runtime.dispatch import dispatch_to_all
from hearth.runtime.follow_ups import seal_body, unseal_body
from hearth.runtime.moderation.retention import postpone_expiry
from hearth.runtime.partitions import NotLeaderError
from hearth.runtime.rollback import best_effort
from tests.support.actions.app import ANN
from tests.support.actions.guards import (
    Case,
    Scene,
    configure,
    fail,
    rejects,
    table,
    wait,
)
from tests.support.actions.threads import archive_and_evict, start_thread
from tests.support.actions.undo import wait_for_deletions
from tests.support.sweeps.recipes import (
    CLIENT,
    IN_GUILD,
    LATER,
)
from tests.support.sweeps.requests import Request

FAULT, OUTAGE = ApiError(errors.INTERNAL), ApiError(errors.SHUTTING_DOWN)
FAIL_LOG = fail("append", FAULT)
DELAYED_READ = {"channel_id": "{channel}", "message_id": "{message}", "read_at": 1}
ROW: Any = SimpleNamespace(id=1, crosspost=SimpleNamespace(channel_id=1))


def _any_channel(runtime) -> int:
    return next(i for a in runtime.aggregates.values() if a.snapshot for i in a.snapshot.channels)


JOBS = {
    "guilds.bans": lambda runtime: bans._request_sweep(runtime, 1),
    "messages.polls.votes": end_due_polls,
    "notifications.email_digests": lambda runtime: email_digests._ask(
        runtime, "summarize_missed", {}, ROW
    ),
    "operator.purge": lambda runtime: purge._request_deletion(runtime, _any_channel(runtime), ROW),
    "webhooks.crossposts": lambda runtime: crossposts._deliver(runtime, [ROW]),
    "webhooks.webhooks": lambda runtime: revoke_webhook(runtime, ROW),
}


async def webhook_code(scene: Scene) -> str:
    query = {"client_id": "{bot}", "scope": "webhook.incoming", "response_type": "code"}
    granted = await scene.call(
        "answer_oauth2_request", {"authorize": True, "webhook_channel_id": "{channel}"}, query=query
    )
    return granted["location"].partition("code=")[2].partition("&")[0]


EXTRA_KINDS = {"webhook_code": webhook_code}


@table(
    rejects(
        "INTERNAL", Request("bulk_delete_messages", {"messages": ["{message}", "{poll}"]}), FAIL_LOG
    ),
    rejects("INTERNAL", Request("create_poll_vote", message_id="{poll}"), FAIL_LOG),
    rejects("INTERNAL", Request("bulk_delete_webhook_messages"), "webhook_message", FAIL_LOG),
    rejects(
        "INTERNAL",
        Request("sweep_authors", by="system", **IN_GUILD),
        Request("steer_imported_author", {"step": "assign", "user_id": "{claimant}"}),
        FAIL_LOG,
    ),
    rejects(
        "INTERNAL",
        Request("delete_message_as_operator", {"channel": "{channel}", "message": "{message}"}),
        FAIL_LOG,
    ),
    rejects(
        "INTERNAL",
        Request("act_on_guild_members", {"action": "ban", "user_ids": ["{member}"]}),
        fail("commit", FAULT),
    ),
    rejects("INTERNAL", Request("create_application", {"name": "Made"}), fail("save", FAULT)),
    rejects(
        "INTERNAL",
        Request("invite_resolve", query={"with_accepted": True}),
        fail("guilds.invites:find_invite", FAULT),
    ),
    rejects(
        "RATE_LIMITED",
        Request("ack_bulk", {"read_states": [DELAYED_READ]}),
        fail("users.read_marks:dispatch", OUTAGE),
    ),
    rejects("INTERNAL", Request("check_claim_link"), fail("metadata.one_time_link", FAULT)),
    rejects("INTERNAL", Request("check_reset_link"), fail("metadata.one_time_link", FAULT)),
    rejects("INTERNAL", Request("check_storage"), fail("blobs.verify_all", FAULT)),
    rejects(
        "INTERNAL",
        Request(
            "create_oauth2_token",
            CLIENT | {"grant_type": "authorization_code", "code": "{webhook_code}"},
            by="anonymous",
        ),
        fail("oauth.tokens:grant_webhook", FAULT),
    ),
    rejects(
        "INTERNAL",
        Request("list_saved_messages"),
        "saved",
        fail("notifications.saved_messages:dispatch", FAULT),
    ),
    rejects(
        "RATE_LIMITED",
        Request("list_saved_messages"),
        "saved",
        fail("notifications.saved_messages:dispatch", errors.rate_limited(1)),
    ),
    rejects(
        "SHUTTING_DOWN",
        Request("list_recent_mentions"),
        "mention",
        fail("users.mentions:dispatch", OUTAGE),
    ),
    rejects(
        "INTERNAL",
        Request("delete_message_as_operator", {"channel": "{channel}", "message": "{message}"}),
        fail("messages.delete:remove_message", FAULT),
    ),
)
async def test_a_storage_failure_reaches_the_caller(scene: Scene, case: Case) -> None:
    await case.check(scene)


@pytest.mark.parametrize("module", JOBS)
async def test_a_job_skips_what_is_gone_but_retries_after_a_failure(
    scene: Scene, module: str
) -> None:
    await scene.run("poll", wait(30 * 86_400), configure("write", AsyncMock()))
    for error in (FAULT, OUTAGE, OSError()):
        await scene.run(fail(f"{module}:dispatch", error))
        with pytest.raises((type(error), StorageError)):
            await JOBS[module](scene.runtime)
    await scene.run(fail(f"{module}:dispatch", ApiError(errors.UNKNOWN_WEBHOOK)))
    await JOBS[module](scene.runtime)


def test_only_the_expected_class_of_errors_is_suppressed() -> None:
    with pytest.raises(ApiError), account_deletion._unless_gone():
        raise FAULT
    with pytest.raises(ApiError), best_effort("audit entry"):
        raise ApiError(errors.MISSING_ACCESS)


async def test_a_step_that_another_key_sealed_is_rejected(scene: Scene) -> None:
    request = AttachmentRequest(id=1)
    body = seal_body(scene.runtime, request)
    assert unseal_body(scene.runtime, body, AttachmentRequest) == request
    await scene.run(configure("settings.key", b"k" * 32))
    with pytest.raises(ApiError):
        unseal_body(scene.runtime, body, AttachmentRequest)


async def test_a_purge_waits_for_the_leader_of_a_deleted_channel(scene: Scene) -> None:
    await scene.run(configure("operator.purge:dispatch_to_all", AsyncMock(return_value=[False])))
    with pytest.raises(NotLeaderError):
        await purge._request_deletion(scene.runtime, 1, ROW)


async def test_a_database_outage_is_not_mistaken_for_a_missing_row(scene: Scene) -> None:
    thread_id = await start_thread(scene.app)
    await archive_and_evict(scene.app, thread_id)
    outage = DatabaseUnavailableError("The database is down.", 1)
    await scene.run(fail("metadata.threads", outage))
    with pytest.raises(DatabaseUnavailableError):
        await scene.app.call("get_channel", ANN, channel_id=thread_id)
    await scene.run(fail("metadata.aggregate_id_of", outage))
    with pytest.raises(DatabaseUnavailableError):
        await scene.runtime.aggregate_id_of(1)


async def test_only_unpinning_works_without_a_retention_hold(scene: Scene) -> None:
    await scene.run(fail("metadata.has_retention_rules", StorageFullError("The disk is full.")))
    await postpone_expiry(scene.runtime, 1, "pin", [1])
    with pytest.raises(ApiError):
        await postpone_expiry(scene.runtime, 1, "message", [1])


async def test_a_call_to_all_leaders_raises_a_leaders_error(scene: Scene) -> None:
    with pytest.raises(ApiError, match="Unauthorized"):
        await dispatch_to_all(scene.runtime, list_loaded_guilds, OPERATOR, {})


@pytest.mark.parametrize(
    ("name", "who", "size", "error"),
    [
        ("other", "user", 6, errors.UNKNOWN_UPLOAD),
        ("a", "member", 6, errors.UNKNOWN_UPLOAD),
        ("a", "user", None, errors.UNKNOWN_UPLOAD),
        ("a", "user", 6, errors.FILE_TOO_LARGE),
    ],
)
async def test_a_direct_upload_must_match_its_announcement(
    scene: Scene, name: str, who: str, size: int | None, error: errors.ErrorSpec
) -> None:
    pending = await scene.runtime.metadata.upload((await scene.get("upload"))["id"])
    await scene.runtime.write([replace(pending, name=f"{DIRECT_UPLOAD_PREFIX}a", blob=None)])
    bucket = SimpleNamespace(size=AsyncMock(return_value=size), delete=AsyncMock())
    for presigner, expected in ((None, errors.UNKNOWN_UPLOAD), (bucket, error)):
        scene.runtime.files.presigner = presigner
        with pytest.raises(ApiError) as caught:
            await ingest_upload(scene.runtime, DIRECT_UPLOAD_PREFIX + name, await scene.id(who))
        assert caught.value.error is expected


@pytest.mark.parametrize(
    ("kind", "writer"),
    [
        ("user", "operator.export_contents:write_export"),
        ("guild", "imports.export_writer:write_guild_export"),
    ],
)
async def test_an_export_blames_disk_space_only_if_it_ran_out(
    scene: Scene, kind: str, writer: str
) -> None:
    responses = []
    for number in (errno.EIO, errno.ENOSPC):
        await scene.run(fail(writer, OSError(number, "Write failed")))
        with pytest.raises(ApiError) as caught:
            await scene.call(f"export_{kind}", {kind: f"{{{kind}}}"})
        responses.append(caught.value.body)
    assert responses[0] == ApiError(errors.STORAGE_FULL).body != responses[1]


@pytest.mark.parametrize(
    ("genuine", "forged", "problem"),
    [
        (FetchError("No route."), 401, "No route"),
        (EndpointResponse(500, b'{"type": 1}'), 401, "instead of 200"),
        (EndpointResponse(200, b'{"type": 4}'), 401, "must answer a PING"),
        (EndpointResponse(200, b'{"type": 1}'), 200, "wrong signature"),
    ],
)
async def test_an_interactions_endpoint_must_pass_its_check(
    scene: Scene, genuine: object, forged: int, problem: str
) -> None:
    post = AsyncMock(side_effect=[genuine, EndpointResponse(forged)])
    await scene.run(configure("interactions.endpoints", SimpleNamespace(post=post)))
    created = await scene.call("create_application", {"name": "Made"})
    application = await scene.runtime.applications.find(int(created["id"]))
    for key, expected in ((b"damaged", "private key"), (application.private_key, problem)):
        with pytest.raises(ApiError) as caught:
            await verify_endpoint(
                scene.runtime, replace(application, private_key=key), "http://localhost/"
            )
        assert expected in str(caught.value.body)


async def test_a_message_reports_why_its_direct_upload_failed(scene: Scene) -> None:
    await scene.run(fail("messages.files.direct_uploads:ingest_upload", OUTAGE))
    body = SimpleNamespace(attachments=[AttachmentRequest(id=0, uploaded_filename="a")])
    with pytest.raises(ApiError):
        await ingest_referenced_uploads(scene.runtime, 1, body)


async def test_a_scheduled_message_stays_if_storing_it_fails(scene: Scene) -> None:
    await scene.run("scheduled", fail("append", OSError()))
    scene.app.clock.seconds += (
        datetime.fromisoformat(LATER["scheduled_at"]).timestamp() - scene.app.clock.wall()
    )
    await send_due_messages(scene.runtime)
    assert len(await scene.call("list_scheduled_messages")) == 1


async def test_an_undo_keeps_the_copy_if_restoring_it_fails(scene: Scene) -> None:
    await scene.run("action", FAIL_LOG)
    with contextlib.suppress(ApiError):
        await scene.call("undo_moderator_actions", {"user_id": "{user}"})
        await wait_for_deletions(scene.app)
    assert (await scene.app.state())["kept_messages"]
