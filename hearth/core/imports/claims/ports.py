"""The `MetadataStore` queries for imported authors and claims."""

from collections.abc import Iterable
from typing import Protocol

from hearth.core.imports.claims.models import (
    AuthorClaim,
    AuthorSweep,
    ClaimRequest,
    ClaimSecret,
    FormerAccess,
    ImportedAuthor,
    ImportOrigin,
)


class ClaimStore(Protocol):
    """Imported authors, claims on them, and objections."""

    async def get_import_origin(self, guild_id: int) -> ImportOrigin | None:
        """Return where a guild was imported from."""
        ...

    async def list_import_origins(self) -> list[ImportOrigin]:
        """Return the origins of all imported guilds."""
        ...

    async def get_authors(self, guild_id: int, ids: Iterable[int]) -> list[ImportedAuthor]:
        """Return the authors of a guild among `ids`."""
        ...

    async def get_authors_by_hash(
        self, guild_id: int, marks: Iterable[str]
    ) -> list[ImportedAuthor]:
        """Return a guild's authors by ID hash."""
        ...

    async def find_authors_by_username(self, guild_id: int, username: str) -> list[ImportedAuthor]:
        """Return up to two authors with this normalized former username."""
        ...

    async def list_authors(
        self, guild_id: int, after: int, limit: int, folded: str = "", claimed: bool | None = None
    ) -> list[ImportedAuthor]:
        """Return a page of the authors who are PRESENT and whose names contain `folded`, by ID."""
        ...

    async def count_authors(self, guild_id: int) -> tuple[int, int]:
        """Return the number of authors who are PRESENT, and of the claimed ones among them."""
        ...

    async def get_erased_author_ids(self, guild_id: int, ids: Iterable[int]) -> set[int]:
        """Return the erased authors among `ids`."""
        ...

    async def find_used_ids(self, ids: Iterable[int]) -> set[int]:
        """Return those `ids` that a user, guild, channel, role, webhook or application has."""
        ...

    async def list_former_access(self, author_id: int) -> list[FormerAccess]:
        """Return an author's overwrites and private threads."""
        ...

    async def get_claims(self, guild_id: int, author_ids: Iterable[int]) -> list[AuthorClaim]:
        """Return the claims on these authors of a guild."""
        ...

    async def list_user_claims(self, user_id: int) -> list[AuthorClaim]:
        """Return a user's claims in all guilds."""
        ...

    async def list_claim_requests(self, guild_id: int, limit: int) -> list[ClaimRequest]:
        """Return the oldest requests of a guild."""
        ...

    async def list_author_claim_requests(self, author_id: int) -> list[ClaimRequest]:
        """Return the requests for one author."""
        ...

    async def list_user_claim_requests(self, user_id: int) -> list[ClaimRequest]:
        """Return a user's requests in all guilds."""
        ...

    async def list_claim_secrets(self, author_id: int) -> list[ClaimSecret]:
        """Return an author's code and personal link, including expired ones."""
        ...

    async def list_author_sweeps(self) -> list[AuthorSweep]:
        """Return the pending sweeps, oldest first."""
        ...

    async def get_objections(self, marks: Iterable[str]) -> dict[str, int]:
        """Return the objection state for each ID hash that has one."""
        ...
