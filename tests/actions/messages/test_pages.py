"""Shared pages: who edits them, conflicts, and what becomes of their versions."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from hearth.actions.moderation.retention.enforcement import delete_expired
from hearth.actions.moderation.undo.expiry import erase_expired
from hearth.actions.webhooks import crossposts
from hearth.core import errors
from hearth.core.errors import ApiError, ErrorSpec
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.messages import pages
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from hearth.server.jobs import _delete_old_rows
from tests.support.actions import automod, exports, retention
from tests.support.actions.account_deletion import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.archive import publish_forum
from tests.support.actions.attachments import uploaded_file
from tests.support.actions.erasure import remains
from tests.support.actions.forums import make_forum
from tests.support.actions.pages import Page
from tests.support.actions.undo import (
    WEEK_S,
    create_role,
    list_undoable,
    send_message,
    undo,
    wait_for_deletions,
)

both = pytest.mark.parametrize("app", [1, 2], ids=["leader", "cluster"], indirect=True)


@pytest.fixture
async def app(request: pytest.FixtureRequest) -> AsyncIterator[AppHarness]:
    env = await AppHarness.build(getattr(request, "param", 1))
    yield env
    await env.close()


async def rejects(page: Page, error: ErrorSpec, name: str, who: int, body: Any = None, **at: Any):
    page.app.commits.clear()
    await page.app.expect_error(error, name, who, body, **page.at, **at)


async def rejects_edit(page: Page, error: ErrorSpec, who: int, text: str = "new", **more: Any):
    await rejects(page, error, "update_message", who, await page.draft(text) | more)


async def deny(app: AppHarness, bits: int) -> None:
    body = {"permission_overwrites": [{"id": GUILD, "deny": bits}]}
    await app.call("update_channel", ANN, body, channel_id=TEXT)


async def titles(app: AppHarness, who: int = BOB) -> list[str]:
    await app.run_job(crossposts.step)
    return [page["title"] for page in await app.call("list_pages", who, guild_id=GUILD)]


async def ban_bob(app: AppHarness) -> None:
    body = {"delete_message_seconds": 3600}
    await app.call("ban_user_from_guild", ANN, body, guild_id=GUILD, user_id=BOB)
    await wait_for_deletions(app)


@both
async def test_a_role_edits_and_history_starts_with_the_flag(app: AppHarness) -> None:
    page = Page(app, TEXT, await send_message(app, ANN, "zqregret0"))
    await page.call("update_message", ANN, {"content": "one"})
    assert await page.history() == []
    await page.share(ANN, MODS)
    edited = await page.edit(CAT, "two")
    assert (edited["author"]["id"], edited["page"]["editor_id"]) == (str(ANN), str(CAT))
    assert await page.history() == [(ANN, "one"), (CAT, "two")]
    assert await remains(app) == {}
    await rejects_edit(page, errors.NOT_THE_AUTHOR, BOB)
    await rejects_edit(page, errors.NOT_THE_AUTHOR, CAT, attachments=[])
    await rejects_edit(page, errors.EMPTY_MESSAGE, CAT, " ")
    await rejects_edit(page, errors.INVALID_FORM, ANN, "x" * 4001)
    files = [await uploaded_file(app)]
    await rejects(page, errors.NOT_THE_AUTHOR, "update_message", CAT, {}, uploads=files)


async def test_only_the_author_makes_a_page_and_nobody_hides_its_editors(app: AppHarness) -> None:
    page = Page(app, TEXT, await send_message(app, ANN, "zqone0"))
    everyone = {"role_ids": [GUILD]}
    await rejects(page, errors.NOT_THE_AUTHOR, "put_page", CAT, everyone)
    await rejects(page, errors.UNKNOWN_ROLE, "put_page", ANN, {"role_ids": [5]})
    await page.share(ANN)
    await page.edit(ANN, "two")
    await rejects(page, errors.NOT_THE_AUTHOR, "delete_page", CAT)
    assert "page" not in await page.call("delete_page", ANN)
    assert await remains(app) == {}
    await page.share(ANN)
    await rejects(page, errors.MISSING_PERMISSIONS, "put_page", BOB, everyone)
    await page.share(CAT, GUILD)
    await page.edit(BOB, "three")
    await page.edit(ANN, "three!")
    await rejects(page, errors.PAGE_HAS_COAUTHORS, "delete_page", ANN)
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    (entry,) = log["audit_log_entries"]
    assert (entry["user_id"], entry["changes"][1]["new_value"]) == (str(CAT), [str(GUILD)])


@pytest.mark.parametrize("is_restored", [False, True])
async def test_an_author_cannot_destroy_the_work_of_others(
    app: AppHarness, is_restored: bool
) -> None:
    forum_id = int((await make_forum(app))["id"])
    body = {"name": "Wiki", "message": {"content": "one"}}
    post_id = int((await app.call("create_thread", BOB, body, channel_id=forum_id))["id"])
    page = Page(app, post_id, post_id)
    await page.share(BOB, GUILD)
    version_id = int((await page.edit(CAT, "years of work"))["page"]["version_id"])
    await page.edit(BOB, "one" if is_restored else "gone")
    await rejects(page, errors.PAGE_HAS_COAUTHORS, "delete_page", BOB)
    await rejects(page, errors.PAGE_HAS_COAUTHORS, "delete_message", BOB)
    await rejects(
        page, errors.MISSING_PERMISSIONS, "delete_page_version", BOB, version_id=version_id
    )
    await app.expect_error(errors.MISSING_PERMISSIONS, "delete_channel", BOB, channel_id=post_id)
    await page.call("delete_message", CAT)
    app.clock.seconds += 60
    await app.expect_error(errors.MISSING_PERMISSIONS, "delete_channel", BOB, channel_id=post_id)


@pytest.mark.parametrize("is_bulk", [False, True])
@pytest.mark.parametrize("text", ["one", "two!"], ids=["in the history", "in the text"])
async def test_a_moderator_can_undo_deleting_their_own_page_that_others_wrote_in(
    app: AppHarness, text: str, is_bulk: bool
) -> None:
    page, alone = await Page.create(app), await Page.create(app)
    await page.edit(BOB, "two")
    await page.edit(ANN, text)
    if is_bulk:
        body = {"messages": [each.at["message_id"] for each in (page, alone)]}
        await app.call("bulk_delete_messages", ANN, body, channel_id=TEXT)
    else:
        await page.call("delete_message", ANN)
        await alone.call("delete_message", ANN)
    await wait_for_deletions(app)
    kind = AuditAction.MESSAGE_BULK_DELETE if is_bulk else AuditAction.MESSAGE_DELETE
    assert len(await app.leader.metadata.audit_entries(GUILD, 9, action_type=kind)) == 1
    await rejects(page, errors.UNKNOWN_MESSAGE, "delete_message", ANN)  # A retry erases nothing.
    await undo(app, action_ids=[each["id"] for each in await list_undoable(app, user_id=ANN)])
    await wait_for_deletions(app)
    assert await page.history() == [(ANN, "one"), (BOB, "two"), (ANN, text)]
    await rejects(alone, errors.UNKNOWN_MESSAGE, "get_message", ANN)


async def test_a_post_that_starts_with_a_page_is_no_question(app: AppHarness) -> None:
    forum_id = int((await make_forum(app, questions=True))["id"])
    body = {"name": "FAQ", "message": {"content": "one"}}
    post_id = int((await app.call("create_thread", ANN, body, channel_id=forum_id))["id"])
    await Page.create(app, "A page among the replies", channel_id=post_id)
    for count in (1, 0):
        for status in ("open", "unanswered"):
            query = {"status": status}
            found = await app.call("thread_search", ANN, query=query, channel_id=forum_id)
            assert len(found["threads"]) == count
        await Page(app, post_id, post_id).share(ANN, GUILD)


async def test_an_editor_cannot_delete_the_last_copy_of_older_work(app: AppHarness) -> None:
    page = await Page.create(app)
    version_id = int((await page.edit(BOB, "one, corrected"))["page"]["version_id"])
    await page.call("delete_page_version", ANN, version_id=await page_id(page))
    await page.edit(BOB, "gone")
    await rejects(
        page, errors.MISSING_PERMISSIONS, "delete_page_version", BOB, version_id=version_id
    )


async def test_a_locked_thread_s_page_does_not_change(app: AppHarness) -> None:
    thread = await app.call("create_thread", ANN, {"name": "t", "type": 11}, channel_id=TEXT)
    own = await Page.create(app, who=BOB, channel_id=int(thread["id"]))
    other = await Page.create(app, channel_id=int(thread["id"]))
    await app.call("update_channel", ANN, {"locked": True}, channel_id=int(thread["id"]))
    await rejects_edit(other, errors.THREAD_LOCKED, BOB)
    await rejects(own, errors.THREAD_LOCKED, "put_page", BOB, {"role_ids": []})


@pytest.mark.parametrize("lost", [P.SEND_MESSAGES, P.READ_MESSAGE_HISTORY])
async def test_an_editor_needs_the_channel(app: AppHarness, lost: int) -> None:
    page = await Page.create(app, who=CAT)
    await deny(app, lost)
    await rejects_edit(page, errors.NOT_THE_AUTHOR, BOB)
    name = "put_page" if lost == P.SEND_MESSAGES else "list_page_versions"
    await rejects(page, errors.MISSING_PERMISSIONS, name, CAT, {"role_ids": []})
    assert await titles(app) == (["one"] if lost == P.SEND_MESSAGES else [])


async def test_a_deleted_role_edits_again_after_an_undo(app: AppHarness) -> None:
    role_id = await create_role(app, "writers", BOB)
    page = await Page.create(app, role_ids=[role_id])
    await app.call("delete_guild_role", CAT, guild_id=GUILD, role_id=role_id)
    await rejects_edit(page, errors.NOT_THE_AUTHOR, BOB)
    await undo(app)
    assert (await page.edit(BOB, "two"))["content"] == "two"


async def test_an_edit_is_checked_as_its_editor_s(app: AppHarness) -> None:
    page = await Page.create(app)
    await deny(app, P.MENTION_EVERYONE)
    assert not (await page.edit(BOB, "@everyone"))["mention_everyone"]
    await page.call("report_message", CAT, {"category": "spam"})
    (report,) = await app.leader.metadata.list_reports_by_user(CAT)
    assert report.user_id == report.context[0].author_id == BOB
    await automod.rule(app)
    with pytest.raises(ApiError) as blocked:
        await page.edit(BOB, "cat")
    assert blocked.value.error is errors.MESSAGE_BLOCKED
    timeout = {"communication_disabled_until": timestamp(app.leader.wall_ms() + 600_000)}
    await app.call("update_guild_member", ANN, timeout, guild_id=GUILD, user_id=BOB)
    await rejects_edit(page, errors.MISSING_PERMISSIONS, BOB)
    assert await page.history() == [(ANN, "one"), (BOB, "@everyone")]


@both
async def test_a_stale_edit_is_refused_but_a_retry_is_not(app: AppHarness) -> None:
    page = await Page.create(app)
    first, second = await page.draft("bob's"), await page.draft("cat's")
    await page.call("update_message", BOB, first)
    await rejects(page, errors.PAGE_CHANGED, "update_message", CAT, second)
    await rejects(page, errors.PAGE_CHANGED, "update_message", CAT, first)
    await rejects(page, errors.PAGE_CHANGED, "update_message", ANN, {"content": "no version"})
    await page.edit(CAT, "both")
    assert (await page.call("update_message", BOB, first))["content"] == "both"
    assert await page.history() == [(ANN, "one"), (BOB, "bob's"), (CAT, "both")]


@pytest.mark.parametrize("is_flagged", [False, True])
async def test_one_of_two_simultaneous_edits_wins(app: AppHarness, is_flagged: bool) -> None:
    page = await Page.create(app)
    if is_flagged:
        await automod.rule(app, actions=[automod.ALERT])
    drafts = {who: await page.draft(f"cat {who}") for who in (BOB, CAT)}
    calls = [page.call("update_message", who, draft) for who, draft in drafts.items()]
    results = await asyncio.gather(*calls, return_exceptions=True)
    assert [each.error for each in results if isinstance(each, ApiError)] == [errors.PAGE_CHANGED]
    assert len(await page.history()) == 2


async def test_two_accounts_cannot_push_out_the_work_of_others(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pages, "MAX_PAGE_VERSIONS", 4)
    page = await Page.create(app)
    await page.edit(ANN, "two")
    for who, text in zip([BOB, CAT] * 4, "abcdefgh", strict=True):
        await page.edit(who, text)
    assert [text for _, text in await page.history()] == ["one", "two", "f", "g", "h"]


def test_a_raid_pushes_out_its_own_versions() -> None:
    rest: dict[str, Any] = {
        "guild_id": 1,
        "page_id": 1,
        "editor_ids": (),
        "content": "",
        "public": False,
    }
    times = [1, 1000, *range(2000, 2000 + pages.MAX_PAGE_VERSIONS - 1)]
    versions = [pages.PageVersion(id=id, author_id=id, **rest) for id in times]
    assert [version.id for version in pages.select_surplus(versions)] == [2000]


@pytest.mark.parametrize("who", [ANN, BOB, CAT])
async def test_a_secret_can_be_removed(app: AppHarness, who: int) -> None:
    page = await Page.create(app)
    secret_id = int((await page.edit(BOB, "zqsecret0"))["page"]["version_id"])
    await rejects(page, errors.UNKNOWN_MESSAGE, "delete_page_version", who, version_id=secret_id)
    await page.edit(BOB, "two")
    first, secret = await app.leader.metadata.list_page_versions(GUILD, await page_id(page))
    await rejects(page, errors.MISSING_PERMISSIONS, "delete_page_version", BOB, version_id=first.id)
    await page.call("delete_page_version", who, version_id=secret_id)
    assert await remains(app) == {}
    await app.leader.write([secret])  # As a restored backup would.
    assert await page.history() == [(ANN, "one"), (BOB, "two")]
    await app.run_job(_delete_old_rows)
    assert await remains(app) == {}


async def page_id(page: Page) -> int:
    return int((await page.call("list_page_versions", ANN))[-1]["id"])


@both
@pytest.mark.parametrize("how", ["author", "moderator", "channel"])
async def test_versions_go_with_their_page(app: AppHarness, how: str) -> None:
    page = await Page.create(app, "zqone0")
    await page.edit(ANN if how == "author" else BOB, "zqtwo0")
    if how == "channel":
        await app.call("delete_channel", CAT, channel_id=TEXT)
    else:
        await page.call("delete_message", ANN if how == "author" else CAT)
    assert await titles(app) == []
    if how != "author":
        await app.run_job(delete_expired)
        await undo(app)
        assert await page.history() == [(ANN, "zqone0"), (BOB, "zqtwo0")]
        assert await titles(app) == ["zqtwo0"]
        if how == "channel":
            await app.call("delete_channel", CAT, channel_id=TEXT)
        else:
            await page.call("delete_message", CAT)
        app.clock.seconds += WEEK_S + 1
        await app.run_job(erase_expired)
        await wait_for_deletions(app)
        await app.run_job(delete_expired)
        await app.run_job(_delete_old_rows)
    assert await remains(app) == {}


@both
@pytest.mark.parametrize("how", ["ban", "cleanup"])
async def test_deleting_a_user_s_messages_reverts_their_edits(app: AppHarness, how: str) -> None:
    page = await Page.create(app)
    await page.edit(BOB, "long ago")
    app.clock.seconds += 7200
    await page.edit(BOB, "zqspam0")
    await page.edit(BOB, "zqmore0")
    before = await page.history()
    if how == "ban":
        await ban_bob(app)
    else:
        body = {"user_id": BOB, "seconds": 3600}
        await app.call("delete_recent_messages", ANN, body, guild_id=GUILD)
    assert await page.history() == [(ANN, "one"), (BOB, "long ago")]
    assert (await page.read())["content"] == "long ago"
    await undo(app, user_id=str(ANN))
    assert await page.history() == before


async def test_a_banned_editor_s_versions_expire_with_the_undo(app: AppHarness) -> None:
    page = await Page.create(app)
    await page.edit(BOB, "zqspam0")
    await ban_bob(app)
    await page.edit(CAT, "two")
    app.clock.seconds += WEEK_S + 1
    await app.run_job(erase_expired)
    assert await remains(app) == {}
    assert await page.history() == [(ANN, "one"), (CAT, "two")]


@both
async def test_a_purge_erases_versions_but_not_the_work_of_others(app: AppHarness) -> None:
    edited, started = await Page.create(app), await Page.create(app, "zqstart0", BOB)
    alone, deleted = await Page.create(app, "zqalone0", BOB), await Page.create(app)
    await alone.edit(BOB, "zqlonely0")
    await edited.edit(BOB, "zqedit0")
    await deleted.edit(BOB, "zqhidden0")
    await deleted.call("delete_message", CAT)
    await started.edit(CAT, "rewritten")
    await operate(app, "delete_user", "bob", purge=True)
    assert await remains(app) == {}
    assert await edited.history() == [(ANN, "one")]
    assert await started.history() == [(CAT, "rewritten")]
    assert (await started.read())["author"]["id"] == str(CAT)


@both
async def test_versions_expire_by_their_own_age(app: AppHarness) -> None:
    page = await Page.create(app)
    await retention.set_rule(app, GUILD, message_days=10)
    await retention.run_for(app, 8)
    await page.edit(BOB, "two")
    await page.edit(CAT, "three")
    await retention.run_for(app, 3)
    assert await page.history() == [(BOB, "two"), (CAT, "three")]


async def test_the_archive_needs_the_consent_of_each_editor(app: AppHarness) -> None:
    site = await publish_forum(app)
    post_id = await site.post(ANN)
    page = Page(app, post_id, post_id)
    await page.share(ANN, GUILD)
    await page.edit(CAT, "by cat")
    assert (await site.texts(), await titles(app)) == (["by cat"], ["Title"])
    assert (await site.page(post_id)).post.first.editor == "cat"
    await site.choose(BOB, "none")
    await page.edit(BOB, "by bob")
    await page.edit(CAT, "by bob, corrected")
    assert await site.texts() == []
    await page.edit(ANN, "by cat")
    assert await site.texts() == ["by cat"]
    await page.edit(CAT, "unaware", archive_consent=False)
    assert await site.texts() == []
    await page.edit(ANN, "by cat")
    assert await site.texts() == ["by cat"]
    await page.edit(ANN, "unaware")
    assert await site.texts() == []


@both
async def test_the_list_has_the_titles_that_a_user_can_read(app: AppHarness) -> None:
    await Page.create(app, "# **Reset** ||the secret||\nSteps")
    await Page.create(app, "Staff", channel_id=HIDDEN)
    private = await app.call("create_thread", ANN, {"name": "t", "type": 12}, channel_id=TEXT)
    await Page.create(app, "Private", channel_id=int(private["id"]))
    assert await titles(app) == ["Reset"]
    assert await titles(app, ANN) == ["Private", "Staff", "Reset"]


@both
async def test_a_page_moves_with_versions_that_new_readers_do_not_see(app: AppHarness) -> None:
    page = await Page.create(app, "for staff", channel_id=HIDDEN)
    await page.edit(CAT, "two")
    body = {"channel_id": TEXT, "messages": [page.at["message_id"]]}
    await app.call(
        "move_messages", CAT, body | {"accepted_warnings": ["readers"]}, channel_id=HIDDEN
    )
    page.at["channel_id"] = TEXT
    await app.run_job(delete_expired)  # It comes before the journal's consumer.
    assert await titles(app, ANN) == ["two"]
    await page.edit(BOB, "three")
    assert await page.history() == [(ANN, "for staff"), (CAT, "two"), (BOB, "three")]
    assert [v["content"] for v in await page.call("list_page_versions", BOB)] == ["three", "two"]
    await operate(app, "delete_user", "bob", purge=True)
    await operate(app, "delete_user", "cat", purge=True)
    assert (await page.read())["content"] == "[Deleted]"


async def test_a_data_download_has_one_s_own_versions(app: AppHarness, tmp_path: Path) -> None:
    app.leader.settings.data = tmp_path
    page = await Page.create(app)
    for who, text in (BOB, "two"), (CAT, "three"), (BOB, "four"):
        await page.edit(who, text)
    lines = (await exports.export(app, BOB))["page_versions"]
    assert [line["content"] for line in lines] == ["two", "four"]
