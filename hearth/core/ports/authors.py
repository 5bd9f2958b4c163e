"""Reads of the people of imported guilds: a part of the `Directory` port."""

from collections.abc import Iterable
from typing import Protocol

from hearth.core.models.authors import (
    AuthorSweep,
    Claim,
    ClaimRequest,
    ClaimSecret,
    FormerAccess,
    ImportedAuthor,
    Origin,
)


class ImportedPeople(Protocol):
    """Imported authors, claims on them, and objections."""

    async def origin(self, guild_id: int) -> Origin | None:
        """Return where a guild was imported from."""
        ...

    async def origins(self) -> list[Origin]:
        """Return the origins of all imported guilds."""
        ...

    async def authors(self, guild_id: int, ids: Iterable[int]) -> list[ImportedAuthor]:
        """Return the authors of a guild among `ids`."""
        ...

    async def authors_marked(self, guild_id: int, marks: Iterable[str]) -> list[ImportedAuthor]:
        """Return the authors of a guild that have one of these marks."""
        ...

    async def authors_named(self, guild_id: int, username: str) -> list[ImportedAuthor]:
        """Return up to two authors with an old username in normal form."""
        ...

    async def authors_after(
        self, guild_id: int, after: int, limit: int, folded: str = "", claimed: bool | None = None
    ) -> list[ImportedAuthor]:
        """Return a page of the authors who are PRESENT and whose names contain `folded`, by ID."""
        ...

    async def author_counts(self, guild_id: int) -> tuple[int, int]:
        """Return the number of authors who are PRESENT, and of the claimed ones among them."""
        ...

    async def erased_authors(self, guild_id: int, ids: Iterable[int]) -> set[int]:
        """Return the authors among `ids` whose messages stay out."""
        ...

    async def taken_by_others(self, ids: Iterable[int]) -> set[int]:
        """Return those `ids` that a user, guild, channel, role, webhook or application has."""
        ...

    async def former_access(self, author_id: int) -> list[FormerAccess]:
        """Return an author's overwrites and private threads."""
        ...

    async def claims(self, guild_id: int, author_ids: Iterable[int]) -> list[Claim]:
        """Return the claims on these authors of a guild."""
        ...

    async def claims_of(self, user_id: int) -> list[Claim]:
        """Return a person's claims in all guilds."""
        ...

    async def claim_requests(self, guild_id: int, limit: int) -> list[ClaimRequest]:
        """Return the oldest requests of a guild."""
        ...

    async def claim_requests_for(self, author_id: int) -> list[ClaimRequest]:
        """Return the requests for one author."""
        ...

    async def claim_requests_of(self, user_id: int) -> list[ClaimRequest]:
        """Return a person's requests in all guilds."""
        ...

    async def claim_secrets(self, author_id: int) -> list[ClaimSecret]:
        """Return an author's code and personal link, also expired ones."""
        ...

    async def author_sweeps(self) -> list[AuthorSweep]:
        """Return the changes that messages do not show yet, the oldest first."""
        ...

    async def objections(self, marks: Iterable[str]) -> dict[str, int]:
        """Return the state for each of these marks that has an objection."""
        ...
