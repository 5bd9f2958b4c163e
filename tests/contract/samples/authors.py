"""Sample imported authors, in which no field has its default."""

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.imports.bridge.models import BridgeMember
from hearth.core.imports.claims.models import (
    AuthorClaim,
    AuthorSweep,
    ClaimRequest,
    ClaimSecret,
    FormerAccess,
    ImportedAuthor,
    ImportOrigin,
    Objection,
)
from hearth.core.users.models import User
from hearth.store.metadata import SqlMetadataStore

GUILD, ANN, CY = 1000, 100, 90

user = User(id=CY, username="Imported-5a", imported_in=GUILD, imported_name="cy", guest=True)
origin = ImportOrigin(
    guild_id=GUILD,
    service="discord",
    foreign_id=1 << 60,
    bot_token=b"\x00sealed",
    bot_until_ms=1 << 41,
    invite_code="aB3",
)
author = ImportedAuthor(
    id=CY,
    guild_id=GUILD,
    mark="ab12",
    foreign_id=1 << 61,
    username="cy",
    folded="cy\ncÿ",
    nick="Cÿ",
    roles=(1002,),
    banned=True,
    pictured=True,
    state=1,
)
access = FormerAccess(author_id=CY, channel_id=1001, thread=True, allow=1 << 50, deny=2)
claim = AuthorClaim(
    author_id=CY, guild_id=GUILD, user_id=ANN, proof="code", at_ms=1 << 41, restored=True
)
request = ClaimRequest(
    author_id=CY, user_id=ANN, guild_id=GUILD, at_ms=1 << 41, note="It is me", proof="link"
)
secret = ClaimSecret(
    author_id=CY,
    kind="code",
    hash=b"\x01\xff",
    expires_at_ms=1 << 42,
    made_at_ms=1 << 41,
    made=2,
    guesses=3,
    issuer_id=7,
)
sweep = AuthorSweep(id=91, author_id=CY, guild_id=GUILD, user_id=ANN)
objection = Objection(mark="cd34", state=1)
on_discord = BridgeMember(id=CY, roles=(1 << 62,), timeout_until_ms=1 << 41, is_banned=True)

AUTHORS: list[Struct] = [
    user,
    origin,
    author,
    access,
    claim,
    request,
    secret,
    sweep,
    on_discord,
    objection,
]
CHANGED_AUTHORS: list[Struct] = [
    replace(origin, bot_token=None),
    replace(author, foreign_id=None),
    replace(access, deny=0),
    replace(claim, restored=False),
    replace(request, proof=None),
    replace(secret, guesses=4),
    sweep,
    replace(on_discord, roles=()),
    replace(objection, state=2),
]


async def stored_authors(directory: SqlMetadataStore) -> list[Struct | None]:
    """Return the records of `AUTHORS` that still exist."""
    objections = await directory.get_objections([objection.mark])
    return [
        *await directory.users([CY]),
        await directory.get_import_origin(GUILD),
        *await directory.get_authors_by_hash(GUILD, [author.mark]),
        *await directory.list_former_access(CY),
        *await directory.get_claims(GUILD, [CY]),
        *await directory.list_claim_requests(GUILD, 10),
        *await directory.list_claim_secrets(CY),
        *await directory.list_author_sweeps(),
        await directory.get_bridge_member(CY),
        *[Objection(mark=mark, state=state) for mark, state in objections.items()],
    ]
