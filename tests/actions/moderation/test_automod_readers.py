"""An AutoMod alert quotes a channel only to those who can read it."""

from typing import Any

import pytest

from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, AppHarness
from tests.support.actions.automod import ALERT, alerts, rule

VIEW, HISTORY = P.VIEW_CHANNEL, P.READ_MESSAGE_HISTORY
PRIVATE = {"id": GUILD, "type": 0, "deny": VIEW}
FOR_BOB = {"id": BOB, "type": 1, "allow": VIEW}
FOR_CAT = {"id": CAT, "type": 1, "allow": VIEW}
FOR_MODS = {"id": MODS, "type": 0, "allow": VIEW}

CASES: dict[str, tuple[list[Any], list[Any], bool]] = {
    "public source": ([], [PRIVATE, FOR_MODS], True),
    "role lacks it": ([PRIVATE, FOR_BOB], [PRIVATE, FOR_MODS], False),
    "member lacks it": ([PRIVATE, FOR_BOB], [PRIVATE, FOR_CAT], False),
    "member is barred": ([{"id": CAT, "type": 1, "deny": VIEW}], [PRIVATE, FOR_MODS], False),
    "access by another way": ([PRIVATE, FOR_BOB, FOR_CAT], [PRIVATE, FOR_MODS], True),
    "no history": ([{"id": MODS, "type": 0, "deny": HISTORY}], [PRIVATE, FOR_MODS], False),
    "newcomers lack it": ([PRIVATE, FOR_BOB, FOR_MODS], [], False),
}


@pytest.mark.parametrize("in_thread", [False, True])
@pytest.mark.parametrize("case", CASES)
async def test_an_alert_quotes_only_to_readers(app: AppHarness, case: str, in_thread: bool) -> None:
    async def create(overwrites: list[Any]) -> int:
        body = {"name": "room", "permission_overwrites": overwrites}
        return int((await app.call("create_guild_channel", ANN, body, guild_id=GUILD))["id"])

    source_overwrites, alert_overwrites, is_quoted = CASES[case]
    source_id = await create(source_overwrites)
    alert_id = await create(alert_overwrites)
    await rule(app, actions=[{"type": 2, "metadata": {"channel_id": str(alert_id)}}])
    if in_thread:
        body = {"name": "talk", "type": 11}
        source_id = int((await app.call("create_thread", ANN, body, channel_id=source_id))["id"])
    await app.call("create_message", BOB, {"content": "a cat"}, channel_id=source_id)
    (alert,) = await alerts(app, alert_id)
    assert (alert["text"], "channel_id" in alert) == ("a cat" if is_quoted else None, is_quoted)


async def test_an_alert_quotes_a_voice_chat_only_to_those_who_can_connect(app: AppHarness) -> None:
    no_entry = {"id": MODS, "type": 0, "deny": P.CONNECT}
    body = {"name": "talk", "type": 2, "permission_overwrites": [no_entry]}
    voice = await app.call("create_guild_channel", ANN, body, guild_id=GUILD)
    await rule(app, actions=[ALERT])
    await app.call("create_message", BOB, {"content": "a cat"}, channel_id=int(voice["id"]))
    (alert,) = await alerts(app)
    assert alert["text"] is None
