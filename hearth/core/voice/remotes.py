"""Voice remotes: programs, phones and button boxes that talk, mute and deafen for a browser."""

from typing import Annotated, Literal

from msgspec import Meta, Struct

from hearth.core.guilds.display_names import name_limits

RemoteAction = Literal[
    "press", "release", "mute", "unmute", "toggle_mute", "deafen", "undeafen", "toggle_deafen",
    "ping",
]  # fmt: skip


class VoiceRemote(Struct, frozen=True, gc=False, kw_only=True):
    """A remote for the login whose token hash is `login`.

    Until it is paired, it has an expiry, and `hash` is that of the pairing code, not of its token.
    """

    id: int
    user_id: int
    login: bytes
    hash: bytes
    name: str = ""
    created_at_ms: int
    expires_at_ms: int | None = None
    mobile: bool = False
    sets_activity: bool = False

    @property
    def is_paired(self) -> bool:
        return self.expires_at_ms is None


class VoiceRemoteObject(Struct, gc=False, kw_only=True):
    """A paired remote, and the login session that it controls."""

    id: str
    name: str
    created_at: str
    auth_session_id_hash: str
    mobile: bool
    sets_activity: bool


class RemoteCodeForm(Struct, kw_only=True):
    """Request body for create_voice_remote_code. `origin` replaces the server's URL in the link."""

    origin: Annotated[str, Meta(max_length=300, pattern=r"^https?://[!-.0-~]+$")] | None = None


class RemoteCodeObject(Struct, gc=False, kw_only=True):
    """A single-use pairing code, its link, and the link's QR code as a data URI."""

    id: str
    code: str
    url: str
    qr_code: str
    expires_in: int


class RemotePairForm(Struct, kw_only=True):
    """Request body for pair_voice_remote. `name` and `mobile` are for the device list.

    `sets_activity` asks for the right to set the user's activity, which a remote can't gain later.
    """

    code: Annotated[str, Meta(max_length=32)]
    name: Annotated[str, name_limits(1, 64)]
    mobile: bool = False
    sets_activity: bool = False


class RemoteTokenObject(Struct, gc=False, kw_only=True):
    """A remote's token, which works only on the routes for remotes."""

    token: str


class RemoteTokenForm(Struct, kw_only=True):
    """Request body for get_voice_remote_status."""

    token: Annotated[str, Meta(max_length=128)]


class RemoteSignalForm(Struct, kw_only=True):
    """Request body for send_voice_remote_signal.

    `sent_at_ms` is the remote's estimate of the server's clock, and must increase with each signal.
    Without it, signals count in the order of their arrival.
    """

    token: Annotated[str, Meta(max_length=128)]
    action: RemoteAction
    sent_at_ms: Annotated[int, Meta(ge=0, le=2**53 - 1)] | None = None


class RemoteActivity(Struct, frozen=True, gc=False, kw_only=True):
    """An activity from a program on the user's computer. It has no links, images or buttons."""

    name: Annotated[str, Meta(min_length=1, max_length=128)]
    type: Literal[0, 2, 3, 5] = 0
    details: Annotated[str, Meta(max_length=128)] = ""
    state: Annotated[str, Meta(max_length=128)] = ""
    started_at_ms: Annotated[int, Meta(ge=0, le=2**53 - 1)] | None = None


class RemoteActivityForm(Struct, kw_only=True):
    """Request body for set_voice_remote_activity. A null `activity` ends the previous one."""

    token: Annotated[str, Meta(max_length=128)]
    activity: RemoteActivity | None = None


class RemoteReceiptObject(Struct, gc=False, kw_only=True):
    """The server's clock, and whether the signal's `sent_at_ms` was close enough to it."""

    time_ms: int
    on_time: bool
