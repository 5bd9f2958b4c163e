"""The errors that Hearth answers with, by code. `ROWS` has all of them.

Codes and texts are those of Discord's reference ("Opcodes and status codes"), because libraries
act on the codes and show the texts. `remedy` says in `docs/errors.md` what to do.
"""

from collections.abc import Mapping

from hearth.core import account_errors, console_errors, gif_errors, import_errors
from hearth.core.refused import Error as Error
from hearth.core.refused import Refused as Refused
from hearth.core.refused import form_errors as form_errors

# HTTP errors without a code of Discord's
UNAUTHORIZED = Error(
    0, 401, "401: Unauthorized", "Log in again, and send a valid token in the Authorization header."
)
FORBIDDEN = Error(
    0, 403, "403: Forbidden", "Use another kind of account: this operation is not open to yours."
)
OAUTH2_REFUSED = Error(0, 400, "400: Bad Request", "Read `error` and `error_description` (OAuth2).")
INVALID_CLIENT = Error(0, 401, "Invalid client", "Check the client ID and the client secret.")
ROUTE_NOT_FOUND = Error(
    0, 404, "404: Not Found", "Check the path. Hearth may not have this operation yet."
)
UNKNOWN_UPLOAD = Error(
    0,
    404,
    "Unknown Upload",
    "Request a new upload URL. It expires after a day, and after the file was sent.",
)
UNKNOWN_ACTION = Error(
    0, 404, "Unknown Action", "Check the ID. The time in which it could be undone may be over."
)
APPLICATIONS_CLOSED = Error(
    0, 403, "You cannot create applications here", "Ask the operator to create a bot for you."
)
UNKNOWN_RULE = Error(0, 404, "Unknown Automod Rule", "Check the ID. The rule may be deleted.")
UNKNOWN_CASE = Error(0, 404, "Unknown Report or Appeal", "Read the queue again.")
CASE_DECIDED = Error(0, 400, "This was already decided", "Read the queue again.")
NO_APPEAL = Error(0, 400, "You have already appealed", "After a denial, wait for 30 days.")
MAX_APPLICATIONS = Error(
    0, 400, "Maximum number of applications reached", "Delete an application first."
)
UNKNOWN_JOIN_REQUEST = Error(
    0, 404, "Unknown Join Request", "It was decided, changed or withdrawn."
)
NOT_INVITED = Error(0, 403, "This invite is for other people", "Ask for an invite of your own.")
WEBHOOK_WITHOUT_TOKEN = Error(
    0, 400, "This webhook has no token", "Choose a webhook that follows no channel."
)
UNKNOWN_MODERATOR_NOTE = Error(0, 404, "Unknown Note", "Check the ID. The note may be deleted.")
MAX_MODERATOR_NOTES = Error(0, 400, "Maximum number of notes reached (100)", "Delete a note first.")
METHOD_NOT_ALLOWED = Error(
    0, 405, "405: Method Not Allowed", "Use another method: the path exists, but not with this one."
)
RATE_LIMITED = Error(
    0,
    429,
    "You are being rate limited.",
    "Wait for `retry_after` seconds, then repeat the request.",
)
INTERNAL = Error(
    0, 500, "500: Internal Server Error", "Report this error. The server's log has the cause."
)
SHUTTING_DOWN = Error(
    0, 503, "503: Service Unavailable", "Try again shortly: the server is starting or stopping."
)
OTHER_NODE = Error(
    0,
    503,
    "This node does not have the role for this request",
    "Let the proxy send the request to a node with the role gateway or rest.",
)

