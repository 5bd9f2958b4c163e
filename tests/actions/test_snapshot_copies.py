"""The copy of a guild that another process gets."""

from hearth.world.link import pack_snapshot, unpack_snapshot
from tests.actions.house import GUILD, House


async def test_a_copy_is_equal_and_has_each_id_once(house: House) -> None:
    original = (await house.owner.home(GUILD)).snapshot
    copy = unpack_snapshot(pack_snapshot(original, 1))
    assert len(copy.members) > 1
    assert copy.members == original.members
    assert copy.users == {each: original.users[each] for each in original.members}
    assert all(copy.users[each].id is copy.members[each].user_id is each for each in copy.members)
    assert len({id(each.guild_id) for each in copy.members.values()}) == 1
