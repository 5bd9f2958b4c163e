"""GitHub's markup is converted off the event loop."""

import threading
from typing import Any

import pytest

from hearth.actions.webhooks import execute
from hearth.core import errors
from hearth.core.webhooks.github import from_github
from hearth.util.fair_queue import compute_threads
from tests.support.actions.app import ANN, AppHarness
from tests.support.actions.webhooks import Hook

NAME = "execute_github_compatible_webhook"
ISSUE = {"action": "opened", "issue": {"number": 1, "title": "Kiln", "body": "<b>Hot</b>"}}


async def test_a_thread_converts_the_markup(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    threads: list[threading.Thread] = []

    def convert(*args: Any) -> Any:
        threads.append(threading.current_thread())
        return from_github(*args)

    monkeypatch.setattr(execute, "from_github", convert)
    await (await Hook.make(app)).call(NAME, ISSUE, event="issues")
    assert app.take_events() == ["MESSAGE_CREATE"]
    assert [thread is threading.current_thread() for thread in threads] == [False]


async def test_a_webhook_that_is_deleted_meanwhile_posts_nothing(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    hook = await Hook.make(app)

    async def delete_and_run(work: Any) -> Any:
        await app.call("delete_webhook", ANN, webhook_id=hook.id)
        app.take_events()
        return work()

    monkeypatch.setattr(compute_threads, "run", delete_and_run)
    with pytest.raises(errors.ApiError) as raised:
        await hook.call(NAME, ISSUE, event="issues")
    assert raised.value.error is errors.UNKNOWN_WEBHOOK