# 10xxx: unknown objects
UNKNOWN_APPLICATION = Error(10002, 404, "Unknown Application", "Check the application's ID.")
UNKNOWN_CHANNEL = Error(
    10003, 404, "Unknown Channel", "Check the ID. The channel may have been deleted."
)
UNKNOWN_GUILD = Error(10004, 404, "Unknown Guild", "Check the ID. You may have left the guild.")
UNKNOWN_INTEGRATION = Error(10005, 404, "Unknown Integration", "Check the application's ID.")
UNKNOWN_INVITE = Error(
    10006,
    404,
    "Unknown Invite",
    "Ask for a new invite. This one has expired, was used up or was revoked.",
)
UNKNOWN_MEMBER = Error(
    10007, 404, "Unknown Member", "Check the user's ID. The user is not a member of this guild."
)
UNKNOWN_MESSAGE = Error(
    10008, 404, "Unknown Message", "Check the ID. The message may have been deleted."
)
UNKNOWN_OVERWRITE = Error(
    10009,
    404,
    "Unknown Permission Overwrite",
    "Check the ID. The channel has no overwrite for this role or member.",
)
UNKNOWN_ROLE = Error(10011, 404, "Unknown Role", "Check the ID. The role may have been deleted.")
UNKNOWN_TOKEN = Error(10012, 404, "Unknown Token", "Do nothing: the token was already revoked.")
UNKNOWN_USER = Error(10013, 404, "Unknown User", "Check the user's ID.")
UNKNOWN_EMOJI = Error(
    10014, 404, "Unknown Emoji", "Check the ID or name. The emoji may have been deleted."
)
UNKNOWN_WEBHOOK = Error(
    10015,
    404,
    "Unknown Webhook",
    "Create a new one: it was deleted. Answer an interaction before you send follow-ups.",
)
UNKNOWN_BAN = Error(
    10026, 404, "Unknown Ban", "Check the user's ID. The user is not banned from this guild."
)
UNKNOWN_ENTITLEMENT = Error(10029, 404, "Unknown Entitlement", "Hearth has no purchases.")
UNKNOWN_LOBBY = Error(10031, 404, "Unknown Lobby", "Hearth has no lobbies.")
UNKNOWN_GUILD_TEMPLATE = Error(
    10057, 404, "Unknown Guild Template", "Check the code. The template may have been deleted."
)
UNKNOWN_STICKER = Error(
    10060, 404, "Unknown Sticker", "Check the ID. The sticker may have been deleted."
)
UNKNOWN_STICKER_PACK = Error(10061, 404, "Unknown Sticker Pack", "Read the list of packs again.")
UNKNOWN_INTERACTION = Error(
    10062,
    404,
    "Unknown Interaction",
    "Send the first answer within 3 seconds. If the work takes longer, defer the answer.",
)
UNKNOWN_APPLICATION_COMMAND = Error(
    10063, 404, "Unknown Application Command", "Check the ID. The command may have been deleted."
)
UNKNOWN_VOICE_STATE = Error(
    10065, 404, "Unknown Voice State", "Try again when the user is in a voice channel."
)
UNKNOWN_COMMAND_PERMISSIONS = Error(
    10066,
    404,
    "Unknown Application Command Permissions",
    "Do nothing: the command has no overwrites.",
)
UNKNOWN_STAGE_INSTANCE = Error(
    10067, 404, "Unknown Stage Instance", "Start the stage first: it is not live."
)
UNKNOWN_SCHEDULED_EVENT = Error(
    10070, 404, "Unknown Guild Scheduled Event", "Check the ID. The event may have been deleted."
)
UNKNOWN_SOUND = Error(10097, 404, "Unknown Sound", "Check the ID. The sound may have been deleted.")
UNKNOWN_INVITE_TARGETS = Error(
    10129, 404, "Unknown Invite Target Users", "Upload a list first: anybody can use this invite."
)

# 20xxx: accounts and slow mode
USERS_ONLY = Error(
    20001, 403, "Bots cannot use this endpoint", "Use a person's token, not a bot's."
)
BOTS_ONLY = Error(
    20002, 403, "Only bots can use this endpoint", "Use a bot's token, not a person's."
)
ACCOUNT_DISABLED = Error(
    20013,
    403,
    "This account is disabled",
    "If you disabled the account yourself, log in with `undelete`. Otherwise, ask the operator.",
)
SLOWMODE = Error(
    20016,
    429,
    "This action cannot be performed due to slowmode rate limit",
    "Wait for `retry_after` seconds: the channel is in slow mode.",
)
REGISTRATION_CLOSED = Error(
    20024,
    403,
    "Registration is closed",
    "Ask the operator for an invite or an account. `[registration]` in the settings decides "
    "who can register.",
)
CHANNEL_WRITE_LIMIT = Error(
    20028,
    429,
    "The write action you are performing on the channel has hit the write rate limit",
    "Wait for `retry_after` seconds, then repeat the request.",
)

