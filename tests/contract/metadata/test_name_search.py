"""Every database finds names in all scripts, also those that earlier versions stored."""

# ruff: noqa: RUF001 - letters of all scripts are the subject

from msgspec.structs import replace

from hearth.core.threads.models import ThreadFilter, searchable_name
from hearth.store.metadata import SqlMetadataStore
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
