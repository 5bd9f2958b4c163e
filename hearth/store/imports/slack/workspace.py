"""Reads the users and channels of a workspace, and finds the folder of each channel."""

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
from hearth.core.imports.ports import ImportSourceError
from hearth.core.imports.slack_ids import id_from_creation_time, id_from_name
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from hearth.store.imports.archive import ImportArchive, encoding_variants, fold_filename
from hearth.store.imports.entries import ArchiveEntry
from hearth.store.imports.file_source import FileLossTracker
from hearth.store.imports.json_lists import JsonListReader
from hearth.store.imports.slack.markup import SlackExportMarkup
from hearth.store.imports.slack.schema import (
    SlackChannel,
    SlackExportMessage,
    SlackProfile,
    SlackProperties,
    SlackUser,
)

_TEXT, _CATEGORY = 0, 4
_ROLE, _MEMBER = 0, 1
_WRITE_PERMISSIONS = int(
    P.SEND_MESSAGES
    | P.SEND_MESSAGES_IN_THREADS
    | P.CREATE_PUBLIC_THREADS
    | P.CREATE_PRIVATE_THREADS
)
_DAY = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}.*\.json", re.IGNORECASE)
_SERVICE = re.compile(r"/services/(B[A-Z0-9]+)\|([^<>]{1,80})>")
_UPLOADS = "__uploads", "__avatars", "attachments"
"""Folders in which other programs save the files of an export."""

_LISTS = "users.json", "org_users.json", "dms.json", "mpims.json", "groups.json", "channels.json"

_EMPTY_LIST_BYTES = 16
"""Exports have files such as `canvases.json` even if there is nothing to list."""

T = TypeVar("T")


class SlackConversation(Struct):
    """A channel and its daily files."""

    id: int
    raw: SlackChannel
    private: bool
    files: list[ArchiveEntry] = []

    @property
    def name(self) -> str:
        """Return the name of the channel."""
        return self.raw.name or self.raw.id


