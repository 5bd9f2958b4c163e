"""A call between two browsers."""

from playwright.async_api import Browser

from tests.support.call_walk import steps
from tests.support.call_walk.caller import Caller, start_call
from tests.support.harness import Server


async def test_two_people_talk_and_turn_a_camera_on_off_and_on(server: Server, browser: Browser):
    ann = await Caller.open(browser, server, "ann")
    bob = await Caller.open(browser, server, "bob")
    await start_call(ann, bob)
    for _ in range(3):
        await steps.camera(ann)
        await bob.check()