# 30xxx: maximum numbers
MAX_GUILDS = Error(
    30001,
    400,
    "Maximum number of guilds reached (100)",
    "Leave a guild before you join another one.",
)
MAX_FRIENDS = Error(
    30002,
    400,
    "Maximum number of friends reached (1000)",
    "Remove a friend, a request or a blocked user first.",
)
MAX_PINS = Error(
    30003,
    400,
    "Maximum number of pinned messages reached for the channel (250)",
    "Unpin a message first.",
)
MAX_RECIPIENTS = Error(
    30004, 400, "Maximum number of recipients reached (10)", "Remove somebody from the group first."
)
MAX_ROLES = Error(30005, 400, "Maximum number of guild roles reached (250)", "Delete a role first.")
MAX_WEBHOOKS = Error(30007, 400, "Maximum number of webhooks reached (15)", "Delete one first.")
MAX_EMOJIS = Error(30008, 400, "Maximum number of emojis reached (50)", "Delete an emoji first.")
MAX_REACTIONS = Error(
    30010,
    400,
    "Maximum number of reactions reached (20)",
    "React with an emoji that the message already has.",
)
MAX_CHANNELS = Error(
    30013, 400, "Maximum number of guild channels reached (500)", "Delete a channel first."
)
MAX_INVITES = Error(
    30016, 400, "Maximum number of invites reached (1000)", "Revoke an invite first."
)
MAX_ANIMATED_EMOJIS = Error(
    30018, 400, "Maximum number of animated emojis reached (50)", "Delete an animated emoji first."
)
MAX_MEMBERS = Error(
    30019,
    400,
    "Maximum number of server members reached",
    "Wait until a member leaves: the guild is full.",
)
HAS_TEMPLATE = Error(30031, 400, "Guild already has a template", "Sync or delete that template.")
MAX_COMMANDS = Error(
    30032,
    400,
    "Maximum number of application commands reached",
    "Keep to 100 slash, 15 user and 15 message commands. Subcommands do not count.",
)
MAX_THREAD_MEMBERS = Error(
    30033, 400, "Maximum number of thread participants reached (1000)", "Remove a member first."
)
MAX_DAILY_COMMANDS = Error(
    30034,
    400,
    "Max number of daily application command creates has been reached (200)",
    "Wait for `retry_after` seconds. Replace commands with PUT instead of deleting them first.",
)
MAX_SCHEDULED_EVENTS = Error(
    30038, 400, "Maximum number of scheduled events reached (100)", "Delete an event first."
)
MAX_STICKERS = Error(
    30039, 400, "Maximum number of stickers reached (60)", "Delete a sticker first."
)
MAX_SOUNDS = Error(30045, 400, "Maximum number of sounds reached (48)", "Delete a sound first.")
MAX_PINNED_THREADS = Error(
    30047, 400, "Maximum number of pinned threads in a forum channel reached (5)", "Unpin a post."
)
MAX_GUILD_WEBHOOKS = Error(
    30058, 400, "Maximum number of webhooks per guild reached (1000)", "Delete one first."
)
MAX_OVERWRITES = Error(
    30060,
    400,
    "Maximum number of channel permission overwrites reached (1000)",
    "Delete an overwrite of the channel, or use roles instead of members.",
)

