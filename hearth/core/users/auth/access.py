"""The kinds of access to an account, and the effect of each event on them.

`SECURITY.md` shows this table, and `actions/users/auth/revocation.py` applies it.
"""

from enum import Enum

from hearth.core.ids import created_ms

RECENT_DAYS = 30
RECENT_MS = RECENT_DAYS * 86_400_000
"""An intruder may have added whatever is younger than this."""

SETTLE_MS = 3 * 86_400_000
"""An intruder's changes come close together. Anything this much older is probably the owner's."""

SIGNUP_PERIOD_MS = 86_400_000
"""The first session's additions count as the owner's for this long."""


class Access(Enum):
    """Something that lets its holder act as a user, read for them, or get back in."""

    OWN_SESSION = "This session's token, and its copies"
    OTHER_SESSION = "Other sessions"
    CONNECTION = "Gateway connections and calls"
    PUSH_SUBSCRIPTION = "Push subscriptions"
    VOICE_REMOTE = "Voice remotes"
    LOGIN_CODE = "QR login codes"
    PROOF = "Proofs and unfinished setups"
    UPLOAD = "Upload URLs"
    EXPORT_LINK = "Download links of community exports"
    SCHEDULED_MESSAGE = "Scheduled messages"
    AUTHORIZATION = "Authorized applications"
    CALENDAR = "Calendar address"
    CONSOLE_LINK = "Links that the user made as an operator"
    EMAILED_RESET_LINK = "Reset links sent by email"
    OPERATOR_RESET_LINK = "Reset links from an operator"
    RECOVERY_KEY = "Recovery key"
    PASSWORD = "Password"  # noqa: S105
    PASSKEY = "Passkeys"
    IDENTITY = "Single sign-on links"
    SECOND_FACTOR = "Authenticator app"
    BACKUP_CODE = "Two-factor recovery codes"
    EMAIL = "Email address"
    FORMER_EMAIL = "Replaced email addresses"
    USERNAME = "A changed username"
    BOT_TOKEN = "Bot tokens"  # noqa: S105
    CLIENT_SECRET = "Client secrets"  # noqa: S105
    INTERACTIONS_URL = "Interactions endpoints"
    APPLICATION_URL = "Redirect and install URLs"
    WEBHOOK = "Webhooks"
    WEBHOOK_URL = "The user's webhook URLs in a community, once viewed"
    INVITE = "Invites and guest links"
    INSTALLED_BOT = "Bots that the user added to communities"
    SIGNED_URL = "File URLs and unsubscribe links"


class Trigger(Enum):
    """An event that ends access."""

    LOGOUT = "Log out"
    DEVICE_LOGOUT = "Log out a device"
    FULL_LOGOUT = "Operator logs everybody out"
    SECOND_FACTOR_CHANGE = "Two-factor on or off"
    PASSWORD_CHANGE = "New password"  # noqa: S105
    PASSWORD_RESET = "Password reset"  # noqa: S105
    RECOVERY = "Operator removes a method"
    SECURE = "Secure the account"
    DEACTIVATION = "Disable"
    SUSPENSION = "Suspend"
    DELETION = "Delete"


RECOVERIES = Trigger.PASSWORD_RESET, Trigger.RECOVERY, Trigger.SECURE
"""The events that get an intruder out. Each ends whatever was recently planted."""


class Effect(Enum):
    """The effect of an event on a kind of access."""

    STAYS = "stays"
    ENDS = "ends"
    RENEWED = "renewed"
    """It ends, and the response has its replacement."""
    CHOSEN = "if chosen"
    RECENT = "if recent"
    """It ends if it was added within `RECENT_DAYS`, unless at the sign-up."""
    AFTER_LOGIN = "if after a login"
    """It ends if it was added after a login within `RECENT_DAYS`.

    A community depends on it, so it stays if no new device can have added it.
    """
    PLANTED = "if theirs"
    """It ends if a session that is logged out has added it within `RECENT_DAYS`."""
    WITH_SESSION = "with session"
    """It depends on the token that has made it."""
    PAUSES = "pauses"
    """It is stored, but refused until the account is enabled again."""
    ERASED = "erased"
    """The account's row takes it along."""


