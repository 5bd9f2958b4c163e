"""Answers of forum posts: who marks them, their whole life, the filters, and the forum's search."""

from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock

import msgspec
import pytest

from hearth.actions.messages.consumers import post_summaries, search, unread
from hearth.actions.threads.auto_archive import maintain_threads
from hearth.core import errors
from hearth.core.commits import Commit, decode_commit, encode_commit
from hearth.core.imports.foreign import ForeignChannel, ForeignThreadState, ForeignUser
from hearth.core.imports.models import SourceSpec
from hearth.core.imports.ports import ImportSource
from hearth.core.operations import Principal
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from hearth.core.threads.events import PostSummaryUpdate
from hearth.core.threads.models import ThreadCount
from hearth.store.imports.archive import ImportArchive
from hearth.store.imports.hearth_export import HearthExportSource
from tests.support.actions.account_deletion import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.console import run_admin
from tests.support.actions.crashes import restart
from tests.support.actions.fake_source import EVE, NEWS, OLD, old_id
from tests.support.actions.forums import make_forum, patch
from tests.support.actions.import_runs import ImportEnv, move, single_process
from tests.support.actions.ownership import delete_for_good
from tests.support.actions.retention import run_for, set_rule
from tests.support.actions.threads import (
    archive_and_evict,
    edit_thread,
    let_cat_moderate,
    send_message,
    start_thread,
)
from tests.support.actions.undo import list_undoable, undo, wait_for_deletions

assert move


class HelpForum:
    """A forum of questions. Bob has asked one, and cat has replied."""

    app: AppHarness
    forum: dict[str, Any]
    post: int
    reply: int

    async def ask(self, name: str, text: str = "How?", forum: Any = None) -> int:
        """Create a post of bob's."""
        self.app.clock.seconds += 10
        forum_id = int((forum or self.forum)["id"])
        message = {"content": text}
        return await start_thread(self.app, name=name, message=message, channel_id=forum_id)

    async def mark(self, who: int = BOB, **body: int) -> Any:
        """Mark an answer, by default cat's reply."""
        self.app.clock.seconds += 2
        body = body or {"message_id": self.reply}
        return await self.app.call("set_post_answer", who, body, channel_id=self.post)

    async def refuses(self, error: errors.ErrorSpec, who: int = BOB, **body: int) -> None:
        """Try a mark that must fail."""
        self.app.clock.seconds += 2
        self.app.take_events()
        body = body or {"message_id": self.reply}
        await self.app.expect_error(error, "set_post_answer", who, body, channel_id=self.post)

    async def answer(self, who: int = CAT) -> Any:
        """Return the answer as a member reads it."""
        return await self.app.call("get_post_answer", who, channel_id=self.post)

    async def search(self, **query: str) -> Any:
        """Search the forum as bob, after the journal's consumer has caught up."""
        self.app.clock.seconds += 1
        await self.app.run_job(unread.step)
        forum_id = int(self.forum["id"])
        return await self.app.call("thread_search", BOB, query=query, channel_id=forum_id)

    async def names(self, **query: str) -> list[str]:
        """Return the titles that a search finds."""
        return [post["name"] for post in (await self.search(**query))["threads"]]

    async def status(self) -> str:
        """Return the post's narrowest status. The filters and its object must agree on it."""
        found = [s for s in ("unanswered", "open", "solved") if "Q" in await self.names(status=s)]
        post = await self.app.call("get_channel", ANN, channel_id=self.post)
        expected = ["open"] if post.get("replied") else ["unanswered", "open"]
        assert found == (["solved"] if post.get("solved") else expected)
        return found[0]

    async def delete(self, message_id: int, who: int = ANN) -> None:
        """Delete a message of the post."""
        await self.app.call("delete_message", who, channel_id=self.post, message_id=message_id)

    async def deny(self, user_id: int, bits: int, forum: Any = None) -> None:
        """Deny a member some permissions in a forum."""
        overwrite = {"id": str(user_id), "type": 1, "deny": str(int(bits))}
        await patch(self.app, forum or self.forum, permission_overwrites=[overwrite])
        self.app.take_events()


async def undo_newest(app: AppHarness) -> None:
    """Undo ann's newest action."""
    newest, *_ = await list_undoable(app, user_id=ANN)
    await undo(app, action_ids=[newest["id"]])
    await wait_for_deletions(app)


@pytest.fixture
async def board(app: AppHarness) -> HelpForum:
    board = HelpForum()
    board.app, board.forum = app, await make_forum(app, questions=True)
    board.post = await board.ask("Q")
    board.reply = await send_message(app, CAT, board.post, "Like this")
    await app.run_job(unread.step)
    app.take_events()
    return board


