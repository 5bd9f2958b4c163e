"""Tests for the facts that a join checks, in every metadata store."""

from msgspec.structs import replace

from hearth.core.guilds.bans import Ban
from hearth.core.guilds.members import Departure, Member
from hearth.core.guilds.models import Guild
from hearth.core.moderation.member_records import JoinSource
from hearth.core.users.models import User
from hearth.core.users.settings import JSON_SETTINGS, UserSetting
from hearth.store.metadata import SqlMetadataStore
from tests.contract.samples import entities, threads
from tests.contract.samples.entities import ANN, GUILD

DAN = User(id=9000, username="dan")
EVE = User(id=9001, username="eve")
OTHER = Guild(id=9100, name="Other", owner_id=ANN)


async def test_a_join_sees_only_the_facts_of_its_user_and_guild(
    populated: SqlMetadataStore,
) -> None:
    entry = replace(entities.entry, id=9200, target_id=DAN.id)
    departure = Departure(guild_id=GUILD, user_id=DAN.id)
    source = JoinSource(guild_id=GUILD, user_id=DAN.id)
    settings = UserSetting(user_id=DAN.id, kind=JSON_SETTINGS, data=b"{}")
    other_kind = UserSetting(user_id=EVE.id, kind=JSON_SETTINGS + 1, data=b"x")
    ban = Ban(guild_id=GUILD, user_id=DAN.id)
    rows = [DAN, EVE, OTHER, ban, departure, source, entry, settings, other_kind]
    await populated.commit(rows, [])

    own = await populated.load_join_facts(GUILD, DAN.id, 9)
    assert (own.user, own.settings, own.is_banned) == (DAN, b"{}", True)
    assert (own.departure, own.earlier_source, own.audit_entries) == (departure, source, [entry])
    for guild_id, user_id in ((OTHER.id, DAN.id), (GUILD, EVE.id)):
        facts = await populated.load_join_facts(guild_id, user_id, 9)
        assert (facts.is_banned, facts.departure, facts.earlier_source) == (False, None, None)
        assert not facts.audit_entries
    assert (await populated.load_join_facts(GUILD, EVE.id, 9)).settings is None


async def test_a_deleted_guild_does_not_count_toward_the_limit(populated: SqlMetadataStore) -> None:
    members = [Member(guild_id=id, user_id=DAN.id, joined_at_ms=0) for id in (GUILD, OTHER.id)]
    await populated.commit([DAN, OTHER, *members], [])
    assert (await populated.load_join_facts(GUILD, DAN.id, 1)).guild_count == 2
    await populated.commit([], [OTHER])
    assert (await populated.load_join_facts(GUILD, DAN.id, 1)).guild_count == 1


async def test_removing_many_members_keeps_their_threads_elsewhere(
    populated: SqlMetadataStore,
) -> None:
    here, elsewhere = (
        [Member(guild_id=id, user_id=user.id, joined_at_ms=0) for user in (DAN, EVE)]
        for id in (GUILD, OTHER.id)
    )
    joined = replace(threads.joined, user_id=DAN.id)
    await populated.commit([DAN, EVE, OTHER, *here, *elsewhere, threads.thread, joined], [])
    await populated.commit([], elsewhere)
    assert await populated.thread_memberships(DAN.id) == [joined]
    await populated.commit([], here)
    assert await populated.thread_memberships(DAN.id) == []
