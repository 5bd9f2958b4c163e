"""A QR code has the same origin as the link beside it."""

import pytest

from hearth.net.rest.qr import link_origin

LAN, PUBLIC, LOCAL = "http://192.168.1.5:8080", "https://chat.example", "http://localhost:8080"


@pytest.mark.parametrize(
    ("public_url", "used", "expected"),
    [
        (PUBLIC, LAN, PUBLIC),
        (None, LAN, LAN),
        (LOCAL, LAN, LAN),
        (LOCAL, "http://[::1]:8080", LOCAL),
        (LOCAL, "http://[:]", "http://[:]"),
    ],
)
def test_the_public_url_wins_unless_it_is_less_reachable(
    public_url: str | None, used: str, expected: str
) -> None:
    assert link_origin(public_url, used) == expected