async def test_the_asker_marks_and_unmarks_a_reply(app: AppHarness, board: HelpForum) -> None:
    assert board.forum["questions"]
    for events in (["THREAD_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"], []):  # A retry does nothing.
        post = await board.mark()
        assert (post["solved"], post["answer_id"]) == (True, str(board.reply))
        assert app.take_events() == events
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    change = {"key": "answer_id", "new_value": str(board.reply)}
    assert log["audit_log_entries"][0]["changes"] == [change]
    edit = {"content": "Better"}
    await app.call("update_message", CAT, edit, channel_id=board.post, message_id=board.reply)
    assert await board.status() == "solved"
    assert (await board.answer())["message"]["content"] == "Better"
    await app.call("delete_post_answer", BOB, channel_id=board.post)
    assert (await board.status(), await board.answer()) == ("open", {})


async def test_only_the_asker_and_moderators_mark(app: AppHarness, board: HelpForum) -> None:
    await board.refuses(errors.MISSING_PERMISSIONS, CAT)
    await app.expect_error(
        errors.MISSING_PERMISSIONS, "delete_post_answer", CAT, channel_id=board.post
    )
    for bits in (P.SEND_MESSAGES_IN_THREADS, P.READ_MESSAGE_HISTORY):
        await board.deny(BOB, bits)
        await board.refuses(errors.MISSING_PERMISSIONS)
    await app.expect_error(
        errors.MISSING_PERMISSIONS, "get_post_answer", BOB, channel_id=board.post
    )
    await board.deny(BOB, 0)
    await edit_thread(app, ANN, board.post, locked=True)
    await board.refuses(errors.THREAD_LOCKED)
    await let_cat_moderate(app)
    assert (await board.mark(CAT))["solved"]


async def test_a_timed_out_asker_marks_nothing(app: AppHarness, board: HelpForum) -> None:
    until = {"communication_disabled_until": timestamp(app.leader.wall_ms() + 600_000)}
    await app.call("update_guild_member", ANN, until, guild_id=GUILD, user_id=BOB)
    with pytest.raises(errors.ApiError) as caught:
        await board.mark()
    assert (caught.value.error.status, await board.status()) == (403, "open")


async def test_an_answer_is_a_reply_or_a_post(app: AppHarness, board: HelpForum) -> None:
    other, thread = await board.ask("Other"), await start_thread(app)
    elsewhere = await send_message(app, CAT, other)
    await app.call("set_post_answer", BOB, {"post_id": board.post}, channel_id=other)
    await board.refuses(errors.INVALID_FORM, message_id=board.post)
    await board.refuses(errors.UNKNOWN_MESSAGE, message_id=elsewhere)
    await board.refuses(errors.INVALID_FORM, post_id=board.post)
    await board.refuses(errors.INVALID_FORM, post_id=other)
    await board.refuses(errors.UNKNOWN_CHANNEL, post_id=thread)
    await board.refuses(errors.INVALID_FORM, message_id=board.reply, post_id=other)
    await app.expect_error(errors.WRONG_CHANNEL_TYPE, "get_post_answer", BOB, channel_id=thread)
    await patch(app, board.forum, questions=False)
    await board.refuses(errors.WRONG_CHANNEL_TYPE)


@pytest.mark.parametrize("way", ["author", "moderator", "ban", "move"])
async def test_a_deleted_answer_opens_the_post(app: AppHarness, board: HelpForum, way: str) -> None:
    await archive_and_evict(app, board.post)
    assert (await board.mark())["thread_metadata"]["archived"]
    app.take_events()
    if way == "ban":
        body = {"delete_message_seconds": 3600}
        await app.call("ban_user_from_guild", ANN, body, guild_id=GUILD, user_id=CAT)
        await wait_for_deletions(app)
    elif way == "move":
        body = {"channel_id": TEXT, "messages": [board.reply]}
        await app.call("move_messages", ANN, body, channel_id=board.post)
    else:
        await board.delete(board.reply, CAT if way == "author" else ANN)
    assert (await board.status(), await board.answer(BOB)) == ("unanswered", {})
    assert "POST_SUMMARY_UPDATE" in app.take_events()
    if way != "author":
        await undo_newest(app)
        assert await board.status() == "solved"


async def test_an_erased_answer_opens_the_post(app: AppHarness, board: HelpForum) -> None:
    await board.mark()
    await operate(app, "delete_user", "cat", purge=True)
    await restart(app)
    assert await board.status() == "unanswered"


async def test_an_expired_answer_opens_the_post(app: AppHarness, board: HelpForum) -> None:
    await board.mark()
    await set_rule(app, int(board.forum["id"]), message_days=1)
    await run_for(app, 3)
    assert await board.status() == "unanswered"