# 40xxx: general refusals
TOKEN_NEEDED = Error(
    40001,
    401,
    "Unauthorized. Provide a valid token and try again",
    "Log in, and send the token in the Authorization header.",
)
BODY_TOO_LARGE = Error(
    40005,
    413,
    "Request entity too large",
    "Send a smaller body or smaller files. The storage of the guild or of your account may "
    "also be full.",
)
FEATURE_DISABLED = Error(
    40006,
    403,
    "This feature has been temporarily disabled server-side",
    "Leave out the parameters that `errors` names. Hearth does not support them yet.",
)
BANNED = Error(40007, 403, "The user is banned from this guild", "Unban the user first.")
OWNS_GUILDS = Error(
    40011,
    400,
    "You must transfer ownership of any owned guilds before deleting your account",
    "Transfer or delete your guilds first.",
)
NOT_IN_VOICE = Error(
    40032,
    400,
    "Target user is not connected to voice",
    "Try again when the user is in a voice channel.",
)
ALREADY_CROSSPOSTED = Error(40033, 400, "This message has already been crossposted", "Do nothing.")
ALREADY_ACKNOWLEDGED = Error(
    40060, 400, "Interaction has already been acknowledged.", "Send a follow-up, or edit @original."
)
TAG_NAMES_NOT_UNIQUE = Error(40061, 400, "Tag names must be unique", "Rename one of the tags.")
TAG_REQUIRED = Error(
    40067,
    400,
    "A tag is required to create a forum post in this channel",
    "Name one of the channel's `available_tags` in `applied_tags`.",
)
INVITES_PAUSED = Error(40069, 403, "Invites are paused for this guild", "Try again later.")

