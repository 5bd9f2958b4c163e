"""An import stops when its source, owner or disk changes, and its invitation needs a valid bot."""

import asyncio
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

import pytest
from msgspec.structs import replace

from hearth.actions.imports import throttle
from hearth.actions.imports.authors import AuthorImporter
from hearth.actions.imports.converter import ImportConverter
from hearth.actions.imports.guild_importer import GuildImporter
from hearth.actions.imports.job import ImportJob, can_own_guild, closing_source
from hearth.actions.imports.remote_source import RemoteSource
from hearth.actions.imports.sync import run_import
from hearth.actions.imports.undo import undo_import
from hearth.core import errors
from hearth.core.errors import ApiError
from hearth.core.imports.foreign import ForeignUser
from hearth.core.imports.models import ImportCounts
from hearth.core.imports.ports import FileUnavailableError, ImportSourceError, SourceSpec
from hearth.core.messages.files.attachments import MediaLimits
from hearth.core.ports.errors import StorageFullError
from hearth.core.users.auth.models import DELETED, SUSPENDED
from hearth.runtime.partitions import NotLeaderError
from tests.support.actions.fake_source import OLD, FakeSource
from tests.support.actions.guards import (
    UNKNOWN,
    Case,
    Scene,
    Step,
    before,
    configure,
    edit_row,
    fail,
    rejects,
    set_account,
    table,
)
from tests.support.actions.import_runs import ImportEnv, move
from tests.support.actions.imported_guild import ImportedGuild, form_error_code
from tests.support.harness import wait_until
from tests.support.sweeps.requests import Request

__all__ = ["move"]

DELETE_IMPORTED = Request("delete_guild", by="operator", guild_id=str(OLD))
FAULT = ApiError(errors.INTERNAL)
FROM_SLACK = edit_row("get_import_origin", "guild", service="slack")


def set_bot(token: str = "valid") -> Request:
    return Request("steer_invitation", {"step": "set_bot", "token": token}, given="discord")


def post(**body: str) -> Request:
    return Request("steer_invitation", {"step": "post", "content": "x"} | body, given="discord")


async def discord(scene: Scene) -> None:
    """Fake a service whose bot is in the old community, whatever the token, and cannot post."""
    await scene.get("author")
    report = SimpleNamespace(communities=[SimpleNamespace(id=await scene.id("guild"))])
    service = SimpleNamespace(
        describe_bot=AsyncMock(return_value=report),
        post_message=AsyncMock(side_effect=ImportSourceError("post_refused")),
    )
    scene.runtime.imports.discord = lambda: service


async def bot_author(scene: Scene) -> int:
    imported = await ImportedGuild.open(
        scene.app, await scene.id("guild"), await scene.id("channel")
    )
    await imported.write(ForeignUser(id=7 << 40, username="robot", bot=True))
    return 7 << 40


async def forget_foreign_id(scene: Scene) -> None:
    ids = await scene.id("guild"), [await scene.id("author")]
    (author,) = await scene.runtime.metadata.get_authors(*ids)
    await scene.runtime.write([replace(author, foreign_id=None)])


async def delete_after_authors(scene: Scene) -> None:
    resolve = AuthorImporter.resolve

    async def resolve_and_delete(self: AuthorImporter, users: Any) -> Any:
        resolved = await resolve(self, users)
        if users:
            await scene.run(DELETE_IMPORTED)
        return resolved

    scene.patch.setattr(AuthorImporter, "resolve", resolve_and_delete)


def use_up_quota(name: str) -> Step:
    return configure(
        "imports.claims.claim_secrets:try_consume_quota",
        AsyncMock(side_effect=lambda runtime, key, limit: key[0] != name),
    )


EXTRA_KINDS = {"discord": discord, "bot_author": bot_author}


