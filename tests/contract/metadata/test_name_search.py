"""Every database finds names in all scripts, also those that earlier versions stored."""

# ruff: noqa: RUF001 - letters of all scripts are the subject

import pytest
from msgspec.structs import replace

from hearth.core.messages.search.users import UserLookupQuery
from hearth.core.threads.models import ThreadFilter, searchable_name
from hearth.core.users.models import User
from hearth.store.metadata import SqlMetadataStore
from hearth.store.metadata.queries import user_lookup
from tests.contract.samples import entities
from tests.contract.samples.moderation import former_name
from tests.contract.samples.threads import thread

NAME = "Işık ŁÓDŹ 주간회의 東京 ΟΔΟΣ José"
QUERIES = {"IŞIK": 1, "lodz": 1, "회의": 1, "東京": 1, "οδός": 1, "jose\u0301": 1, "京東": 0}


async def test_names_are_found_without_case_and_accents(populated: SqlMetadataStore) -> None:
    earlier = replace(thread, name=NAME, name_words="isık łodz 주간회의 東 京 οδοσ jose")
    current = replace(earlier, id=thread.id + 50, name_words=searchable_name(NAME))
    former = replace(former_name, name=NAME, folded=NAME.casefold())
    await populated.commit([earlier, current, former, replace(entities.guild, name=NAME)], [])
    for query, count in QUERIES.items():
        wanted = ThreadFilter(parent_id=entities.channel.id, name=query)
        assert (
            await populated.count_threads(wanted)
            == len(await populated.find_threads(wanted, 9))
            == 2 * count
        )
        assert len(await populated.search_former_names(entities.GUILD, query)) == count
        assert len(await populated.find_guilds(query, 0, 9, False)) == count


async def test_users_are_matched_by_every_name_that_others_see(populated: SqlMetadataStore) -> None:
    guild = entities.GUILD
    imported = User(id=901, username="Imported-385", imported_in=guild, imported_name=NAME)
    await populated.commit([imported, replace(entities.bob_member, nick=NAME)], [])
    for query, count in (QUERIES | {"imported": 0, "%": 0, "j\0": 0}).items():
        folded = UserLookupQuery(query=query).folded
        members = await populated.match_participants([guild], folded, 9)
        assert [match.nick for match in members] == [NAME] * count
        authors = await populated.match_possible_authors([guild], folded, 9)
        assert [match.user_id for match in authors] == [imported.id] * count
    assert await populated.match_possible_authors([], "lodz", 9) == []
    assert await populated.match_participants([guild], "", 1)


async def test_the_limit_counts_people(populated: SqlMetadataStore) -> None:
    other = replace(entities.guild, id=900)
    user = User(id=entities.bob_member.user_id + 900, username="zed-long")
    bob = replace(entities.bob_member, nick="zed")
    members = bob, replace(bob, guild_id=other.id, nick="zed2"), replace(bob, user_id=user.id)
    await populated.commit([other, user, *members[:2], replace(members[2], nick=None)], [])
    found = await populated.match_participants([entities.GUILD, other.id], "zed", 2)
    assert [(match.user_id, match.nick) for match in found] == [
        (bob.user_id, "zed"),
        (user.id, None),
    ]


async def test_only_the_likeliest_names_are_folded(
    populated: SqlMetadataStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(user_lookup, "FOLDED_ROWS", 1)
    authors = [
        User(id=id, username=f"Imported-{id}", imported_in=entities.GUILD, imported_name=name)
        for id, name in enumerate(["Zoë", "Émilé", "Émile"], 901)
    ]
    await populated.commit(authors, [])
    found = await populated.match_possible_authors([entities.GUILD], "emile", 9)
    assert [match.user_id for match in found] == [903]
