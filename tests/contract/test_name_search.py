"""Every database finds names in all scripts, also those that earlier versions stored."""

# ruff: noqa: RUF001 - letters of all scripts are the subject

from msgspec.structs import replace

from hearth.core.models.threads import ThreadFilter, searchable
from hearth.store.directory import SqlDirectory
from tests.contract import worlds
from tests.contract.desks import former_name
from tests.contract.threads import thread

NAME = "Işık ŁÓDŹ 주간회의 東京 ΟΔΟΣ José"
QUERIES = {"IŞIK": 1, "lodz": 1, "회의": 1, "東京": 1, "οδός": 1, "jose\u0301": 1, "京東": 0}


async def test_names_are_found_without_case_and_accents(populated: SqlDirectory) -> None:
    earlier = replace(thread, name=NAME, name_words="isık łodz 주간회의 東 京 οδοσ jose")
    current = replace(earlier, id=thread.id + 50, name_words=searchable(NAME))
    former = replace(former_name, name=NAME, folded=NAME.casefold())
    await populated.commit([earlier, current, former, replace(worlds.guild, name=NAME)], [])
    for query, count in QUERIES.items():
        wanted = ThreadFilter(parent_id=worlds.channel.id, name=query)
        assert (
            await populated.count_threads(wanted)
            == len(await populated.find_threads(wanted, 9))
            == 2 * count
        )
        assert len(await populated.formerly_named(worlds.GUILD, query)) == count
        assert len(await populated.find_guilds(query, 0, 9, False)) == count
