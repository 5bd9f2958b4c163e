"""Measures how long one account can make everybody else wait."""

import asyncio
import time
from collections.abc import Awaitable, Callable
from functools import partial
from io import BytesIO

import click
from msgspec.json import encode
from PIL import Image, ImageSequence

from perf.support import servers
from perf.support.harness import Server, format_spread, median, progress
from perf.support.registry import Result, Scale, scenario, seed_guild
from perf.support.turns import cases, media
from perf.support.turns.account import Account, connect, take_stall
from tests.support.samples.images import data_uri

MAX_STALL_MS = 50
PREVIEW_SIDE = 512
PHOTO_INTERVAL_S = 0.1

Figures = dict[str, float]


def _worst(key: str, rounds: list[Figures], goal: float, digits: int) -> Result:
    """Return the figure of the case with the highest median, and name the five highest."""
    values = {name: [figures[name] for figures in rounds] for name in rounds[0]}
    names = sorted(values, key=lambda name: median(values[name]), reverse=True)
    detail = {name: round(median(values[name]), digits) for name in names[:5]}
    text = f"{format_spread(values[names[0]], digits)}; {names[0]}"
    return Result(key, text, f"≤ {goal:g}", median(values[names[0]]) <= goal, detail)


async def _open_account(process: Server, token: str) -> Account:
    account = Account(connect(process, token))
    await account.settle_in()
    return account


async def _measure_cases(process: Server, token: str, stride: int, words: str) -> Figures:
    account, stalls = await _open_account(process, token), Figures()
    await take_stall(process)
    async for name, run in cases.list_cases(account, stride=stride):
        if words not in name and not name.startswith("save"):
            continue
        await run()
        figures = await take_stall(process)
        stalls[name] = max(figures["held_ms"], stalls.get(name, 0))
        if figures["held_ms"] > MAX_STALL_MS / 2:
            progress(f"  {name:72} {figures['held_ms']:4.0f} ms")
    await account.client.close()
    return stalls


def measure_account(stride: int, words: str = "") -> Figures:
    """Return the stall of each case that has `words` in its name."""
    guild = seed_guild(1)
    with servers.instrumented(guild.data) as process:
        token = guild.tokens.read_text().strip()
        return asyncio.run(_measure_cases(process, token, stride, words))


async def _measure_logins(process: Server, token: str) -> Figures:
    stalls = Figures()
    for name, options in (
        ("the guild is loaded", {}),
        ("no compression", {}),
        ("zlib-stream", {"transport": "zlib-stream"}),
        ("zstd-stream", {"transport": "zstd-stream"}),
        ("payload compression", {"compress": True}),
    ):
        bot = connect(process, token, bot=True)
        await take_stall(process)
        await bot.connect(**options)  # pyright: ignore[reportArgumentType]
        stalls[name] = (await take_stall(process))["held_ms"]
        progress(f"  a bot's login, {name:57} {stalls[name]:4.0f} ms")
        await bot.close()
    return stalls


@scenario("stalls.account", "stalls.community", "stalls.bot_login", rounds=1)
def stalls(scale: Scale) -> list[Result]:
    """Send one account's most expensive input, and log a bot in to a huge guild."""
    accounts = [measure_account(scale.of(1, quick=20)) for _ in range(scale.rounds)]

    def select(*, in_full_community: bool) -> list[Figures]:
        names = [name for name in accounts[0] if name.startswith(cases.FULL) == in_full_community]
        return [{name: figures[name] for name in names} for figures in accounts]

    return [
        _worst("stalls.account", select(in_full_community=False), MAX_STALL_MS, 0),
        _worst("stalls.community", select(in_full_community=True), MAX_STALL_MS, 0),
        _worst("stalls.bot_login", measure_logins(scale), MAX_STALL_MS, 0),
    ]


def measure_logins(scale: Scale) -> list[Figures]:
    """Return each round's stalls. All members have a role, so GUILD_CREATE lists them."""
    guild, rounds = seed_guild(scale.of(100_000, quick=5000), private=True), list[Figures]()
    for _ in range(scale.rounds):
        with servers.instrumented(guild.data) as process:
            rounds.append(asyncio.run(_measure_logins(process, guild.bot_token)))
    return rounds


def _plain_resize_cpu_s(gif: bytes) -> float:
    """Return the CPU time of shrinking all frames and encoding them."""
    started_s, frames = time.process_time(), list[Image.Image]()
    for frame in ImageSequence.Iterator(Image.open(BytesIO(gif))):
        frames.append(frame.convert("RGB"))
        frames[-1].thumbnail((PREVIEW_SIDE, PREVIEW_SIDE))
    options = {"save_all": True, "duration": 60, "quality": 85, "method": 2}
    frames[0].save(BytesIO(), "WEBP", append_images=frames[1:], **options)
    return time.process_time() - started_s