@table(
    *(rejects("BOT_UNKNOWN", set_bot(token)) for token in ("", "é", "a\nb")),
    rejects("BOT_UNKNOWN", set_bot(), FROM_SLACK),
    rejects("BOT_UNKNOWN", set_bot(), edit_row("get_import_origin", "guild", foreign_id=1)),
    rejects("UNKNOWN_CHANNEL", post(), set_bot()),
    rejects("BASE_TYPE_REQUIRED", post(channel_id="{channel}", content=" "), set_bot()),
    rejects("POST_REFUSED", post(channel_id="{channel}"), set_bot()),
    rejects(
        "PROOF_NOT_OFFERED",
        Request("claim_imported_author", {"step": "start_login"}),
        "discord",
        FROM_SLACK,
        configure("settings.discord_login", ("1", "secret")),
    ),
    rejects(
        "PROOF_NOT_OFFERED",
        Request("claim_imported_author", {"step": "send_code", "author_id": "{author}"}),
        set_bot(),
        forget_foreign_id,
    ),
    rejects("AUTHOR_NOT_FOUND", Request("claim_imported_author", {"author_id": "{bot_author}"})),
    *(
        rejects(
            "CODE_TOO_SOON",
            Request("claim_imported_author", {"step": "send_code", "author_id": "{author}"}),
            set_bot(),
            use_up_quota(name),
        )
        for name in ("claim codes", "claim messages")
    ),
    rejects(
        "CODE_TOO_SOON",
        Request("greet_imported_author", {"username": "writer"}),
        set_bot(),
        use_up_quota("claim links"),
    ),
)
async def test_invitations_and_claims_need_the_old_service(scene: Scene, case: Case) -> None:
    await case.check(scene)


@pytest.mark.parametrize(
    ("reason", "step"),
    [
        ("community_deleted", delete_after_authors),
        ("token_missing", edit_row("get_import_run", "run", token=None)),
        ("other_community", edit_row("get_import_run", "run", guild_id=1)),
        ("community_deleted", edit_row("get_import_run", "run", done=ImportCounts(messages=1))),
        (
            "community_deleted",
            before("imports.convert_structure:find_conflicting_ids", DELETE_IMPORTED),
        ),
        ("community_deleted", before("imports.convert_messages:convert_pages", DELETE_IMPORTED)),
        (
            "source_unreachable",
            fail("imports.sync:_sync_once", ImportSourceError("source_unreachable")),
        ),
        (
            "owner_deleted",
            before("imports.sync:_sync_once", set_account("stranger", disabled=DELETED)),
        ),
        ("disk_full", configure("settings.reserve_bytes", 1 << 60)),
        ("disk_full", fail("append", StorageFullError("The disk is full."))),
    ],
)
async def test_an_import_stops_with_a_reason(
    scene: Scene, move: ImportEnv, reason: str, step: Step
) -> None:
    scene.recipes["run"] = lambda _: move.check()
    await scene.run("run", step)
    await move.step("start", owner=str(await scene.id("stranger")))
    run = await move.rested()
    assert (run["state"], run["problem"]["reason"]) == ("stopped", reason)


async def test_only_an_active_human_can_own_an_import(scene: Scene, move: ImportEnv) -> None:
    await move.check()
    await scene.run(set_account("stranger", disabled=SUSPENDED))
    for kind in ("application", "stranger"):
        start = move.step("start", owner=str(await scene.id(kind)))
        assert await form_error_code(start) == "IMPORT_OWNER_INVALID"
    assert not await can_own_guild(scene.runtime, int(UNKNOWN))


async def test_a_step_must_fit_the_import(scene: Scene, move: ImportEnv) -> None:
    run = {"id": (await move.check(kind="dce", path="export"))["id"]}
    assert (
        await form_error_code(move.step("start", owner="dan", follow=True))
        == "IMPORT_CANNOT_FOLLOW"
    )
    pause = Request("apply_import_step", run | {"step": "pause"}, by="system", guild_id=str(OLD))
    for request in (Request("preview_import_undo", run), pause):
        await rejects("IMPORT_STEP_IMPOSSIBLE", request).check(scene)


@pytest.mark.parametrize(
    ("again", "reason"), [(True, "community_deleted"), (False, "owner_deleted")]
)
async def test_only_a_first_import_with_an_owner_creates_its_guild(
    scene: Scene, move: ImportEnv, again: bool, reason: str
) -> None:
    await move.check()
    run = await scene.runtime.metadata.get_import_run(int(move.id))
    run = replace(run, checked=replace(run.checked, again=again), owner_id=None)
    with pytest.raises(ImportSourceError) as caught:
        await GuildImporter.open(ImportJob(scene.runtime, run), move.old)
    assert caught.value.reason == reason


