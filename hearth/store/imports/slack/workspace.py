"""Reads the people and channels of a workspace, and finds the folder of each channel."""

import re
from collections import Counter
from collections.abc import Callable, Iterator
from typing import TypeVar

from msgspec import Struct

from hearth.core.imports.foreign import (
    ForeignChannel,
    ForeignGuild,
    ForeignMember,
    ForeignOverwrite,
    ForeignRole,
    ForeignUser,
)
from hearth.core.imports.slack_ids import created_id, timeless_id
from hearth.core.permissions import EVERYONE, P
from hearth.core.ports.imports import SourceFailed
from hearth.store.imports.archive import Archive, folded, spellings
from hearth.store.imports.entries import Entry
from hearth.store.imports.file_source import Tally
from hearth.store.imports.json_lists import JsonList
from hearth.store.imports.slack.forms import Channel, Message, Profile, User
from hearth.store.imports.slack.markup import Markup

_TEXT, _CATEGORY = 0, 4
_ROLE, _MEMBER = 0, 1
_WRITING = int(
    P.SEND_MESSAGES
    | P.SEND_MESSAGES_IN_THREADS
    | P.CREATE_PUBLIC_THREADS
    | P.CREATE_PRIVATE_THREADS
)
_DAY = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}.*\.json", re.IGNORECASE)
_SERVICE = re.compile(r"/services/(B[A-Z0-9]+)\|([^<>]{1,80})>")
_UPLOADS = "__uploads", "attachments"
"""Folders in which other programs save the files of an export."""

T = TypeVar("T")


class Conversation(Struct):
    """A channel with the files of its days."""

    id: int
    told: Channel
    private: bool
    files: list[Entry] = []

    @property
    def name(self) -> str:
        """Return the name of the channel."""
        return self.told.name or self.told.id