async def _time_photo(account: Account, photo: bytes) -> float:
    started_s = time.monotonic()
    await account.upload("photo.jpg", photo)
    return time.monotonic() - started_s


async def _list_loads(
    account: Account, clip: bytes, count: int
) -> dict[str, Callable[[], Awaitable[object]]]:
    """Return what the other member does, each `count` times at once."""
    huge = media.load_or_create("huge.png", media.huge_image)
    attachment = await account.upload("clip.gif", clip)
    rule = cases.rule_body(cases.costliest_rules()["patterns"])
    await account.must("POST", "/guilds/{guild_id}/auto-moderation/rules", rule)
    avatar = encode({"avatar": data_uri(clip)})
    widths = iter((64, 96, 128, 160, 256))

    def at_once(send: Callable[[], Awaitable[object]]) -> Callable[[], Awaitable[object]]:
        return lambda: asyncio.gather(*(send() for _ in range(count)))

    return {
        "previews of a GIF": at_once(lambda: account.load_preview(attachment, next(widths))),
        "uploads of GIFs": at_once(partial(account.upload, "clip.gif", clip)),
        "uploads of 36 megapixels": at_once(partial(account.upload, "huge.png", huge)),
        "animated avatars": at_once(
            partial(account.send, "PATCH", "/guilds/{guild_id}/members/@me", avatar)
        ),
        "the fullest messages": partial(
            account.post_at_once, [cases.fullest_message(cases.MARKDOWN["links"])] * 4 * count
        ),
    }


async def _measure_media(process: Server, tokens: list[str], count: int) -> list[Figures]:
    ann, bob = [await _open_account(process, token) for token in tokens]
    photo = media.load_or_create("photo.jpg", media.photo)
    gifs = {
        "screen recording": media.load_or_create("recording.gif", media.screen_recording),
        "video clip": media.load_or_create("clip.gif", media.video_clip),
    }
    alone_s = median([await _time_photo(bob, photo) for _ in range(5)])
    waits, sizes, costs = Figures(), Figures(), Figures()
    for name, load in (await _list_loads(ann, gifs["video clip"], count)).items():
        running, times, cpu_s = asyncio.ensure_future(load()), list[float](), 0.0
        while not running.done():
            before_ns = process.cpu_ns()
            times.append(await _time_photo(bob, photo))
            cpu_s = max(cpu_s, (process.cpu_ns() - before_ns) / 1e9)
            await asyncio.sleep(PHOTO_INTERVAL_S)
        await running
        waits[name] = max(times) - alone_s
        progress(f"  a photo during {name:30} waits {waits[name]:.2f} s, or {cpu_s:.2f} s of CPU")
    for name, gif in gifs.items():
        attachment = await ann.upload("a.gif", gif)
        before_ns = process.cpu_ns()
        sizes[name] = len(await ann.load_preview(attachment, PREVIEW_SIDE)) / len(gif)
        costs[name] = (process.cpu_ns() - before_ns) / 1e9 / _plain_resize_cpu_s(gif)
        progress(f"  preview of a {name}: {sizes[name]:.2f} × bytes, {costs[name]:.2f} × CPU")
    await asyncio.gather(ann.client.close(), bob.client.close())
    return [waits, sizes, costs]


@scenario("turns.photo", "turns.preview_bytes", "turns.recording_cpu", "turns.clip_cpu", rounds=3)
def turns(scale: Scale) -> list[Result]:
    """Send photos while somebody else keeps the workers busy, and load the previews of GIFs."""
    rounds: list[list[Figures]] = []
    for _ in range(scale.rounds):
        guild = seed_guild(2)
        with servers.hearth(guild.data) as process:
            tokens = guild.tokens.read_text().split()
            rounds.append(asyncio.run(_measure_media(process, tokens, scale.of(5, quick=2))))
    waits, sizes, costs = (list(figures) for figures in zip(*rounds, strict=True))

    def cost(key: str, name: str) -> Result:
        values = [figures[name] for figures in costs]
        return Result(key, format_spread(values), "≤ 0.2", median(values) <= 0.2)

    return [
        _worst("turns.photo", waits, 0.3, 2),
        _worst("turns.preview_bytes", sizes, 1, 2),
        cost("turns.recording_cpu", "screen recording"),
        cost("turns.clip_cpu", "video clip"),
    ]


@click.command()
@click.argument("words", default="")
@click.option("--stride", default=1, help="Overfill only every nth field.")
def main(words: str, stride: int) -> None:
    """Measure the stalls of the cases with WORDS in their name, and record nothing."""
    measure_account(stride, words)


if __name__ == "__main__":
    main()