# 50xxx: invalid requests
MISSING_ACCESS = Error(
    50001,
    403,
    "Missing Access",
    "Ask for `VIEW_CHANNEL` in this channel, or join the guild. The messages of voice channels also"
    " need `CONNECT`.",
)
INVALID_ACCOUNT_TYPE = Error(50002, 400, "Invalid account type", "Use another kind of account.")
NOT_IN_DM = Error(50003, 403, "Cannot execute action on a DM channel", "Use a channel of a guild.")
WIDGET_DISABLED = Error(50004, 403, "Guild widget disabled", "Turn the widget on first.")
NOT_THE_AUTHOR = Error(
    50005, 403, "Cannot edit a message authored by another user", "Edit your own messages only."
)
EMPTY_MESSAGE = Error(
    50006, 400, "Cannot send an empty message", "Add content, an embed, a sticker or a file."
)
CANNOT_MESSAGE_USER = Error(
    50007, 403, "Cannot send messages to this user", "The user does not accept messages from you."
)
NOT_A_TEXT_CHANNEL = Error(
    50008, 400, "Cannot send messages in a non-text channel", "Use a text or voice channel."
)
VERIFICATION_TOO_HIGH = Error(
    50009,
    403,
    "Channel verification level is too high for you to gain access",
    "Meet the guild's verification level first.",
)
MISSING_PERMISSIONS = Error(
    50013,
    403,
    "Missing Permissions",
    "Ask for the permission. `hearth admin why USER CHANNEL PERMISSION` prints which role or "
    "overwrite denies it.",
)
INVALID_TOKEN = Error(50014, 401, "Invalid authentication token provided", "Log in again.")
TOO_MANY_TO_DELETE = Error(
    50016,
    400,
    "Provided too few or too many messages to delete. Must provide at least 2 and fewer than "
    "100 messages to delete",
    "Delete 2 to 100 messages in one request.",
)
INVALID_LINK = Error(
    50020,
    400,
    "Invalid code",
    "Ask the operator for a new link. This one was used, was revoked or is older than a day.",
)
SYSTEM_MESSAGE = Error(
    50021, 403, "Cannot execute action on a system message", "Choose a message that a user wrote."
)
WRONG_CHANNEL_TYPE = Error(
    50024,
    400,
    "Cannot execute action on this channel type",
    "Use a channel of a type that the operation supports.",
)
INVALID_OAUTH2_TOKEN = Error(
    50025, 403, "Invalid OAuth2 access token provided", "Request a new access token."
)
MISSING_SCOPE = Error(
    50026, 403, "Missing required OAuth2 scope", "Request an access token with the missing scope."
)
INVALID_WEBHOOK_TOKEN = Error(
    50027,
    401,
    "Invalid Webhook Token",
    "Ask for the present address. The token of an interaction lasts 15 minutes.",
)
INVALID_ROLE = Error(
    50028,
    400,
    "Invalid role",
    "Choose another role. `@everyone` and managed roles cannot be given or removed.",
)
INVALID_RECIPIENTS = Error(
    50033, 400, "Invalid Recipient(s)", "Choose users who accept messages from you."
)
MESSAGE_TOO_OLD = Error(
    50034,
    400,
    "A message provided was too old to bulk delete",
    "Delete messages older than two weeks one at a time.",
)
INVALID_FORM = Error(
    50035,
    400,
    "Invalid Form Body",
    "Correct the fields that `errors` names. The body also needs a matching Content-Type header.",
)
INVALID_API_VERSION = Error(50041, 400, "Invalid API version provided", "Use `/api/v10`.")
FILE_TOO_LARGE = Error(50045, 400, "File uploaded exceeds the maximum size", "Send a smaller file.")
INVALID_GUILD = Error(
    50055, 400, "Invalid Guild", "Transfer the guild to another member before you leave it."
)
INVALID_MESSAGE_TYPE = Error(
    50068, 400, "Invalid message type", "Forwards cannot be edited. Publish no polls or copies."
)
CANNOT_DELETE_CHANNEL = Error(
    50074,
    400,
    "Cannot delete a channel required for Community guilds",
    "Choose another rules or updates channel for the guild first.",
)
INVALID_STICKER = Error(
    50081, 400, "Invalid sticker sent", "Use existing stickers of guilds that you are a member of."
)
THREAD_ARCHIVED = Error(
    50083,
    400,
    "Tried to perform an operation on an archived thread, such as editing a message or adding"
    " a user to the thread",
    "Unarchive the thread first.",
)
INVALID_JSON = Error(
    50109,
    400,
    "The request body contains invalid JSON.",
    "Send complete JSON in UTF-8, without deep nesting.",
)
CANNOT_TIME_OUT = Error(
    50142,
    403,
    "You cannot time out a user who has administrator rights",
    "Choose another member. Owners and administrators cannot be timed out.",
)
VOICE_MESSAGE_WITH_MORE = Error(
    50159,
    400,
    "Voice messages do not support additional content",
    "Send the voice message without content, embeds and stickers.",
)
VOICE_MESSAGE_WITHOUT_SOUND = Error(
    50160, 400, "Voice messages must have a single audio attachment", "Send exactly one audio file."
)
VOICE_MESSAGE_WITHOUT_DATA = Error(
    50161,
    400,
    "Voice messages must have supporting metadata",
    "Add `duration_secs` and `waveform` (base64) to the attachment.",
)
VOICE_MESSAGE_STAYS = Error(
    50162, 400, "Voice messages cannot be edited", "Delete the voice message and send a new one."
)
EFFECT_WHILE_SILENCED = Error(
    50167, 400, "Cannot send voice effect when muted, deafened or suppressed", "Turn the sound on."
)
EFFECT_OUTSIDE_VOICE = Error(
    50168, 400, "User must be in voice channel to send voice channel effect", "Join the channel."
)
NO_VOICE_MESSAGES = Error(
    50173,
    403,
    "You cannot send voice messages in this channel",
    "Ask for `SEND_VOICE_MESSAGES` in this channel.",
)

# 60xxx and 80xxx are in `account_errors.py`.

