"""A pytest plugin that keeps one hung test from hanging the whole run.

pytest-timeout fires once, and stops its timer at any failure. A teardown could then wait forever,
as could a test whose timeout was raised in a background task. It also prints only the stacks of
threads, so this plugin adds those of the asyncio tasks.
"""

import asyncio
import signal
from collections.abc import Callable, Generator
from contextlib import suppress

import pytest
from pytest_timeout import Settings

MAX_REPEAT_S = 60

_SETTINGS = pytest.StashKey[Settings]()


@pytest.hookimpl(wrapper=True)
def pytest_timeout_set_timer(item: pytest.Item, settings: Settings) -> Generator[None, bool, bool]:
    """Repeat the timeout until the test has ended."""
    result = yield
    if settings.method == "signal":
        item.stash[_SETTINGS] = settings
        signal.setitimer(signal.ITIMER_REAL, settings.timeout, min(settings.timeout, MAX_REPEAT_S))
        signal.signal(signal.SIGALRM, _with_task_stacks(signal.getsignal(signal.SIGALRM)))
    return result


def _with_task_stacks(fail: Callable[..., None]) -> Callable[..., None]:
    def handle(*args: object) -> None:
        with suppress(RuntimeError):  # No event loop is running.
            for task in asyncio.all_tasks():
                _print_stack(task)
        fail(*args)

    return handle


def _print_stack(task: asyncio.Task[object]) -> None:
    """Print what a task awaits. `Task.print_stack` shows only the outermost coroutine."""
    print(f"Stack of {task.get_name()}:")  # noqa: T201
    coroutine = task.get_coro()
    while frame := getattr(coroutine, "cr_frame", None):
        print(f"  {frame.f_code.co_filename}:{frame.f_lineno}")  # noqa: T201
        coroutine = coroutine.cr_await


@pytest.hookimpl(trylast=True)
def pytest_exception_interact(node: pytest.Item | pytest.Collector) -> None:
    """Restart the timer for the teardown."""
    if settings := node.stash.get(_SETTINGS, None):
        node.config.hook.pytest_timeout_set_timer(item=node, settings=settings)
