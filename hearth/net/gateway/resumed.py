"""Builds RESUMED, which spares the web client the requests that would follow a resume.

Each of them could need a new TLS connection, just when everybody reconnects.
"""

import msgspec
from msgspec import Struct

from hearth.actions.users.server_config import server_config_object
from hearth.core.users.subscriptions import Focus
from hearth.net.gateway.session import Session
from hearth.net.gateway.websocket.codec import PACKED, Payload
from hearth.runtime.runtime import Runtime


class WebClientObject(Struct, frozen=True):
    """The files that the server's page names, and the bucket that its policy allows."""

    assets: list[str]
    bucket: str | None


def build_resumed(
    runtime: Runtime, session: Session, focus: Focus | None, client: WebClientObject
) -> Payload:
    """Return RESUMED for a session that is attached to its new connection."""
    d: dict[str, object] = {"_trace": ["hearth"]}
    if focus is not None:
        d["focus"] = focus.nonce
    if session.coding is PACKED:
        if not session.is_restored:
            d["now"] = runtime.wall_ms()  # Pages take this to mean that nothing else has changed.
        elif session.is_user:
            config = server_config_object(runtime.settings)
            d["server"] = {"now": runtime.wall_ms(), "config": config, "web_client": client}
    return Payload.from_json("RESUMED", msgspec.json.encode(d))
