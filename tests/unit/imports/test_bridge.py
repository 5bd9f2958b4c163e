"""The bridge's names, texts and audiences."""

import pytest

from hearth.core.imports.bridge.audience import remote_audience
from hearth.core.imports.bridge.payloads import (
    format_content,
    format_name,
    select_files,
    translate_text,
)
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild, ForeignOverwrite, ForeignRole
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message
from hearth.core.permissions import P

VIEW = P.VIEW_CHANNEL


def message(text="", **fields):
    return Message(id=1, channel_id=1, author_id=1, type=0, content=text, **fields)


@pytest.mark.parametrize(
    ("name", "username", "expected"),
    [
        ("DISCORD fan", "clyde", "D·ISCORD fan (c·lyde) · Hearth"),
        ("Ann (ann)\u202e", "eve", "Ann ann (eve) · Hearth"),
        ("Ann \uff08ann\uff09", None, "Ann ann [webhook] · Hearth"),
        ("```@", "everyone", "(everyone) · Hearth"),
        ("😀" * 40, "a" * 32, f"{'😀' * 18} ({'a' * 32}) · Hearth"),
    ],
)
def test_a_name_is_valid_and_shows_its_owner(name, username, expected):
    assert format_name(name, username) == expected


@pytest.mark.parametrize("mark", ["", "||", "```"])
@pytest.mark.parametrize("letter", ["a", "😀"])
def test_a_long_text_is_cut_and_linked(mark, letter):
    text = f"{mark}{letter * 2001}{mark}"
    content = format_content(message(text), text, [], "url")
    assert len(content.encode("utf-16-le")) <= 4000
    assert content.endswith(f"…{mark}\n-# Full message on Hearth: <url>")
    assert format_content(message(), "a" * 2000, [], "url") == "a" * 2000


def test_files_share_one_budget():
    sizes = 6_000_000, 4_000_001, 4_000_000
    files = tuple(Attachment(id=size, filename="a", size=size, blob=b"") for size in sizes)
    assert select_files(message(attachments=files)) == [files[0], files[2]]


def test_only_known_users_and_emojis_keep_their_markup():
    text = translate_text(
        message("<@1> <@!2> <:old:3> <a:new:4>"), {"<@1>": "<@9>", "<@2>": "@Bo"}, {3}
    )
    assert text == "<@9> @Bo <:old:3> :new:"


@pytest.mark.parametrize("code", ["`<@1>`", "``a ` <@1>``", "```\n<@1> <:a:4>\n```", r"\<@1>"])
def test_code_crosses_unchanged(code):
    assert translate_text(message(f"{code} <@1>"), {"<@1>": "@Bo"}, ()) == f"{code} @Bo"


def audience(everyone=VIEW, role=0, overwrites=(), nsfw=False, level=0):
    roles = [ForeignRole(id=1, permissions=everyone), ForeignRole(id=2, permissions=role)]
    rules = [
        ForeignOverwrite(id=id, type=0, allow=allow, deny=deny) for id, allow, deny in overwrites
    ]
    channel = ForeignChannel(id=3, type=0, nsfw=nsfw, permission_overwrites=rules)
    return remote_audience(ForeignGuild(id=1, name="", roles=roles, nsfw_level=level), channel)


def digest(**fields):
    return audience(**fields).digest


def test_private_channels_resemble_each_other_if_their_shared_roles_do():
    staff = audience(overwrites=[(1, 0, VIEW), (2, VIEW, 0)])
    assert staff.resembles(audience(everyone=0, role=VIEW, overwrites=[(7, VIEW, 0)]))
    assert not staff.resembles(audience(role=VIEW, overwrites=[(1, 0, VIEW)]))
    assert not staff.resembles(audience())


def test_only_readers_change_an_audience():
    different = [
        digest(),
        digest(nsfw=True),
        digest(everyone=0),
        digest(everyone=0, role=VIEW),
        digest(everyone=VIEW | P.READ_MESSAGE_HISTORY),
        digest(overwrites=[(2, 0, VIEW)]),
        digest(overwrites=[(2, 0, VIEW), (7, VIEW, 0)]),
        digest(overwrites=[(1, 0, VIEW), (7, VIEW, 0)]),
    ]
    assert len(set(different)) == len(different)
    assert digest() == digest(overwrites=[(7, VIEW, 0)])
    assert digest(level=3) == digest(nsfw=True)
    assert digest() == digest(role=VIEW) == digest(overwrites=[(2, 0, P.SEND_MESSAGES)])
