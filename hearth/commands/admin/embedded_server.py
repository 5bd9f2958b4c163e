"""A temporary in-process server, for commands whose work outlasts a single call."""

import threading
from collections.abc import Callable, Generator
from concurrent.futures import Future
from contextlib import contextmanager
from functools import partial

import click

from hearth.commands.admin.client import AdminClient
from hearth.commands.config import report_errors
from hearth.commands.file_ownership import preserve_ownership
from hearth.config import Config
from hearth.net.admin_client import NOT_READY, send_admin_request


@contextmanager
def ensure_server(operator: AdminClient) -> Generator[bool]:
    """Ensure that the admin socket is served. Yield whether a real server is running.

    If none is, a thread opens the stores and the admin socket for the duration of the block.
    """
    config = operator.config
    if config.cluster.address is not None or _is_running(config):
        yield True
        return
    from hearth.store.lock import AlreadyRunningError

    started: Future[Callable[[], object]] = Future()
    thread = threading.Thread(target=_serve, args=(config, started), name="stand-in")
    with report_errors(config), preserve_ownership(config.server.data):
        thread.start()
        try:
            stop = started.result()
        except AlreadyRunningError:
            raise click.ClickException(NOT_READY) from None
        finally:
            if not started.done():  # Ctrl-C came while the data was being opened.
                started.add_done_callback(lambda _: started.exception() or started.result()())
        try:
            yield False
        finally:
            stop()
            thread.join()


def _is_running(config: Config) -> bool:
    try:
        send_admin_request(config.server.data / "admin.sock", {"operation": ""})
    except OSError:
        return False
    return True


def _serve(config: Config, started: Future[Callable[[], object]]) -> None:
    """Serve the admin socket. `started` resolves to a stop function, or to the startup error."""
    import asyncio

    from hearth.actions.messages.consumers import search, unread
    from hearth.net.admin_server import AdminServer, handle_admin_request
    from hearth.server.bootstrap import open_runtime
    from hearth.server.run import run
    from hearth.util.session_files import delete_session_files

    data = config.server.data

    async def work() -> None:
        async with open_runtime(config) as runtime:
            delete_session_files(data)
            listener, stop = (
                AdminServer(partial(handle_admin_request, runtime), data / "admin.sock"),
                asyncio.Event(),
            )
            await listener.open()
            runtime.imports.has_indexer = True
            start = runtime.tasks.start
            consumers = [
                start(consumer.run(runtime), name=consumer.__name__)
                for consumer in (unread, search)
            ]
            started.set_result(partial(asyncio.get_running_loop().call_soon_threadsafe, stop.set))
            await stop.wait()
            await listener.close()
            for consumer in consumers:
                consumer.cancel()
            await asyncio.wait(consumers)

    try:
        run(work)
    except Exception as error:
        if started.done():
            raise
        started.set_exception(error)