# 90000 and above: reactions, search, storage, stages and threads
REACTION_BLOCKED = Error(
    90001, 403, "Reaction was blocked", "The author of the message has blocked you."
)
INDEX_NOT_READY = Error(
    110000,
    202,
    "Index not yet available. Try again later",
    "Wait for `retry_after` seconds, then search again. `documents_indexed` shows the progress.",
)
STORAGE_FULL = Error(
    130000,
    503,
    "API resource is currently overloaded. Try again a little later",
    "Try again after `retry_after` seconds, if the reply has them. Otherwise, ask the operator to "
    "free disk space: the server's disk is almost full.",
)
STAGE_OPEN = Error(
    150006, 400, "The Stage is already open", "Change the stage that is already live."
)
NO_REPLY_WITHOUT_HISTORY = Error(
    160002,
    400,
    "Cannot reply without permission to read message history",
    "Ask for `READ_MESSAGE_HISTORY`, or send the message without `message_reference`.",
)
THREAD_EXISTS = Error(
    160004,
    400,
    "A thread has already been created for this message",
    "Use the existing thread. If it was deleted, ask a moderator to restore it.",
)
THREAD_LOCKED = Error(
    160005, 400, "Thread is locked", "Ask a moderator with `MANAGE_THREADS` to unlock the thread."
)
MAX_ACTIVE_THREADS = Error(
    160006, 400, "Maximum number of active threads reached", "Archive a thread first."
)
EVENT_FINISHED = Error(180000, 400, "Cannot update a finished event", "Create a new event.")
MESSAGE_BLOCKED = Error(200000, 400, "Message was blocked by automatic moderation", "Reword it.")
TITLE_BLOCKED = Error(200001, 400, "Title was blocked by automatic moderation", "Reword it.")
FORWARD_WITH_MORE = Error(
    160011, 400, "Forward messages cannot have additional content", "Send a second message."
)
FORWARD_OF_UNREADABLE = Error(
    160014,
    400,
    "You cannot forward a message whose content you cannot read",
    "Turn on the message content intent for the bot.",
)
NO_THREAD_NAME = Error(
    220001,
    400,
    "Webhooks posted to forum channels must have a thread_name or thread_id",
    "Give `thread_name` for a new post, or `thread_id` in the query for an existing one.",
)
THREAD_NAME_AND_ID = Error(
    220002,
    400,
    "Webhooks posted to forum channels cannot have both a thread_name and thread_id",
    "Leave out one of them.",
)
NOT_A_FORUM = Error(
    220003, 400, "Webhooks can only create threads in forum channels", "Leave out `thread_name`."
)
ONBOARDING_EMPTY = Error(350000, 400, "Cannot enable onboarding", "Add a question or a channel.")
NOBODY_BANNED = Error(
    500000,
    400,
    "Failed to ban users",
    "Check the IDs. All users are unknown, already banned, or have a higher role than you.",
)
POLL_EXPIRED = Error(520001, 400, "Poll expired", "Do nothing: the poll has ended.")
POLL_STAYS = Error(520003, 400, "Cannot edit a poll message", "Delete the poll and send a new one.")
NOT_A_POLL = Error(520006, 400, "This message is not a poll", "Check the ID of the message.")

ROWS: dict[str, Error] = {
    value.wire_name or name: value
    for rows in (
        globals(),
        vars(account_errors),
        vars(import_errors),
        vars(console_errors),
        vars(gif_errors),
    )
    for name, value in rows.items()
    if isinstance(value, Error)
}
"""Every error by wire name."""


def invalid_form(*problems: tuple[tuple[str | int, ...], str, str]) -> Refused:
    """Return the error 50035 with every problem: (path, code, message)."""
    return Refused(INVALID_FORM, {"errors": form_errors(*problems)})


def lacking(missing: int, error: Error = MISSING_PERMISSIONS) -> Refused:
    """Return the refusal of a caller who lacks the permissions `missing`."""
    refused = Refused(error)
    refused.missing = missing
    return refused


def invalid_login() -> Refused:
    """Return the error for a wrong name or password. It does not say which of them is wrong."""
    text = "Login or password is invalid."
    return invalid_form((("login",), "INVALID_LOGIN", text), (("password",), "INVALID_LOGIN", text))


def rate_limited(
    retry_after: float,
    *,
    everywhere: bool = False,
    error: Error = RATE_LIMITED,
    headers: Mapping[str, str] | None = None,
) -> Refused:
    """Return an error with status 429. `everywhere` means the global limit."""
    return Refused(error, {"retry_after": retry_after, "global": everywhere}, headers)
