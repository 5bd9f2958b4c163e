"""The queue of letters about accounts. It survives restarts, and tries again for a while.

Letters carry links that set passwords, so they are sealed until they are sent.
"""

import asyncio
import logging
import secrets

import msgspec
from msgspec.structs import replace

from hearth.core.errors import Refused
from hearth.core.languages.texts import AccountMail, Texts
from hearth.core.letters import account_mail
from hearth.core.models.mail import QueuedLetter
from hearth.core.models.users import User
from hearth.core.ports.mailer import Letter
from hearth.core.seal import keyed, seal, unseal
from hearth.core.text.addresses import deliverable_email
from hearth.world.world import World

logger = logging.getLogger(__name__)

HOUR_S = 3600

MOST_TO_ADDRESS = 5
"""Maximum letters of one kind to one address within an hour."""

MOST_TO_PERSON = 20
"""Maximum letters for one account within an hour."""

AT_ONCE = 20
"""Letters that are read from the queue at a time."""

FIRST_DELAY_S, LONGEST_DELAY_S = 30, 900
"""Delays before another attempt. Each attempt doubles the delay."""

LOOK_S = 15.0
"""Interval at which the queue is read if no new letter comes."""


def address_hash(world: World, address: str) -> bytes:
    """Return the keyed hash that finds an address. Case and Punycode do not count."""
    return keyed(world.settings.key, "mail address", deliverable_email(address).lower().encode())


def may_post(world: World, user_id: int, kind: str, address: str) -> bool:
    """Count a letter against the limits of its person and its address. Return whether it may go."""
    sent, now, scale = world.counters.letters, world.clock.now(), world.settings.scale
    place = kind, address_hash(world, address).hex()
    return not (
        sent.use(place, 1, max(1, int(MOST_TO_ADDRESS * scale)), now)
        or sent.use(user_id, 1, max(1, int(MOST_TO_PERSON * scale)), now)
    )


async def post(world: World, user_id: int, letter: Letter, *, hours: int) -> None:
    """Put a letter into the queue. It is dropped if the mail server takes it in none of `hours`."""
    id, now = world.make_id(), world.wall_ms()
    plain = msgspec.json.encode(letter)
    row = QueuedLetter(
        id=id,
        user_id=user_id,
        content=seal(world.settings.key, f"letter {id}", plain, secrets.token_bytes(16)),
        due_at_ms=now,
        expires_at_ms=now + hours * HOUR_S * 1000,
    )
    await world.write([row])
    world.mail.waiting.set()


async def post_about(
    world: World,
    user: User,
    to: str,
    texts: Texts,
    mail: AccountMail,
    url: str,
    *,
    hours: int,
    facts: str = "",
) -> None:
    """Write a mail about a person's account, and put it into the queue. See `post`."""
    letter = account_mail(
        to,
        mail,
        url,
        language=texts.language,
        user=user.username,
        server=world.mail.name,
        facts=facts,
    )
    await post(world, user.id, letter, hours=hours)


async def run_queue(world: World) -> None:
    """Send letters until cancelled."""
    waiting = world.mail.waiting
    while True:
        waiting.clear()
        try:
            await deliver(world)
        except Refused as refused:  # The disk is full.
            logger.warning("letters wait reason=%s", refused.error.text)
        except Exception:
            logger.exception("letters not sent")
        try:
            async with asyncio.timeout(LOOK_S):
                await waiting.wait()
        except TimeoutError:
            continue


async def deliver(world: World) -> int:
    """Send the letters that are due; return how many the mail server took."""
    taken = 0
    while rows := await world.directory.due_letters(world.wall_ms(), AT_ONCE):
        for row in rows:
            taken += await _deliver(world, row)
    return taken


async def _deliver(world: World, row: QueuedLetter) -> bool:
    """Send one letter. Afterwards the letter is gone from the queue, or due later."""
    mailer, done = world.mail.mailer, world.mail.done
    if row.id in done:
        await world.write([], [row])
        done.discard(row.id)
        return False
    plain = unseal(world.settings.key, f"letter {row.id}", row.content)
    if mailer is None or plain is None or row.expires_at_ms <= world.wall_ms():
        logger.warning("letter expired id=%d tries=%d", row.id, row.tries)
        await world.write([], [row])
        return False
    letter = msgspec.json.decode(plain, type=Letter)
    sent = await mailer.send(replace(letter, id=str(row.id)))
    if sent.result == "later":
        delay_s = max(sent.wait_s, min(FIRST_DELAY_S * 2 ** min(row.tries, 10), LONGEST_DELAY_S))
        due = world.wall_ms() + int(delay_s * 1000)
        await world.write([replace(row, due_at_ms=due, tries=row.tries + 1)])
        return False
    done.add(row.id)
    await world.write([], [row])
    done.discard(row.id)
    return sent.result == "sent"