class SlackWorkspace:
    """The user and channel lists at the root of an export."""

    def __init__(
        self, archive: ImportArchive, losses: FileLossTracker, can_fetch: Callable[[str], bool]
    ) -> None:
        self._archive, self._losses, self._can_fetch = archive, losses, can_fetch
        self.users: dict[str, ForeignUser] = {}
        self.members: list[ForeignMember] = []
        self.conversations: list[SlackConversation] = []
        self.channels: dict[str, tuple[int, str]] = {}
        """The new ID and the name of each channel, by its ID on Slack."""
        self._app_names: dict[str, str] = {}
        self._teams: Counter[str] = Counter()
        self._own_team: str | None = None

    def read(self) -> Iterator[None]:
        """Read the lists. Yield after each short step."""
        for page in self._read_list(SlackUser, "users.json", "org_users.json"):
            for user in page:
                self._record_user(user)
            yield
        dms = [
            message
            for page in self._read_list(SlackChannel, "dms.json", "mpims.json")
            for message in page
        ]
        # A channel in both lists is private.
        for name, private in ("groups.json", True), ("channels.json", False):
            for page in self._read_list(SlackChannel, name):
                for message in page:
                    if message.is_im or message.is_mpim or (message.name or "").startswith("mpdm-"):
                        dms.append(message)
                    elif message.id not in self.channels:
                        id = id_from_creation_time(message.id, message.created)
                        self.channels[message.id] = id, message.name or message.id
                        hidden = private or bool(message.is_private)
                        self.conversations.append(SlackConversation(id, message, hidden))
                yield
        self._losses.add("direct_messages_left_out", count=len(dms))
        if not self.conversations:
            raise ImportSourceError("export_has_no_channels", self._archive.name)
        self._assign_day_files(dms)
        for conversation in self.conversations:
            settings = conversation.raw.properties or SlackProperties()
            is_restricted = settings.posting_restricted_to or settings.threads_restricted_to
            if is_restricted or conversation.raw.is_read_only:
                self._losses.add("settings_left_out", f"#{conversation.name}: posting permissions")

    def get_user(self, name: str, profile: SlackProfile | None = None) -> ForeignUser:
        """Return a user. Users from other organizations are described only in their messages."""
        if name not in self.users and (profile or name == "USLACKBOT"):
            profile = profile or SlackProfile(name="Slackbot")
            self.users[name] = self._convert_user(
                name, profile.name, profile, bot=name == "USLACKBOT"
            )
        return self.users.get(name) or ForeignUser(id=id_from_name(name), username=name.lower())

    def record_app(self, message: SlackExportMessage) -> None:
        """Learn the name of an app. In old exports, only the notice of its installation has it."""
        if message.bot_id and message.bot_profile and message.bot_profile.name:
            self._app_names[message.bot_id] = message.bot_profile.name
        elif message.subtype in ("bot_add", "bot_enable", "bot_disable", "bot_remove"):
            self._app_names.update(_SERVICE.findall(message.text or ""))

    def get_author(self, message: SlackExportMessage) -> ForeignUser:
        """Return the author. An app without a user can have another name in each message."""
        if name := (message.comment and message.comment.user) or message.user:
            return self.get_user(name)
        app, profile = message.bot_id or "app", message.bot_profile or SlackProfile()
        icons = message.icons or profile.icons
        url = icons and (icons.image_72 or icons.image_48)
        return ForeignUser(
            id=id_from_name(app),
            username=message.username or profile.name or self._app_names.get(app, "Slack app"),
            bot=True,
            avatar_url=url if url and self._can_fetch(url) else None,
        )

    def create_markup(self) -> SlackExportMarkup:
        """Return a converter for the texts of one message."""
        return SlackExportMarkup(self.users.get, self.channels)

    def build_guild(self) -> ForeignGuild:
        """Return the workspace as a guild. Archived channels are in a category of their own."""
        public = [
            conversation.raw for conversation in self.conversations if not conversation.private
        ]
        first = min(
            public or [conversation.raw for conversation in self.conversations],
            key=lambda dm: (not dm.is_general, dm.created or 0),
        )
        team = self._own_team or next(iter(self._teams.most_common(1)), (first.id,))[0]
        id = id_from_creation_time(f"workspace {team}", first.created if first.is_general else None)
        archive = ForeignChannel(
            id=id + 1, type=_CATEGORY, name="Archived", permission_overwrites=[]
        )
        ordered = sorted(
            self.conversations,
            key=lambda dm: (bool(dm.raw.is_archived), not dm.raw.is_general, dm.name),
        )
        channels = [
            self._convert_channel(dm, id, archive.id, index) for index, dm in enumerate(ordered)
        ]
        return ForeignGuild(
            id=id,
            name=self._workspace_name(),
            roles=[ForeignRole(id=id, name="@everyone", permissions=int(DEFAULT_PERMISSIONS))],
            channels=[*[archive] * any(channel.parent_id for channel in channels), *channels],
        )

    def _read_list(self, form: type[T], *names: str) -> Iterator[list[T]]:
        for entry in filter(None, map(self._archive.find, names)):
            items = JsonListReader(self._archive.read(entry), form)
            yield from items.pages()
            self._losses.add_damage(entry, items)

    def _record_user(self, user: SlackUser) -> None:
        if user.id in self.users:
            return
        converted = self._convert_user(
            user.id, user.name, user.profile or SlackProfile(), bot=bool(user.is_bot)
        )
        self.users[user.id] = converted
        if user.profile and user.profile.bot_id:
            self._app_names[user.profile.bot_id] = converted.global_name or converted.username
        if not user.deleted:
            self.members.append(ForeignMember(user=converted))
            if user.is_restricted or (user.is_admin and not user.is_primary_owner):
                self._losses.add("slack_roles_left_out", converted.username)
        if user.team_id:
            self._teams[user.team_id] += 1
            if user.is_primary_owner:
                self._own_team = self._own_team or user.team_id

    def _convert_user(
        self, id: str, name: str | None, profile: SlackProfile, *, bot: bool
    ) -> ForeignUser:
        images = profile.image_512, profile.image_192, profile.image_72
        return ForeignUser(
            id=id_from_name(id),
            username=name or id.lower(),
            global_name=profile.display_name or profile.real_name or None,
            bot=bot,
            avatar_url=next((url for url in images if url and self._can_fetch(url)), None),
        )

    def _assign_day_files(self, dms: list[SlackChannel]) -> None:
        """Assign files to channels. Unlisted folders are skipped, because they could be private."""
        folders: dict[str, list[ArchiveEntry]] = {}
        top = f"{self._archive.root}/".lstrip("/")
        lists = [self._archive.find(name) for name in _LISTS]
        for entry in self._archive.entries:
            folder = entry.folder.removeprefix(top)
            if not set(folder.split("/")).isdisjoint(_UPLOADS):
                continue
            if _DAY.fullmatch(entry.filename):
                folders.setdefault(folder, []).append(entry)
            elif entry not in lists and entry.size > _EMPTY_LIST_BYTES:
                self._losses.add("files_not_read", entry.name.removeprefix(top))
        for conversation in dms:
            folders.pop(conversation.id, None)
            folders.pop(conversation.name or conversation.id, None)
        # Private channels choose first, and exact names go before similar ones.
        for conversation in self.conversations:
            conversation.files = folders.pop(conversation.name, None) or folders.pop(
                conversation.raw.id, []
            )
        similar = {fold_filename(name): name for name in folders}
        for conversation in self.conversations:
            for spelling in () if conversation.files else encoding_variants(conversation.name):
                conversation.files += folders.pop(similar.get(fold_filename(spelling), "/"), [])
        for name in folders:
            self._losses.add("slack_folder_unknown", name)

    def _convert_channel(
        self, conversation: SlackConversation, guild_id: int, archive_id: int, position: int
    ) -> ForeignChannel:
        raw, view = conversation.raw, int(P.VIEW_CHANNEL)
        denied = view * conversation.private | _WRITE_PERMISSIONS * bool(raw.is_archived)
        overwrites = [ForeignOverwrite(id=guild_id, type=_ROLE, deny=denied)] if denied else []
        if conversation.private:
            ids = dict.fromkeys(self.get_user(name).id for name in raw.members or ())
            overwrites += [ForeignOverwrite(id=id, type=_MEMBER, allow=view) for id in ids]
        texts = (
            self.create_markup().to_plain_text(item.value)
            for item in (raw.topic, raw.purpose)
            if item
        )
        return ForeignChannel(
            id=conversation.id,
            type=_TEXT,
            name=conversation.name,
            parent_id=archive_id if raw.is_archived else None,
            position=position,
            topic=" · ".join(dict.fromkeys(filter(None, texts))) or None,
            permission_overwrites=overwrites,
        )

    def _workspace_name(self) -> str:
        """Return the workspace name, which appears only in the export's file name."""
        for name in self._archive.name, *self._archive.root.split("/"):
            workspace, marked, _ = name.partition(" Slack export")
            if workspace and marked:
                return workspace
        return "Slack workspace"
