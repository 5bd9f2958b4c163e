"""Every membership begins in `begin_memberships`, which applies sanctions and privacy choices."""

import ast
from collections.abc import Iterator

from tests.support.paths import ROOT

HEARTH = ROOT / "hearth"

GATES = {"begin_memberships", "join_guild"}
"""`join_guild` adds the guild's own rules, and then calls `begin_memberships`."""

EXCEPTIONS = {
    "Its caller commits the member in `begin_memberships`.": """
        actions/guilds/join.py:_commit_join actions/oauth/installs.py:_build_bot_member
        actions/moderation/undo/commit.py:_add_members""",
    "A guest has a new account, and gets no role.": "actions/users/guests/knocks.py:_create_guest",
    "The member is never stored.": """
        actions/moderation/automod_dry_run.py:_scan_messages
        actions/moderation/view_as.py:view_guild_as core/messages/dms/models.py:as_member
        core/guilds/guest_view.py:_reduce_member""",
}


def called_name(call: ast.Call) -> str:
    return ast.unparse(call.func).rpartition(".")[2]


def adds_member(call: ast.Call) -> bool:
    """Return whether a call announces a member, or builds one that has a real time of joining."""
    if called_name(call) == "Member":
        return "joined_at_ms=0" not in map(ast.unparse, call.keywords)
    return called_name(call) == "GuildMemberAdd"


def find_bypasses(source: str) -> Iterator[str]:
    """Yield the functions that add a member without passing a gate."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            calls = [each for each in ast.walk(node) if isinstance(each, ast.Call)]
            if any(map(adds_member, calls)) and GATES.isdisjoint(map(called_name, calls)):
                yield node.name


def test_no_membership_bypasses_the_gate() -> None:
    found = {
        f"{path.relative_to(HEARTH)}:{name}"
        for path in HEARTH.glob("[!w]*/**/*.py")
        if "Member" in (source := path.read_text())
        for name in find_bypasses(source)
    }
    assert found == {*" ".join(EXCEPTIONS.values()).split()}, "Commit it in `begin_memberships`."


def test_a_bypass_is_found() -> None:
    source = """
def stores(): save(Member(joined_at_ms=now))
def announces(): publish(events.GuildMemberAdd(member))
def imagines(): resolve(Member(joined_at_ms=0))
def passes(): begin_memberships(scope, [Member(joined_at_ms=now)])
"""
    assert [*find_bypasses(source)] == ["stores", "announces"]