@pytest.mark.parametrize("bits", [P.VIEW_CHANNEL, P.READ_MESSAGE_HISTORY])
async def test_a_hidden_post_leaks_nothing(app: AppHarness, board: HelpForum, bits: int) -> None:
    staff = await make_forum(app)
    secret = await board.ask("Secret", forum=staff)
    await board.deny(BOB, bits, staff)
    await board.refuses(errors.UNKNOWN_CHANNEL, post_id=secret)
    assert str(secret) not in str(await board.mark(ANN, post_id=secret))
    assert (await board.answer(CAT))["post"]["name"] == "Secret"
    assert (await board.status(), await board.answer(BOB)) == ("solved", {})


@pytest.mark.parametrize("gone", ["post", "archived post", "forum"])
async def test_a_deleted_post_solves_nothing(app: AppHarness, board: HelpForum, gone: str) -> None:
    faq = await make_forum(app)
    other = await board.ask("Other", forum=faq)
    if gone == "archived post":
        await archive_and_evict(app, other)
    await board.mark(post_id=other)
    await app.call("delete_channel", ANN, channel_id=int(faq["id"]) if gone == "forum" else other)
    await restart(app)
    assert (await board.status(), await board.answer()) == ("open", {})
    await undo_newest(app)
    await restart(app)
    assert await board.status() == "solved"


