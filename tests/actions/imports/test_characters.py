"""The characters of imported messages."""

import pytest

from hearth.actions.imports.claims.erasure import withdraw_author
from hearth.actions.imports.claims.reassign_messages import sweep_all
from hearth.actions.messages.render import decode_messages
from hearth.actions.operator.character_erasure import erase_characters
from hearth.core.imports.authors import ALL_GUILDS, hash_author_id
from hearth.core.imports.claims.models import ANONYMIZED, Objection
from hearth.core.imports.foreign import ForeignMessage, ForeignUser
from hearth.core.messages.characters import CHARACTER_USER_MARKER, PostedCharacter
from tests.support.actions.app import BOB, AppHarness
from tests.support.actions.fake_source import OLD, TALK
from tests.support.actions.import_runs import ImportEnv, move
from tests.support.actions.imported_guild import EVE, ImportedGuild
from tests.support.samples.images import still

assert move

MIRA = ForeignUser(id=77, username="Mira", avatar_url="png")


@pytest.mark.parametrize("objects_first", [False, True])
async def test_they_go_with_their_authors_name(move: ImportEnv, objects_first: bool) -> None:
    runtime, metadata = move.runtime, move.runtime.metadata
    move.old.files = {"png": still()}
    move.old.said.clear()
    move.old.said[TALK] = [ForeignMessage(id=TALK + 100, author=EVE, content="Hi", character=MIRA)]
    if objects_first:
        mark = hash_author_id(runtime.settings.key, ALL_GUILDS, EVE.id)
        await runtime.write([Objection(mark=mark, state=ANONYMIZED)])
    await move.whole()
    if not objects_first:
        (message,) = decode_messages(await runtime.log.page(TALK, 10))
        assert message.character is not None
        assert await metadata.asset(message.character.avatar_path) is not None
        (author,) = await metadata.get_authors(OLD, [message.author_id])
        await withdraw_author(move.app.leader_of(OLD), author, ANONYMIZED)
        await erase_characters(runtime)
        assert await metadata.asset(message.character.avatar_path) is None
    (message,) = decode_messages(await runtime.log.page(TALK, 10))
    assert message.character is None


async def test_they_follow_a_claim(app: AppHarness) -> None:
    old = await ImportedGuild.open(app)
    await old.write(EVE, character=PostedCharacter(1, "Mira"))
    await old.steer("assign", BOB)
    await app.run_job(sweep_all)
    assert BOB in await app.leader.metadata.markers(CHARACTER_USER_MARKER)
