"""Voice messages."""

from typing import Any

from tests.support.actions.app import AppHarness
from tests.support.actions.attachments import uploaded_file

FLAG = 1 << 13
SAID = {"id": 0, "duration_secs": 1.25, "waveform": "AAH/"}


async def sound(app: AppHarness, part: str = "files[0]", **more: Any) -> Any:
    """Return an audio file as the HTTP API passes it to an operation."""
    values = {"filename": "voice.ogg", "content_type": "audio/ogg", **more}
    return await uploaded_file(app, part, **values)