async def test_a_bump_is_no_reply(
    app: AppHarness, board: HelpForum, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(post_summaries, "_PAGE_SIZE", 2)
    bumps = [await send_message(app, BOB, board.post) for _ in range(4)]
    await app.call("create_pin", ANN, channel_id=board.post, message_id=bumps[0])  # Posts a notice.
    assert await board.status() == "open"
    await board.delete(bumps[3])
    assert await board.status() == "open"
    await board.delete(board.reply)
    assert await board.status() == "unanswered"
    (card,) = (await board.search())["threads"]
    assert card["last_reply"] == {"id": str(bumps[2]), "author_id": str(BOB)}
    await send_message(app, ANN, board.post)
    assert [user["username"] for user in (await board.search())["users"]] == ["ann", "bob"]


async def test_a_long_monologue_is_not_read_whole(
    app: AppHarness, board: HelpForum, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(post_summaries, "_PAGE_SIZE", 2)
    monkeypatch.setattr(post_summaries, "MAX_SCANNED_REPLIES", 2, raising=False)
    bumps = [await send_message(app, BOB, board.post) for _ in range(5)]
    assert await board.status() == "open"
    page = AsyncMock(wraps=app.leader.log.page)
    monkeypatch.setattr(app.leader.log, "page", page)
    edit = {"content": "Better"}
    await app.call("update_message", CAT, edit, channel_id=board.post, message_id=board.reply)
    assert (await board.status(), page.call_count) == ("open", 0)
    await board.delete(bumps[-1])
    page.reset_mock()
    assert (await board.status(), page.call_count) == ("open", 1)
    await board.delete(board.reply)
    page.reset_mock()
    assert (await board.status(), page.call_count) == ("unanswered", 1)


def test_older_workers_decode_summaries_as_an_update_of_no_thread() -> None:
    events = [PostSummaryUpdate(1), PostSummaryUpdate(2)]
    data = encode_commit(Commit(GUILD, 1, 1, events=events))
    ((name, part),) = msgspec.msgpack.decode(data)[5]
    assert (name, msgspec.msgpack.decode(part)["thread_id"]) == ("ThreadUpdate", 0)
    assert decode_commit(data).events == events


async def test_posts_from_before_the_upgrade_get_a_summary(
    app: AppHarness, board: HelpForum
) -> None:
    await board.delete(board.reply)
    bump = await send_message(app, BOB, board.post)
    await app.run_job(unread.step)
    await archive_and_evict(app, board.post)
    old = ThreadCount(thread_id=board.post, starter_id=board.post, messages=1, sent=2, last_id=bump)
    await app.leader.write([old])
    await app.run_job(maintain_threads)
    assert await board.status() == "unanswered"
    assert await app.leader.metadata.unsummarized_posts(0, 10) == []


async def test_search_covers_titles_and_messages(app: AppHarness, board: HelpForum) -> None:
    await board.ask("Crash", "The codec can't decode 这个目录")
    await board.ask("Codec list")
    await board.ask("Elsewhere", "codec", await make_forum(app))
    reply = await send_message(app, CAT, board.post, "Change the codec")
    await board.mark()
    await archive_and_evict(app, board.post)
    await search.catch_up(app.leader)
    assert await board.names(text="codec") == ["Q", "Codec list", "Crash"]
    assert await board.names(text="目录") == ["Crash"]
    assert await board.names(name="codec") == ["Codec list"]
    found = await board.search(text="codec", status="solved")
    assert [message["id"] for message in found["matching_messages"]] == [str(reply)]
    forum_id, query = int(board.forum["id"]), {"text": "decode"}
    app.principals[CAT] = Principal(kind="bot", user_id=CAT)  # It lacks the content intent.
    found = await app.call("thread_search", CAT, query=query, channel_id=forum_id)
    assert found["threads"] == []


async def test_search_says_that_it_lacks_the_messages(app: AppHarness, board: HelpForum) -> None:
    await search.catch_up(app.leader)
    assert "doing_deep_historical_index" not in await board.search(text="Q")
    with pytest.MonkeyPatch.context() as patched:
        unready = AsyncMock(return_value=False)
        patched.setattr("hearth.actions.messages.search.prepare_search", unready)
        found = await board.search(text="Q")
    assert (len(found["threads"]), found["doing_deep_historical_index"]) == (1, True)


@pytest.mark.parametrize("parameter", ["text", "similar_to"])
async def test_search_leaks_no_hidden_thread(
    app: AppHarness, board: HelpForum, parameter: str
) -> None:
    query = {parameter: "secret"}
    await send_message(app, CAT, await start_thread(app, ANN, name="Secret", kind=11), "secret")
    await send_message(app, ANN, await start_thread(app, ANN, name="Secret", kind=12), "secret")
    await search.catch_up(app.leader)
    for who, total in ((ANN, 2), (BOB, 1)):
        found = await app.call("thread_search", who, query=query, channel_id=TEXT)
        assert (found["total_results"], len(found["threads"])) == (total, total)
        assert len(found.get("matching_messages", [])) == (total if parameter == "text" else 0)
    refusals = {
        P.VIEW_CHANNEL: errors.MISSING_ACCESS,
        P.READ_MESSAGE_HISTORY: errors.MISSING_PERMISSIONS,
    }
    for bits, error in refusals.items():
        await board.deny(BOB, bits)
        forum_id = int(board.forum["id"])
        await app.expect_error(error, "thread_search", BOB, query=query, channel_id=forum_id)


async def test_search_checks_access_after_waiting_for_the_index(
    app: AppHarness, board: HelpForum, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def lose_history(*_: object) -> bool:
        await board.deny(BOB, P.READ_MESSAGE_HISTORY)
        return True

    await search.catch_up(app.leader)
    monkeypatch.setattr("hearth.actions.messages.search.prepare_search", lose_history)
    with pytest.raises(errors.ApiError) as caught:
        await board.search(text="like")
    assert caught.value.error is errors.MISSING_PERMISSIONS


async def test_similar_posts_come_by_rank(board: HelpForum) -> None:
    for name in ("How do I add a table of contents?", "Wide tables", "How do I log in?"):
        await board.ask(name)
    ranked = await board.names(similar_to="table of contents missing")
    assert ranked == ["How do I add a table of contents?", "Wide tables"]


@single_process
async def test_answers_survive_an_import_and_an_export(move: ImportEnv, tmp_path: Path) -> None:
    async def states() -> list[list[str]]:
        await move.consume()
        await restart(move.app)
        call, names = move.app.call, list[list[str]]()
        for status in ("unanswered", "open", "solved"):
            query = {"status": status}
            found = await call("thread_search", move.owner, query=query, channel_id=NEWS)
            names.append(sorted(post["name"] for post in found["threads"]))
        return names

    async def open_export(wish: SourceSpec) -> ImportSource:
        return HearthExportSource(ImportArchive(Path(wish.path)))

    move.old.community.channels[1].type = 15
    for name, number in (("bumped", 50), ("replied", 60), ("solved", 70), ("duplicate", 40)):
        post = ForeignChannel(id=old_id(number), type=11, name=name, parent_id=NEWS, owner_id=EVE)
        post.thread_metadata = ForeignThreadState()
        move.old.side.append(post)
        move.old.say(post.id, [number, number + 1])
    for number in (60, 70):
        move.old.say(old_id(number), [number + 2], author=ForeignUser(id=OLD + 8, username="al"))
    await move.whole()
    assert (await states())[0] == ["bumped", "duplicate"]
    call, move.runtime.settings.data = move.app.call, tmp_path
    await call("update_channel", move.owner, {"questions": True}, channel_id=NEWS)
    await call("set_post_answer", move.owner, {"message_id": old_id(72)}, channel_id=old_id(70))
    await call("set_post_answer", move.owner, {"post_id": old_id(70)}, channel_id=old_id(40))
    path = (await run_admin(move.app, "export_guild", guild=str(OLD)))["path"]
    await delete_for_good(move.app.entry, OLD)
    await move.rested()
    move.runtime.imports.open_source = open_export
    await move.whole(kind="hearth", path=path)
    assert await states() == [["bumped"], ["bumped", "replied"], ["duplicate", "solved"]]
    assert (await call("get_channel", move.owner, channel_id=NEWS))["questions"]
