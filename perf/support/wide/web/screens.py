"""The web client's pages, panels and dialogs, and the steps that open each one."""

import re
from typing import NamedTuple

from tests.support.e2e.client_sources import SETTINGS_PATHS, SOURCE


class Step(NamedTuple):
    """An action of `probe.js`, with a path, a control's label, a CSS selector or typed text."""

    action: str
    argument: str


def go(path: str) -> Step:
    return Step("go", path)


def click(label: str) -> Step:
    return Step("click", label)


def menu(selector: str) -> Step:
    return Step("menu", selector)


def press(selector: str) -> Step:
    return Step("press", selector)


def write(text: str) -> Step:
    return Step("write", text)


CHANNEL = go("/channels/{guild}/{channel}")
GROUP = go("/channels/@me/{group}")
FRIENDS = go("/channels/@me")
MESSAGE_MENU = CHANNEL, menu("[data-timeline] article")
MEMBER_MENU = CHANNEL, menu("[data-timeline] article [data-user]")
CHANNEL_MENU = CHANNEL, menu("nav a[href$='/{channel}']")
THREAD_MENU = CHANNEL, menu("nav a[href*='/{thread}']")
PAGE = "[data-timeline] article:has([data-page])"
SEARCH_BOX = CHANNEL, click("Search")


def command(name: str) -> tuple[Step, ...]:
    """Return the steps that run a command of the search box."""
    return *SEARCH_BOX, write(name), click(name)