async def test_a_check_notices_that_the_earlier_import_is_gone(
    scene: Scene, move: ImportEnv
) -> None:
    await move.whole()
    await scene.run(before("imports.preflight:_existing_name", DELETE_IMPORTED))
    assert (await move.check())["problem"]["reason"] == "community_deleted"


async def test_only_the_guilds_leader_steers_its_import(scene: Scene, move: ImportEnv) -> None:
    run = {"id": (await move.check())["id"], "step": "pause"}
    async with scene.runtime.imports.task_lock:
        call = asyncio.create_task(
            scene.call("apply_import_step", run, by="system", guild_id=str(OLD))
        )
        await wait_until(lambda: scene.runtime.imports.task_lock._waiters)
        await scene.run(configure("leads", lambda _: False))
    with pytest.raises(NotLeaderError):
        await call
    scene.patch.undo()
    scene.runtime.partitions.rejected_writes -= 1


async def test_a_running_import_keeps_checking_the_disk(scene: Scene) -> None:
    await scene.run(
        configure("settings.reserve_bytes", 1 << 60),
        configure("imports.throttle:DISK_CHECK_INTERVAL_S", 0),
    )
    with pytest.raises(StorageFullError):
        await throttle.ImportThrottle(scene.runtime).wait(1)


async def test_following_stops_at_an_error_that_will_not_pass(
    scene: Scene, move: ImportEnv
) -> None:
    await move.check()
    stored = await scene.runtime.metadata.get_import_run(int(move.id))
    move.old.token = "replaced"
    job = ImportJob(scene.runtime, replace(stored, state="following", follow=True))
    with pytest.raises(ImportSourceError):
        await asyncio.wait_for(run_import(job), 10)


async def test_an_undo_fails_if_the_guild_cannot_be_deleted(scene: Scene, move: ImportEnv) -> None:
    await move.whole()
    job = ImportJob(scene.runtime, await scene.runtime.metadata.get_import_run(int(move.id)))
    await scene.run(fail("imports.undo:dispatch", FAULT))
    with pytest.raises(ApiError):
        await undo_import(job)


async def test_a_remote_source_passes_its_errors_on(scene: Scene, move: ImportEnv) -> None:
    source = await RemoteSource.open(scene.runtime, SourceSpec(kind="dce"))
    async with closing_source(source):
        move.old.away = True
        with pytest.raises(ImportSourceError):
            await source.get_guild()
        with pytest.raises(FileUnavailableError):
            await anext(source.read_file("missing", 1))
        with pytest.raises(ApiError):
            await source._read("iter_members", index=1)
    await scene.runtime.tasks.wait("import-source")
    with pytest.raises(ApiError):
        await source.get_guild()


async def test_imported_files_fit_the_guilds_quota(scene: Scene) -> None:
    await scene.run(configure("settings.media", MediaLimits(guild_bytes=5)))
    converter = ImportConverter(scene.runtime, FakeSource(), OLD)
    copies = [
        await converter.copy_file("a.txt", content, None)
        for content in (b"123456", b"12345", "missing")
    ]
    assert [copy is not None for copy in copies] == [False, True, False]
    assert {loss.reason for loss in converter.take_losses()} == {"storage_limit"}


async def test_a_storage_failure_is_not_counted_as_a_lost_file(scene: Scene) -> None:
    await scene.run(
        fail("imports.converter:receive_upload", FAULT), fail("images.store_image", OSError())
    )
    with pytest.raises(ApiError):
        await ImportConverter(scene.runtime, FakeSource(), OLD).copy_file("a.txt", b"1", None)
    imported = await ImportedGuild.open(scene.app)
    with pytest.raises(OSError, match=r"^$"):
        await imported.write(ForeignUser(id=7 << 40, username="pat", avatar_url="picture"))


async def test_the_number_of_running_checks_is_limited(scene: Scene, move: ImportEnv) -> None:
    check = Request("check_import", {"kind": "dce", "path": "export"})
    await rejects(
        "TOO_MANY_CHECKS", check, configure("imports.operations:MAX_CONCURRENT_CHECKS", 0)
    ).check(scene)


async def test_a_source_needs_a_valid_guild_id(move: ImportEnv) -> None:
    move.old.community = replace(move.old.community, id=0)
    run = await move.check()
    assert run["state"] == "failed"
    assert run["problem"]["reason"] != "fault"