_LETTERS = {
    ".": Effect.STAYS,
    "E": Effect.ENDS,
    "N": Effect.RENEWED,
    "C": Effect.CHOSEN,
    "R": Effect.RECENT,
    "L": Effect.AFTER_LOGIN,
    "T": Effect.PLANTED,
    "S": Effect.WITH_SESSION,
    "P": Effect.PAUSES,
    "X": Effect.ERASED,
}

# fmt: off
_ROWS = {
    #                            log out
    #                            | a device
    #                            | | everywhere
    #                            | | | two-factor change
    #                            | | | | new password
    #                            | | | | | password reset
    #                            | | | | | | recovery by an operator
    #                            | | | | | | | secure
    #                            | | | | | | | | disable
    #                            | | | | | | | | | suspend
    #                            | | | | | | | | | | delete
    Access.OWN_SESSION:         "E C E N N E E N E E E",
    Access.OTHER_SESSION:       ". C E E E E E E E E E",
    Access.CONNECTION:          "S S S S S S S S S S S",
    Access.PUSH_SUBSCRIPTION:   "S S S S S S S S S S S",
    Access.VOICE_REMOTE:        "S S S S S S S S S S S",
    Access.LOGIN_CODE:          "S S S S S S S S S S S",
    Access.PROOF:               "S S S S S S S S S S S",
    Access.UPLOAD:              "S S S S S S S S S S S",
    Access.EXPORT_LINK:         "S S S S S S S S S S S",
    Access.SCHEDULED_MESSAGE:   ". S S S S S S E S S X",
    Access.AUTHORIZATION:       ". T E T E E E E P P X",
    Access.CALENDAR:            ". T E T E E E E P P X",
    Access.CONSOLE_LINK:        ". E E E E E E E E E E",
    Access.EMAILED_RESET_LINK:  ". E E E E E E E . P X",
    Access.OPERATOR_RESET_LINK: ". . . . E E E E . P X",
    Access.RECOVERY_KEY:        ". T R T E E R E . P X",
    Access.PASSWORD:            ". . . . E E C E . P X",
    Access.PASSKEY:             ". . . . . R R E . P X",
    Access.IDENTITY:            ". . . . . R R E . P X",
    Access.SECOND_FACTOR:       ". . . E . R R R . P X",
    Access.BACKUP_CODE:         ". . . E . R R E . P X",
    Access.EMAIL:               ". . . . . R R R . P X",
    Access.FORMER_EMAIL:        ". . . . . R R R . P X",
    Access.USERNAME:            ". . . . . R R R . . X",
    Access.BOT_TOKEN:           ". . . . . R R R . P X",
    Access.CLIENT_SECRET:       ". . . . . R R R P P X",
    Access.INTERACTIONS_URL:    ". . . . . R R R . P X",
    Access.APPLICATION_URL:     ". . . . . R R R . . X",
    Access.WEBHOOK:             ". . . . . L L L . P X",
    Access.WEBHOOK_URL:         ". . . . . L L R . P X",
    Access.INVITE:              ". . . . . L L L . P E",
    Access.INSTALLED_BOT:       ". . . . . L L L . . .",
    Access.SIGNED_URL:          ". . . . . . . . . . .",
}
# fmt: on

EFFECTS = {
    access: dict(zip(Trigger, map(_LETTERS.__getitem__, _ROWS[access].split()), strict=True))
    for access in Access
}


def is_recent(added_at_ms: int, wall_ms: int) -> bool:
    """Return whether an intruder may have added something. A time in the future counts."""
    return wall_ms - added_at_ms < RECENT_MS


def is_from_signup(user_id: int, session_id: int | None, added_at_ms: int) -> bool:
    """Return whether the session that created an account has added something on its first day."""
    return session_id == user_id and added_at_ms - created_ms(user_id) < SIGNUP_PERIOD_MS
