"""The conversation that each bot in `bots/` can hold."""

from tests.conformance.examples.members import is_ephemeral, text
from tests.support.conformance.sandbox import BotSandbox


async def order(stage: BotSandbox, *, gateway: bool = True) -> None:
    """Use the command with its suggestions, then the button, then the modal."""
    if gateway:
        await stage.online()
    ann, bob = stage.ann, stage.bob
    assert await bob.suggestions("order", {"dish": "Pea"}) == ["Pea soup"]
    offer = await bob.run("order", {"dish": "Soup", "guest": ann.id})
    assert text(offer) == f"Soup for {ann.name}"
    assert (await ann.reads("Soup"))["id"] == offer["id"]
    modal = await bob.use(offer, "Deliver")
    assert modal["title"] == "Delivery"
    receipt = await bob.submit(modal, "Mill Lane")
    assert text(receipt) == "On its way to Mill Lane"
    assert is_ephemeral(receipt)