SCREENS: dict[str, tuple[Step, ...]] = {
    "page channel": (FRIENDS, CHANNEL),
    "page friends": (CHANNEL, FRIENDS),
    "page all friends": (FRIENDS, click("All")),
    "page dm": (FRIENDS, go("/channels/@me/{dm}")),
    "page forum": (CHANNEL, go("/channels/{guild}/{forum}")),
    "page post": (CHANNEL, go("/channels/{guild}/{forum}"), press("[data-fills] li a")),
    "page thread": (CHANNEL, go("/channels/{guild}/{thread}")),
    "page voice": (CHANNEL, go("/channels/{guild}/{voice}")),
    "page discover": (FRIENDS, go("/discover")),
    "popup search box": SEARCH_BOX,
    "popup search box results": (*SEARCH_BOX, write("me")),
    "popup emoji picker": (CHANNEL, click("Emoji")),
    "popup suggested members": (CHANNEL, write("@m")),
    "popup suggested channels": (CHANNEL, write("#c")),
    "popup suggested emoji": (CHANNEL, write(":em")),
    "popup canned replies": (CHANNEL, write("/reply ")),
    "popup characters": (CHANNEL, click("Choose a character")),
    "popup message menu": MESSAGE_MENU,
    "popup member menu": MEMBER_MENU,
    "popup member roles": (*MEMBER_MENU, click("Roles")),
    "popup profile": (*MEMBER_MENU, click("Profile")),
    "panel pins": (CHANNEL, click("Pinned messages")),
    "panel media": (CHANNEL, click("Media")),
    "panel media files": (CHANNEL, click("Media"), click("Files"), click("This community")),
    "panel media links": (CHANNEL, click("Media"), click("Links"), click("This community")),
    "panel threads": (CHANNEL, click("Threads")),
    "panel search": (*SEARCH_BOX, write("hello"), click("Search messages")),
    "panel inbox": command("Mentions"),
    "panel inbox unread": command("Unread"),
    "panel inbox saved": command("Saved"),
    "dialog add": (CHANNEL, click("Add a community")),
    "dialog channel": command("Create channel"),
    "dialog edit": (*CHANNEL_MENU, click("Edit channel")),
    "dialog edit permissions": (*CHANNEL_MENU, click("Edit channel"), click("Permissions")),
    "dialog invite": (*CHANNEL_MENU, click("Invite people")),
    "dialog invite guests": (
        CHANNEL,
        menu("nav a[href$='/{voice}']"),
        click("Invite people"),
        press("dialog input[type=radio][value=guest]"),
    ),
    "dialog notify": (CHANNEL, menu("nav a[href*='/{guild}']:not([data-place] *)"), click("Notif")),
    "dialog mute": (*CHANNEL_MENU, click("Mute")),
    "dialog moderate": (*MEMBER_MENU, click("Ban")),
    "dialog person": (*MEMBER_MENU, click("Open in mod view")),
    "dialog access": (*MEMBER_MENU, click("View permissions")),
    "dialog friend": (*MEMBER_MENU, click("Change friend nickname")),
    "dialog viewAs": command("View as"),
    "dialog thread": (*MESSAGE_MENU, click("Create thread")),
    "dialog editThread": (*THREAD_MENU, click("Edit thread")),
    "dialog chooseAnswer": (
        go("/channels/{guild}/{post}"),
        menu("[data-timeline] article"),
        click("Mark another post as answer"),
    ),
    "dialog threadPeople": (*THREAD_MENU, click("Add people")),
    "dialog events": (CHANNEL, click("Events")),
    "dialog dm": (FRIENDS, click("New message")),
    "dialog group": (GROUP, click("Group settings")),
    "dialog people": (GROUP, click("Group settings"), click("Add people")),
    "dialog status": command("Set custom status"),
    "dialog folder": (CHANNEL, menu("[aria-label^='Folder']"), click("Folder settings")),
    "dialog remind": (*MESSAGE_MENU, click("Remind me")),
    "dialog poll": (CHANNEL, click("Upload or create"), click("Create poll")),
    "dice form": (CHANNEL, click("Upload or create"), click("Roll dice")),
    "dialog pageHistory": (CHANNEL, click("History")),
    "dialog sharePage": (CHANNEL, menu(PAGE), click("More"), click("Page editors")),
    "dialog voters": (CHANNEL, click(r"\d+ votes")),
    "dialog reactors": (*MESSAGE_MENU, click("View reactions")),
    "dialog forward": (*MESSAGE_MENU, click("Forward")),
    "dialog quote": (*MESSAGE_MENU, click("Quote")),
    "dialog move": (*MESSAGE_MENU, click("Move")),
    "dialog report": (*MESSAGE_MENU, click("Report message")),
    "dialog contact": (CHANNEL, press("header [aria-haspopup=menu]"), click("Contact the mod")),
    "dialog follow": (go("/channels/{guild}/{news}"), click("Follow")),
    "dialog deleteGuild": (
        CHANNEL,
        press("header [aria-haspopup=menu]"),
        click("Delete community"),
    ),
    "dialog keys": command("Show shortcuts"),
    "dialog scheduled": command("Scheduled messages"),
    "dialog requests": command("Your join requests"),
} | {f"page {path}": (go("/settings/keys"), go(path)) for path in SETTINGS_PATHS}
"""Only the last step is measured."""

LEFT_OUT = {
    "dialog attachments": "It shows one message.",
    "dialog encryption": "It lists at most ten people.",
    "dialog webhook": "It shows one webhook.",
    "dialog channelStatus": "It has one field.",
    "dialog stage": "It has one field.",
    "dialog voiceRoom": "It needs a call.",
    "dialog soundboard": "It needs a call.",
    "dialog claim": "It needs an imported community.",
    "dialog roleMenu": "It needs a role menu, and lists only that menu's roles.",
    "dialog welcome": "It needs onboarding, and lists only its questions.",
    "dialog share": "Only another app can open it. It lists the same places as `forward`.",
}


def list_declared() -> set[str]:
    """Return the dialogs and panels in the client's source. Each is a screen or is left out."""
    dialogs = re.findall(r'\| \{\s+kind: "(\w+)"', (SOURCE / "parts/shell/dialogs.ts").read_text())
    place = (SOURCE / "store/shell/place.ts").read_text()
    (panel_type,) = re.findall(r'setPanel\] = createLayoutSignal<"none"(.*?)>', place)
    panels = re.findall(r"\w+", panel_type)
    return {f"dialog {kind}" for kind in dialogs} | {f"panel {name}" for name in panels}
