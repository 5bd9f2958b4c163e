"""The snapshot that a follower receives for a guild."""

from hearth.runtime.rpc import decode_snapshot, encode_snapshot
from tests.support.actions.app import GUILD, AppHarness


async def test_a_copy_is_equal_and_has_each_id_once(app: AppHarness) -> None:
    original = (await app.leader.load_aggregate(GUILD)).snapshot
    copy = decode_snapshot(encode_snapshot(original, 1))
    assert len(copy.members) > 1
    assert copy.members == original.members
    assert copy.users == {item: original.users[item] for item in original.members}
    assert all(copy.users[item].id is copy.members[item].user_id is item for item in copy.members)
    assert len({id(member.guild_id) for member in copy.members.values()}) == 1
