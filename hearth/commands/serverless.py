"""Stands in for a server that does not run, for commands whose work outlasts one call."""

import threading
from collections.abc import Callable, Generator
from concurrent.futures import Future
from contextlib import contextmanager
from functools import partial

import click

from hearth.commands.operator import Operator
from hearth.commands.ownership import acting_for_owner
from hearth.commands.settings import failures
from hearth.config import Config
from hearth.net.ask import ask


@contextmanager
def server_or_stand_in(operator: Operator) -> Generator[bool]:
    """Make sure that something answers the operator's calls. Yields whether a server does.

    Otherwise a thread opens the data and the admin socket until the block ends.
    """
    config = operator.config
    if config.cluster.address is not None or _answers(config):
        yield True
        return
    from hearth.store.lock import AlreadyRunning

    up: Future[Callable[[], object]] = Future()
    thread = threading.Thread(target=_serve, args=(config, up), name="stand-in")
    with failures(config), acting_for_owner(config.server.data):
        thread.start()
        try:
            stop = up.result()
        except AlreadyRunning:
            raise click.ClickException(
                "The server is starting or stopping. Try again in a few seconds."
            ) from None
        finally:
            if not up.done():  # Ctrl-C came while the data was being opened.
                up.add_done_callback(lambda _: up.exception() or up.result()())
        try:
            yield False
        finally:
            stop()
            thread.join()


def _answers(config: Config) -> bool:
    try:
        ask(config.server.data / "admin.sock", {"operation": ""})
    except OSError:
        return False
    return True


def _serve(config: Config, up: Future[Callable[[], object]]) -> None:
    """Answer calls until the function in `up` is called. `up` gets a failure to open instead."""
    import asyncio

    from hearth.actions.messages.consumers import search, unread
    from hearth.net.admin import AdminDoor, answer
    from hearth.net.gateway import saved
    from hearth.server.run import run
    from hearth.server.stores import opened

    data = config.server.data

    async def work() -> None:
        async with opened(config) as world:
            # Saved sessions would resume without the events of these changes.
            for path in saved.paths(data):
                path.unlink()
            door, stop = AdminDoor(partial(answer, world), data / "admin.sock"), asyncio.Event()
            await door.open()
            world.importing.indexed = True
            start = world.tasks.start
            consumers = [start(each.run(world), name=each.__name__) for each in (unread, search)]
            up.set_result(partial(asyncio.get_running_loop().call_soon_threadsafe, stop.set))
            await stop.wait()
            await door.close()
            for consumer in consumers:
                consumer.cancel()
            await asyncio.wait(consumers)

    try:
        run(work)
    except Exception as error:
        if up.done():
            raise
        up.set_exception(error)