class Workspace:
    """The lists at the top of an export."""

    def __init__(self, archive: Archive, tally: Tally, can_fetch: Callable[[str], bool]) -> None:
        self._archive, self._tally, self._can_fetch = archive, tally, can_fetch
        self.people: dict[str, ForeignUser] = {}
        self.members: list[ForeignMember] = []
        self.conversations: list[Conversation] = []
        self.channels: dict[str, tuple[int, str]] = {}
        """The new ID and the name of each channel, by its ID on Slack."""
        self._app_names: dict[str, str] = {}
        self._teams: Counter[str] = Counter()
        self._own_team: str | None = None

    def read(self) -> Iterator[None]:
        """Read the lists. Yield after each short step."""
        for page in self._list(User, "users.json", "org_users.json"):
            for user in page:
                self._note_user(user)
            yield
        direct = [each for page in self._list(Channel, "dms.json", "mpims.json") for each in page]
        # A channel that both lists have is private.
        for name, private in ("groups.json", True), ("channels.json", False):
            for page in self._list(Channel, name):
                for each in page:
                    if each.is_im or each.is_mpim or (each.name or "").startswith("mpdm-"):
                        direct.append(each)
                    elif each.id not in self.channels:
                        id = created_id(each.id, each.created)
                        self.channels[each.id] = id, each.name or each.id
                        hidden = private or bool(each.is_private)
                        self.conversations.append(Conversation(id, each, hidden))
                yield
        self._tally.add("direct_messages_left_out", count=len(direct))
        if not self.conversations:
            raise SourceFailed("export_has_no_channels", self._archive.name)
        self._find_days(direct)

    def person(self, name: str, profile: Profile | None = None) -> ForeignUser:
        """Return a person. Only their messages describe people of other organisations."""
        if name not in self.people and (profile or name == "USLACKBOT"):
            profile = profile or Profile(name="Slackbot")
            self.people[name] = self._user(name, profile.name, profile, bot=name == "USLACKBOT")
        return self.people.get(name) or ForeignUser(id=timeless_id(name), username=name.lower())

    def note_app(self, message: Message) -> None:
        """Learn the name of an app. In old exports, only the notice of its installation has it."""
        if message.bot_id and message.bot_profile and message.bot_profile.name:
            self._app_names[message.bot_id] = message.bot_profile.name
        elif message.subtype in ("bot_add", "bot_enable", "bot_disable", "bot_remove"):
            self._app_names.update(_SERVICE.findall(message.text or ""))

    def author(self, message: Message) -> ForeignUser:
        """Return the author. An app without a user can have another name in each message."""
        if name := (message.comment and message.comment.user) or message.user:
            return self.person(name)
        app, profile = message.bot_id or "app", message.bot_profile or Profile()
        icons = message.icons or profile.icons
        url = icons and (icons.image_72 or icons.image_48)
        return ForeignUser(
            id=timeless_id(app),
            username=message.username or profile.name or self._app_names.get(app, "Slack app"),
            bot=True,
            avatar_url=url if url and self._can_fetch(url) else None,
        )

    def markup(self) -> Markup:
        """Return a converter for the texts of one message."""
        return Markup(self.people.get, self.channels)

    def guild(self) -> ForeignGuild:
        """Return the workspace as a community. Archived channels are in a category of their own."""
        public = [each.told for each in self.conversations if not each.private]
        first = min(
            public or [each.told for each in self.conversations],
            key=lambda each: (not each.is_general, each.created or 0),
        )
        team = self._own_team or next(iter(self._teams.most_common(1)), (first.id,))[0]
        id = created_id(f"workspace {team}", first.created if first.is_general else None)
        archive = ForeignChannel(
            id=id + 1, type=_CATEGORY, name="Archived", permission_overwrites=[]
        )
        ordered = sorted(
            self.conversations,
            key=lambda each: (bool(each.told.is_archived), not each.told.is_general, each.name),
        )
        channels = [self._channel(each, id, archive.id, at) for at, each in enumerate(ordered)]
        return ForeignGuild(
            id=id,
            name=self._name(),
            roles=[ForeignRole(id=id, name="@everyone", permissions=int(EVERYONE))],
            channels=[*[archive] * any(each.parent_id for each in channels), *channels],
        )

    def _list(self, form: type[T], *names: str) -> Iterator[list[T]]:
        for entry in filter(None, map(self._archive.find, names)):
            items = JsonList(self._archive.read(entry), form)
            yield from items.pages()
            self._tally.add_damage(entry, items)

    def _note_user(self, user: User) -> None:
        if user.id in self.people:
            return
        made = self._user(user.id, user.name, user.profile or Profile(), bot=bool(user.is_bot))
        self.people[user.id] = made
        if user.profile and user.profile.bot_id:
            self._app_names[user.profile.bot_id] = made.global_name or made.username
        if not user.deleted:
            self.members.append(ForeignMember(user=made))
        if user.team_id:
            self._teams[user.team_id] += 1
            if user.is_primary_owner:
                self._own_team = self._own_team or user.team_id

    def _user(self, id: str, name: str | None, profile: Profile, *, bot: bool) -> ForeignUser:
        pictures = profile.image_512, profile.image_192, profile.image_72
        return ForeignUser(
            id=timeless_id(id),
            username=name or id.lower(),
            global_name=profile.display_name or profile.real_name or None,
            bot=bot,
            avatar_url=next((url for url in pictures if url and self._can_fetch(url)), None),
        )

    def _find_days(self, direct: list[Channel]) -> None:
        """Give each channel its files. A folder that no list names could be private."""
        folders: dict[str, list[Entry]] = {}
        top = f"{self._archive.top}/".lstrip("/")
        for entry in self._archive.entries:
            folder = entry.folder.removeprefix(top)
            if _DAY.fullmatch(entry.filename) and set(folder.split("/")).isdisjoint(_UPLOADS):
                folders.setdefault(folder, []).append(entry)
        for each in direct:
            folders.pop(each.id, None)
            folders.pop(each.name or each.id, None)
        # Private channels choose first, and exact names go before similar ones.
        for each in self.conversations:
            each.files = folders.pop(each.name, None) or folders.pop(each.told.id, [])
        similar = {folded(name): name for name in folders}
        for each in self.conversations:
            for spelling in () if each.files else spellings(each.name):
                each.files += folders.pop(similar.get(folded(spelling), "/"), [])
        for name in folders:
            self._tally.add("slack_folder_unknown", name)

    def _channel(
        self, conversation: Conversation, guild_id: int, archive_id: int, position: int
    ) -> ForeignChannel:
        told, view = conversation.told, int(P.VIEW_CHANNEL)
        denied = view * conversation.private | _WRITING * bool(told.is_archived)
        overwrites = [ForeignOverwrite(id=guild_id, type=_ROLE, deny=denied)] if denied else []
        if conversation.private:
            ids = dict.fromkeys(self.person(name).id for name in told.members or ())
            overwrites += [ForeignOverwrite(id=id, type=_MEMBER, allow=view) for id in ids]
        texts = (self.markup().plain(each.value) for each in (told.topic, told.purpose) if each)
        return ForeignChannel(
            id=conversation.id,
            type=_TEXT,
            name=conversation.name,
            parent_id=archive_id if told.is_archived else None,
            position=position,
            topic=" · ".join(dict.fromkeys(filter(None, texts))) or None,
            permission_overwrites=overwrites,
        )

    def _name(self) -> str:
        """Return the name of the workspace. Only the name of the download has it."""
        for name in self._archive.name, *self._archive.top.split("/"):
            workspace, marked, _ = name.partition(" Slack export")
            if workspace and marked:
                return workspace
        return "Slack workspace"
