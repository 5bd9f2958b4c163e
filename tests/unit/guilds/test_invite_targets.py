"""The lists of targeted invites, as users and spreadsheets save them."""

import pytest

from hearth.core.guilds.invite_targets import MAX_USERS, InvalidTargetListError, read_user_ids

A, B = 1234567890123456789, 1234567890123456790


@pytest.mark.parametrize(
    "data",
    [
        f"{A}\n{B}".encode(),
        f"user_id\r\n{A}\r\n\r\n{B}\r\n{A}\r\n".encode("utf-8-sig"),
        f"Users\r{A}\r{B}\r".encode(),
        f"Nr\tUser ID\n1\t{A}\n2\t{B}\n".encode("utf-16"),
        f"sep=;\nGäste 2026;;\n;;\nName;ID;\nJörg;{A};\nZoë; {B} ;\n".encode("cp1252"),
        f'"Doe, Ann",="{A}"\n"Bob",\'{B}\n'.encode(),
        f"# guests\n<@{A}>\n{B}.0\n".encode(),
    ],
)
def test_lists_are_read_in_the_forms_that_users_save(data: bytes) -> None:
    assert list(read_user_ids(data)) == [A, B]


@pytest.mark.parametrize(
    ("data", "text"),
    [
        (b"user_id\n1,23457E+18;\n", "Line 2: a spreadsheet rounded"),
        (b"1.23457E+18\n", "Line 1: a spreadsheet rounded"),
        (f"{A}\nann\n".encode(), 'Line 2: "ann" is not a user ID'),
        (f"{A}x\n{B}\n".encode(), "Line 1"),
        (f"name,id\nann,{A}\nbob,\n".encode(), "Line 3: the user ID is missing"),
        (f"1,{A}\n2,{B}\n".encode(), "Several columns"),
        (b"user_id\n", "no user IDs"),
        (b"", "no user IDs"),
        (b"PK\x03\x04", "Save the sheet as CSV"),
    ],
)
def test_a_wrong_list_is_rejected_with_its_cause(data: bytes, text: str) -> None:
    with pytest.raises(InvalidTargetListError, match=text):
        read_user_ids(data)


@pytest.mark.parametrize("row", ["{}", "guest 7;{}", f"{{}},{A}"])
def test_only_distinct_users_count_toward_the_limit(row: str) -> None:
    lines = [row.format(item) for item in ("user_id", A, *range(A, A + MAX_USERS + 1))]
    with pytest.raises(InvalidTargetListError, match="10,000 users"):
        read_user_ids("\n".join(lines).encode())
    lines[-1] = f"# {lines[-1]}"
    assert len(read_user_ids("\n".join(lines).encode())) == MAX_USERS
