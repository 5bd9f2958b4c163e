"""The check of a link for a new operator."""

import aiohttp

from tests.support.harness import PASSWORD, Server


async def test_a_link_is_valid_until_it_is_replaced_or_used(server: Server) -> None:
    server.create_user("ann")
    first, second = (server.admin_call("create_claim_link")["link"].split("=")[1] for _ in "ab")
    reset = server.admin_call("create_reset_link", {"user": "ann"})["link"].split("=")[1]
    async with aiohttp.ClientSession(f"{server.url}/api/v10/auth/", raise_for_status=True) as http:

        async def valid(*codes: str) -> list[bool]:
            replies = [await http.post("claim/check", json={"claim": code}) for code in codes]
            return [(await reply.json())["valid"] for reply in replies]

        assert await valid(first, second, second, reset, "") == [False, True, True, False, False]
        await http.post("register", json={"username": "dan", "password": PASSWORD, "claim": second})
        assert await valid(second) == [False]
