"""Fixtures: a media server on a free local port, and browsers without codecs."""

from collections.abc import AsyncIterator

import pytest

from hearth.sfu.sfu import Sfu
from tests.support.sfu.listener import RecordingListener
from tests.support.sfu.rig import SfuRig


@pytest.fixture
async def rig() -> AsyncIterator[SfuRig]:
    """Start a media server. Close the server and all browsers after the test."""
    listener = RecordingListener()
    sfu = Sfu(listener)
    await sfu.open("127.0.0.1", 0)
    created = SfuRig(sfu, listener)
    try:
        yield created
    finally:
        for peer in created.peers:
            peer.close()
        sfu.close()
