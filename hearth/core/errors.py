"""The API's error table, and the exception that carries an error to the client.

Codes and messages match Discord's ("Opcodes and status codes"), because client libraries branch on
the codes and display the messages. `make tables` publishes each error with its remedy.
"""

from collections.abc import Mapping
from typing import Any

from msgspec import Struct

from hearth.core.rate_limits import RateLimitStatus

_MAX_TEXT_LENGTH = 1000


class ErrorSpec(Struct, frozen=True, gc=False):
    """One error. `code` and `text` are in the response's body; `status` is the HTTP status."""

    code: int
    status: int
    text: str
    remedy: str


class ApiError(Exception):
    """Rejects a call. The HTTP server turns it into an error response.

    `extra` adds keys to the response body, such as `retry_after` or `errors`.
    """

    def __init__(
        self,
        error: ErrorSpec,
        extra: Mapping[str, Any] | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> None:
        super().__init__(f"{error.code}: {error.text}")
        self.error = error
        self.extra: Mapping[str, Any] = extra or {}
        self.headers: Mapping[str, str] = headers or {}
        self.rate_limit: RateLimitStatus | None = None
        """The caller's rate limit, if the call was counted."""
        self.missing_permissions = 0
        """The permissions that the caller lacks, for the request log of a bot."""

    @property
    def outage_reason(self) -> str | None:
        """A short cause for the log. None unless this is a 503."""
        if self.error.status != 503:
            return None
        return str(self.extra.get("reason", self.error.text))

    @property
    def body(self) -> dict[str, Any]:
        """The response's body, before it is encoded as JSON."""
        return {"message": self.error.text, "code": self.error.code, **self.extra}


ErrorRow = tuple[str, dict[str, Any], dict[str, str]]
"""An `ApiError` between processes: its name, extra fields and headers."""

# HTTP errors without a Discord code
UNAUTHORIZED = ErrorSpec(
    0, 401, "401: Unauthorized", "Log in again, and send a valid token in the Authorization header."
)
OAUTH2_REFUSED = ErrorSpec(
    0, 400, "400: Bad Request", "Read `error` and `error_description` (OAuth2)."
)
INVALID_CLIENT = ErrorSpec(0, 401, "Invalid client", "Check the client ID and the client secret.")
ROUTE_NOT_FOUND = ErrorSpec(
    0, 404, "404: Not Found", "Check the path. Hearth may not have this operation yet."
)
UNKNOWN_UPLOAD = ErrorSpec(
    0,
    404,
    "Unknown Upload",
    "Request a new upload URL. It ends after a day, with its token, and once the file is posted.",
)
UPLOAD_CONFLICT = ErrorSpec(
    0,
    409,
    "The upload is at another offset, or a newer request has taken it over",
    "Read `Upload-Offset` with a `HEAD` request, and continue from there.",
)
UPLOAD_STALLED = ErrorSpec(
    0, 408, "The upload has stalled", "Resume it. The server has kept what arrived."
)
INVALID_UPLOAD_OFFSET = ErrorSpec(
    0, 400, "Upload-Offset is missing or invalid", "Send the offset as a whole number of bytes."
)
UNSUPPORTED_TUS_VERSION = ErrorSpec(
    0, 412, "Tus-Resumable must be 1.0.0", "Send this header with every tus request."
)
UNSUPPORTED_UPLOAD_TYPE = ErrorSpec(
    0,
    415,
    "Content-Type must be application/offset+octet-stream",
    "Send this type with every tus `PATCH` request, whatever the file's own type is.",
)
UNKNOWN_ACTION = ErrorSpec(
    0, 404, "Unknown Action", "Check the ID. The time in which it could be undone may be over."
)
APPLICATIONS_CLOSED = ErrorSpec(
    0, 403, "You cannot create applications here", "Ask the operator to create a bot for you."
)
UNKNOWN_RULE = ErrorSpec(0, 404, "Unknown Automod Rule", "Check the ID. The rule may be deleted.")
UNKNOWN_CASE = ErrorSpec(0, 404, "Unknown Report or Appeal", "Reload the queue.")
CASE_DECIDED = ErrorSpec(0, 400, "This was already decided", "Reload the queue.")
NO_APPEAL = ErrorSpec(0, 400, "You have already appealed", "After a denial, wait for 30 days.")
MAX_APPLICATIONS = ErrorSpec(
    0, 400, "Maximum number of applications reached", "Delete an application first."
)
UNKNOWN_JOIN_REQUEST = ErrorSpec(
    0, 404, "Unknown Join Request", "It was decided, changed or withdrawn."
)
NOT_INVITED = ErrorSpec(0, 403, "This invite is for other people", "Ask for an invite of your own.")
WEBHOOK_WITHOUT_TOKEN = ErrorSpec(
    0, 400, "This webhook has no token", "Choose a webhook that follows no channel or feed."
)
UNKNOWN_MODERATOR_NOTE = ErrorSpec(0, 404, "Unknown Note", "Check the ID. The note may be deleted.")
MAX_MODERATOR_NOTES = ErrorSpec(
    0, 400, "Maximum number of notes reached (100)", "Delete a note first."
)
METHOD_NOT_ALLOWED = ErrorSpec(
    0, 405, "405: Method Not Allowed", "Use another method: the path exists, but not with this one."
)
RATE_LIMITED = ErrorSpec(
    0,
    429,
    "You are being rate limited.",
    "Wait for `retry_after` seconds, then repeat the request.",
)
INTERNAL = ErrorSpec(
    0, 500, "500: Internal Server Error", "Report this error. The server's log has the cause."
)
SHUTTING_DOWN = ErrorSpec(
    0, 503, "503: Service Unavailable", "Try again shortly: the server is starting or stopping."
)
OTHER_NODE = ErrorSpec(
    0,
    503,
    "This node does not have the role for this request",
    "Let the proxy send the request to a node with the role gateway or rest.",
)

# 10xxx: unknown objects
UNKNOWN_APPLICATION = ErrorSpec(10002, 404, "Unknown Application", "Check the application's ID.")
UNKNOWN_CHANNEL = ErrorSpec(
    10003, 404, "Unknown Channel", "Check the ID. The channel may have been deleted."
)
UNKNOWN_GUILD = ErrorSpec(10004, 404, "Unknown Guild", "Check the ID. You may have left the guild.")
UNKNOWN_INTEGRATION = ErrorSpec(10005, 404, "Unknown Integration", "Check the application's ID.")
UNKNOWN_INVITE = ErrorSpec(
    10006,
    404,
    "Unknown Invite",
    "Ask for a new invite. This one has expired, was used up or was revoked.",
)
UNKNOWN_MEMBER = ErrorSpec(
    10007, 404, "Unknown Member", "Check the user's ID. The user is not a member of this guild."
)
UNKNOWN_MESSAGE = ErrorSpec(
    10008, 404, "Unknown Message", "Check the ID. The message may have been deleted."
)
UNKNOWN_OVERWRITE = ErrorSpec(
    10009,
    404,
    "Unknown Permission Overwrite",
    "Check the ID. The channel has no overwrite for this role or member.",
)
UNKNOWN_ROLE = ErrorSpec(
    10011, 404, "Unknown Role", "Check the ID. The role may have been deleted."
)
UNKNOWN_USER = ErrorSpec(10013, 404, "Unknown User", "Check the user's ID.")
UNKNOWN_EMOJI = ErrorSpec(
    10014, 404, "Unknown Emoji", "Check the ID or name. The emoji may have been deleted."
)
UNKNOWN_WEBHOOK = ErrorSpec(
    10015,
    404,
    "Unknown Webhook",
    "Create a new one: it was deleted. Respond to an interaction before you send follow-ups.",
)
UNKNOWN_BAN = ErrorSpec(
    10026, 404, "Unknown Ban", "Check the user's ID. The user is not banned from this guild."
)
UNKNOWN_ENTITLEMENT = ErrorSpec(10029, 404, "Unknown Entitlement", "Hearth has no purchases.")
UNKNOWN_LOBBY = ErrorSpec(10031, 404, "Unknown Lobby", "Hearth has no lobbies.")
UNKNOWN_GUILD_TEMPLATE = ErrorSpec(
    10057, 404, "Unknown Guild Template", "Check the code. The template may have been deleted."
)
UNKNOWN_STICKER = ErrorSpec(
    10060, 404, "Unknown Sticker", "Check the ID. The sticker may have been deleted."
)
UNKNOWN_STICKER_PACK = ErrorSpec(
    10061, 404, "Unknown Sticker Pack", "Read the list of packs again."
)
UNKNOWN_INTERACTION = ErrorSpec(
    10062,
    404,
    "Unknown Interaction",
    "Respond within 3 seconds. If the work takes longer, send a deferred response.",
)
UNKNOWN_APPLICATION_COMMAND = ErrorSpec(
    10063, 404, "Unknown Application Command", "Check the ID. The command may have been deleted."
)
UNKNOWN_VOICE_STATE = ErrorSpec(
    10065, 404, "Unknown Voice State", "Try again when the user is in a voice channel."
)
UNKNOWN_COMMAND_PERMISSIONS = ErrorSpec(
    10066,
    404,
    "Unknown Application Command Permissions",
    "Do nothing: the command has no overwrites.",
)
UNKNOWN_STAGE_INSTANCE = ErrorSpec(
    10067, 404, "Unknown Stage Instance", "Start the stage first: it is not live."
)
UNKNOWN_SCHEDULED_EVENT = ErrorSpec(
    10070, 404, "Unknown Guild Scheduled Event", "Check the ID. The event may have been deleted."
)
UNKNOWN_SOUND = ErrorSpec(
    10097, 404, "Unknown Sound", "Check the ID. The sound may have been deleted."
)
UNKNOWN_INVITE_TARGETS = ErrorSpec(
    10129, 404, "Unknown Invite Target Users", "Upload a list first: anybody can use this invite."
)

# 20xxx: accounts and slow mode
USERS_ONLY = ErrorSpec(
    20001, 403, "Bots cannot use this endpoint", "Use a user token, not a bot token."
)
BOTS_ONLY = ErrorSpec(
    20002, 403, "Only bots can use this endpoint", "Use a bot token, not a user token."
)
ACCOUNT_DISABLED = ErrorSpec(
    20013,
    403,
    "This account is disabled",
    "If you disabled the account yourself, log in with `undelete`. Otherwise, ask the operator.",
)
SLOWMODE = ErrorSpec(
    20016,
    429,
    "This action cannot be performed due to slowmode rate limit",
    "Wait for `retry_after` seconds: the channel is in slow mode.",
)
REGISTRATION_CLOSED = ErrorSpec(
    20024,
    403,
    "Registration is closed",
    "Ask the operator for an invite or an account. `registration.mode` decides who can register.",
)

# 30xxx: limits reached
MAX_GUILDS = ErrorSpec(
    30001,
    400,
    "Maximum number of guilds reached (100)",
    "Leave a guild before you join another one.",
)
MAX_FRIENDS = ErrorSpec(
    30002,
    400,
    "Maximum number of friends reached (1000)",
    "Remove a friend, a request or a blocked user first.",
)
MAX_PINS = ErrorSpec(
    30003,
    400,
    "Maximum number of pinned messages reached for the channel (250)",
    "Unpin a message first.",
)
MAX_RECIPIENTS = ErrorSpec(
    30004, 400, "Maximum number of recipients reached (10)", "Remove a recipient first."
)
MAX_ROLES = ErrorSpec(
    30005, 400, "Maximum number of guild roles reached (250)", "Delete a role first."
)
MAX_WEBHOOKS = ErrorSpec(30007, 400, "Maximum number of webhooks reached (15)", "Delete one first.")
MAX_EMOJIS = ErrorSpec(30008, 400, "Maximum number of emojis reached", "Delete an emoji first.")
MAX_REACTIONS = ErrorSpec(
    30010,
    400,
    "Maximum number of reactions reached (20)",
    "React with an emoji that the message already has.",
)
MAX_CHANNELS = ErrorSpec(
    30013, 400, "Maximum number of guild channels reached (500)", "Delete a channel first."
)
MAX_VOICE_ROOMS = ErrorSpec(
    990601,
    400,
    "The community or the category has no space for another voice room",
    "Join an open room, or wait until one closes.",
)
MAX_KNOCKS = ErrorSpec(990804, 400, "Too many visitors are waiting", "Try again in a few minutes.")
MAX_INVITES = ErrorSpec(
    30016, 400, "Maximum number of invites reached (1000)", "Revoke an invite first."
)
MAX_ANIMATED_EMOJIS = ErrorSpec(
    30018, 400, "Maximum number of animated emojis reached", "Delete an animated emoji first."
)
MAX_MEMBERS = ErrorSpec(
    30019,
    400,
    "Maximum number of server members reached",
    "Wait until a member leaves: the guild is full.",
)
HAS_TEMPLATE = ErrorSpec(
    30031, 400, "Guild already has a template", "Sync or delete that template."
)
MAX_COMMANDS = ErrorSpec(
    30032,
    400,
    "Maximum number of application commands reached",
    "Keep to 100 slash, 15 user and 15 message commands. Subcommands do not count.",
)
MAX_THREAD_MEMBERS = ErrorSpec(
    30033, 400, "Maximum number of thread participants reached (1000)", "Remove a member first."
)
MAX_DAILY_COMMANDS = ErrorSpec(
    30034,
    400,
    "Max number of daily application command creates has been reached (200)",
    "Wait for `retry_after` seconds. Replace commands with PUT instead of deleting them first.",
)
MAX_SCHEDULED_EVENTS = ErrorSpec(
    30038, 400, "Maximum number of scheduled events reached (100)", "Delete an event first."
)
MAX_STICKERS = ErrorSpec(
    30039, 400, "Maximum number of stickers reached", "Delete a sticker first."
)
MAX_SOUNDS = ErrorSpec(30045, 400, "Maximum number of sounds reached", "Delete a sound first.")
MAX_PINNED_THREADS = ErrorSpec(
    30047, 400, "Maximum number of pinned threads in a forum channel reached (5)", "Unpin a post."
)
MAX_GUILD_WEBHOOKS = ErrorSpec(
    30058, 400, "Maximum number of webhooks per guild reached (1000)", "Delete one first."
)
MAX_FEEDS = ErrorSpec(990901, 400, "Maximum number of feeds reached (100)", "Delete one first.")
MAX_OVERWRITES = ErrorSpec(
    30060,
    400,
    "Maximum number of channel permission overwrites reached (1000)",
    "Delete an overwrite, or use roles instead of members. A guild can have 10,000 in all.",
)

# 40xxx: general errors
BODY_TOO_LARGE = ErrorSpec(
    40005,
    413,
    "Request entity too large",
    "Send a smaller body or smaller files. The storage of the guild or of your account may "
    "also be full. A bot or webhook shares its owner's storage.",
)
FEATURE_DISABLED = ErrorSpec(
    40006,
    403,
    "This feature has been temporarily disabled server-side",
    "Leave out the parameters that `errors` names. Hearth does not support them yet.",
)
BANNED = ErrorSpec(40007, 403, "The user is banned from this guild", "Unban the user first.")
OWNS_GUILDS = ErrorSpec(
    40011,
    400,
    "You must transfer ownership of any owned guilds before deleting your account",
    "Transfer or delete your guilds first.",
)
ACCOUNT_RECOVERABLE = ErrorSpec(
    0,
    403,
    "An email address can still take this account back, so it can't be deleted for up to a week",
    "Disable the account until that link has expired, or ask an operator to delete it.",
)
TRANSFER_REVERSIBLE = ErrorSpec(
    0,
    403,
    "The former owner can still take this community back",
    "Wait until the undo period is over, or ask an operator to delete it permanently.",
)
NOT_IN_VOICE = ErrorSpec(
    40032,
    400,
    "Target user is not connected to voice",
    "Try again when the user is in a voice channel.",
)
ALREADY_CROSSPOSTED = ErrorSpec(
    40033, 400, "This message has already been crossposted", "Do nothing."
)
ALREADY_ACKNOWLEDGED = ErrorSpec(
    40060, 400, "Interaction has already been acknowledged.", "Send a follow-up, or edit @original."
)
TAG_NAMES_NOT_UNIQUE = ErrorSpec(40061, 400, "Tag names must be unique", "Rename one of the tags.")
TAG_REQUIRED = ErrorSpec(
    40067,
    400,
    "A tag is required to create a forum post in this channel",
    "Name one of the channel's `available_tags` in `applied_tags`.",
)
INVITES_PAUSED = ErrorSpec(40069, 403, "Invites are paused for this guild", "Try again later.")

# 50xxx: invalid requests
MISSING_ACCESS = ErrorSpec(
    50001,
    403,
    "Missing Access",
    "Ask for `VIEW_CHANNEL` in this channel, or join the guild. The messages of voice channels also"
    " need `CONNECT`.",
)
INVALID_ACCOUNT_TYPE = ErrorSpec(50002, 400, "Invalid account type", "Use another kind of account.")
NOT_IN_DM = ErrorSpec(
    50003, 403, "Cannot execute action on a DM channel", "Use a channel of a guild."
)
WIDGET_DISABLED = ErrorSpec(50004, 403, "Guild widget disabled", "Turn the widget on first.")
NOT_THE_AUTHOR = ErrorSpec(
    50005, 403, "Cannot edit a message authored by another user", "Edit your own messages only."
)
EMPTY_MESSAGE = ErrorSpec(
    50006, 400, "Cannot send an empty message", "Add content, an embed, a sticker or a file."
)
CANNOT_MESSAGE_USER = ErrorSpec(
    50007, 403, "Cannot send messages to this user", "The user does not accept messages from you."
)
NOT_A_TEXT_CHANNEL = ErrorSpec(
    50008, 400, "Cannot send messages in a non-text channel", "Use a text or voice channel."
)
VERIFICATION_TOO_HIGH = ErrorSpec(
    50009,
    403,
    "Channel verification level is too high for you to gain access",
    "Meet the guild's verification level first.",
)
MISSING_PERMISSIONS = ErrorSpec(
    50013,
    403,
    "Missing Permissions",
    "Ask for the permission. `hearth admin why USER CHANNEL PERMISSION` prints which role or "
    "overwrite denies it.",
)
INVALID_TOKEN = ErrorSpec(50014, 401, "Invalid authentication token provided", "Log in again.")
INVALID_LINK = ErrorSpec(
    50020,
    400,
    "Invalid code",
    "Ask the operator for a new link. This one was used, was revoked or is older than a day.",
)
SYSTEM_MESSAGE = ErrorSpec(
    50021, 403, "Cannot execute action on a system message", "Choose a message that a user wrote."
)
WRONG_CHANNEL_TYPE = ErrorSpec(
    50024,
    400,
    "Cannot execute action on this channel type",
    "Use a channel of a type that the operation supports.",
)
INVALID_OAUTH2_TOKEN = ErrorSpec(
    50025, 403, "Invalid OAuth2 access token provided", "Request a new access token."
)
MISSING_SCOPE = ErrorSpec(
    50026, 403, "Missing required OAuth2 scope", "Request an access token with the missing scope."
)
INVALID_WEBHOOK_TOKEN = ErrorSpec(
    50027,
    401,
    "Invalid Webhook Token",
    "Ask for the current webhook URL. Interaction tokens expire after 15 minutes.",
)
INVALID_ROLE = ErrorSpec(
    50028,
    400,
    "Invalid role",
    "Choose another role. `@everyone` and managed roles cannot be given or removed.",
)
INVALID_RECIPIENTS = ErrorSpec(
    50033, 400, "Invalid Recipient(s)", "Choose users who accept messages from you."
)
MESSAGE_TOO_OLD = ErrorSpec(
    50034,
    400,
    "A message provided was too old to bulk delete",
    "Delete messages older than two weeks one at a time.",
)
INVALID_FORM = ErrorSpec(
    50035,
    400,
    "Invalid Form Body",
    "Correct the fields that `errors` names. The body also needs a matching Content-Type header.",
)
INVALID_API_VERSION = ErrorSpec(50041, 400, "Invalid API version provided", "Use `/api/v10`.")
FILE_TOO_LARGE = ErrorSpec(
    50045, 400, "File uploaded exceeds the maximum size", "Send a smaller file."
)
INVALID_GUILD = ErrorSpec(
    50055, 400, "Invalid Guild", "Transfer the guild to another member before you leave it."
)
INVALID_MESSAGE_TYPE = ErrorSpec(
    50068,
    400,
    "Invalid message type",
    "Forwards cannot be edited. Polls and crossposts cannot be published.",
)
CANNOT_DELETE_CHANNEL = ErrorSpec(
    50074,
    400,
    "Cannot delete a channel required for Community guilds",
    "Choose another rules or updates channel for the guild first.",
)
INVALID_STICKER = ErrorSpec(
    50081, 400, "Invalid sticker sent", "Use existing stickers of guilds that you are a member of."
)
THREAD_ARCHIVED = ErrorSpec(
    50083,
    400,
    "Tried to perform an operation on an archived thread, such as editing a message or adding"
    " a user to the thread",
    "Unarchive the thread first.",
)
INVALID_JSON = ErrorSpec(
    50109,
    400,
    "The request body contains invalid JSON.",
    "Send complete JSON in UTF-8, without deep nesting.",
)
CANNOT_TIME_OUT = ErrorSpec(
    50142,
    403,
    "You cannot time out a user who has administrator rights",
    "Choose another member. Owners and administrators cannot be timed out.",
)
VOICE_MESSAGE_WITH_MORE = ErrorSpec(
    50159,
    400,
    "Voice messages do not support additional content",
    "Send the voice message without content, embeds and stickers.",
)
VOICE_MESSAGE_WITHOUT_SOUND = ErrorSpec(
    50160, 400, "Voice messages must have a single audio attachment", "Send exactly one audio file."
)
VOICE_MESSAGE_WITHOUT_DATA = ErrorSpec(
    50161,
    400,
    "Voice messages must have supporting metadata",
    "Add `duration_secs` and `waveform` (base64) to the attachment.",
)
VOICE_MESSAGE_STAYS = ErrorSpec(
    50162, 400, "Voice messages cannot be edited", "Delete the voice message and send a new one."
)
EFFECT_WHILE_SILENCED = ErrorSpec(
    50167, 400, "Cannot send voice effect when muted, deafened or suppressed", "Turn the sound on."
)
EFFECT_OUTSIDE_VOICE = ErrorSpec(
    50168, 400, "User must be in voice channel to send voice channel effect", "Join the channel."
)
NO_VOICE_MESSAGES = ErrorSpec(
    50173,
    403,
    "You cannot send voice messages in this channel",
    "Ask for `SEND_VOICE_MESSAGES` in this channel.",
)

# 60xxx: two-factor authentication
MFA_ENABLED_ALREADY = ErrorSpec(
    60001,
    400,
    "This account is already enrolled in two-factor authentication",
    "Disable the second factor first, with a code of the old authenticator.",
)
MFA_NOT_ENABLED = ErrorSpec(
    60002,
    400,
    "This account is not enrolled in two-factor authentication",
    "Enable a second factor first.",
)
MFA_NEEDED = ErrorSpec(
    60003,
    403,
    "Two factor is required for this operation",
    "Enable a second factor for your account: the guild requires one from moderators.",
)
INVALID_MFA_CODE = ErrorSpec(
    60008,
    400,
    "Invalid two-factor code",
    "Enter the current code. Each code works only once. Check your device's clock.",
)
INVALID_MFA_TICKET = ErrorSpec(
    60011,
    400,
    "Invalid two-factor auth ticket",
    "Log in again. A ticket expires after five minutes.",
)

# 80xxx: friends
NO_FRIEND_REQUESTS = ErrorSpec(
    80000,
    400,
    "Incoming friend requests disabled.",
    "The user does not accept your request. Sharing a friend or a guild may help.",
)
BOTS_ASK_NOBODY = ErrorSpec(
    80002, 400, "Bots cannot have incoming friend requests.", "Add the bot to a guild instead."
)
NOT_WITH_ONESELF = ErrorSpec(
    80003, 400, "Cannot send friend request to self.", "Enter another user's username."
)
NOBODY_NAMED = ErrorSpec(80004, 400, "No users with DiscordTag exist", "Check the username.")
NOT_FRIENDS = ErrorSpec(
    80006,
    400,
    "You need to be friends in order to make this change.",
    "Add the user as a friend first.",
)
FRIENDS_ALREADY = ErrorSpec(
    80007,
    400,
    "You are already friends with that user.",
    "Do nothing: the user is already your friend.",
)

# 90000 and above: reactions, search, storage, stages and threads
REACTION_BLOCKED = ErrorSpec(
    90001, 403, "Reaction was blocked", "The author of the message has blocked you."
)
INDEX_NOT_READY = ErrorSpec(
    110000,
    202,
    "Index not yet available. Try again later",
    "Wait for `retry_after` seconds, then search again. `documents_indexed` shows the progress.",
)
STORAGE_FULL = ErrorSpec(
    130000,
    503,
    "API resource is currently overloaded. Try again a little later",
    "Try again after `retry_after` seconds, if the response says. Otherwise, ask the operator to "
    "free disk space: the server's disk is almost full.",
)
STAGE_OPEN = ErrorSpec(
    150006, 400, "The Stage is already open", "Change the stage that is already live."
)
NO_REPLY_WITHOUT_HISTORY = ErrorSpec(
    160002,
    400,
    "Cannot reply without permission to read message history",
    "Ask for `READ_MESSAGE_HISTORY`, or send the message without `message_reference`.",
)
THREAD_EXISTS = ErrorSpec(
    160004,
    400,
    "A thread has already been created for this message",
    "Use the existing thread. If it was deleted, ask a moderator to restore it.",
)
THREAD_LOCKED = ErrorSpec(
    160005, 400, "Thread is locked", "Ask a moderator with `MANAGE_THREADS` to unlock the thread."
)
MAX_ACTIVE_THREADS = ErrorSpec(
    160006, 400, "Maximum number of active threads reached", "Archive a thread first."
)
EVENT_FINISHED = ErrorSpec(180000, 400, "Cannot update a finished event", "Create a new event.")
MESSAGE_BLOCKED = ErrorSpec(
    200000, 400, "Message was blocked by automatic moderation", "Reword it."
)
TITLE_BLOCKED = ErrorSpec(200001, 400, "Title was blocked by automatic moderation", "Reword it.")
FORWARD_WITH_MORE = ErrorSpec(
    160011, 400, "Forward messages cannot have additional content", "Send a second message."
)
FORWARD_OF_UNREADABLE = ErrorSpec(
    160014,
    400,
    "You cannot forward a message whose content you cannot read",
    "Turn on the message content intent for the bot.",
)
NO_THREAD_NAME = ErrorSpec(
    220001,
    400,
    "Webhooks posted to forum channels must have a thread_name or thread_id",
    "Give `thread_name` for a new post, or `thread_id` in the query for an existing one.",
)
THREAD_NAME_AND_ID = ErrorSpec(
    220002,
    400,
    "Webhooks posted to forum channels cannot have both a thread_name and thread_id",
    "Leave out one of them.",
)
NOT_A_FORUM = ErrorSpec(
    220003, 400, "Webhooks can only create threads in forum channels", "Leave out `thread_name`."
)
ONBOARDING_EMPTY = ErrorSpec(
    350000, 400, "Cannot enable onboarding", "Add a question or a channel."
)
ROLE_UNAVAILABLE = ErrorSpec(
    990651,
    400,
    "This role isn't available right now",
    "Ask a moderator to check the role menu in the community's settings.",
)
TOO_MANY_ROLE_MENUS = ErrorSpec(
    990652, 400, "Maximum number of role menus reached", "Remove a role menu first."
)
MESSAGE_NOT_MOVABLE = ErrorSpec(
    990751,
    400,
    "These messages can't be moved there",
    "Read `reason`. Leave out the message `message_id`, or choose another channel.",
)
MOVE_NOT_CONFIRMED = ErrorSpec(
    990752,
    409,
    "This move needs a confirmation",
    "Show the `warnings`, and repeat the request with them as `accepted_warnings`.",
)
MESSAGES_CHANGING = ErrorSpec(
    990753, 503, "The messages keep changing", "Wait: the server finishes the move by itself."
)
UNKNOWN_KNOCK = ErrorSpec(
    990801, 404, "Unknown knock", "The visitor has left, or somebody else has answered."
)
GUESTS_NOT_ALLOWED = ErrorSpec(
    990802,
    400,
    "Guests can't join this channel",
    "Use a voice channel that isn't age-restricted, a lobby or locked. See `registration.guests`.",
)
GUEST_LINK = ErrorSpec(
    990803, 400, "This link is only for guests", "Ask a member for an invite to the community."
)
CALL_FULL = ErrorSpec(990805, 400, "The call is full", "Raise the channel's user limit.")
NOBODY_BANNED = ErrorSpec(
    500000,
    400,
    "Failed to ban users",
    "Check the IDs. All users are unknown, already banned, or have a higher role than you.",
)
POLL_EXPIRED = ErrorSpec(520001, 400, "Poll expired", "Do nothing: the poll has ended.")
POLL_STAYS = ErrorSpec(
    520003, 400, "Cannot edit a poll message", "Delete the poll and send a new one."
)
ROLL_NOT_EDITABLE = ErrorSpec(990760, 400, "Cannot edit a dice roll", "Send a new message.")
NOT_A_POLL = ErrorSpec(520006, 400, "This message is not a poll", "Check the ID of the message.")

# 9900xx: the console
NOT_AN_OPERATOR = ErrorSpec(
    990001,
    403,
    "Only operators of this server can use the console",
    "Ask an operator to add you, or run `hearth admin operator add` on the server.",
)
CONSOLE_OFF = ErrorSpec(
    990002,
    403,
    "The console is turned off on this server",
    "Use `hearth admin`, or set `console.enabled` and restart the server.",
)
PROOF_NEEDED = ErrorSpec(
    990003,
    403,
    "This change needs a recent proof of who you are",
    "Get a proof from `POST /console/proof`, and send it in the header `X-Hearth-Proof`.",
)
NOT_IN_CONSOLE = ErrorSpec(
    990004,
    403,
    "The console does not offer this",
    "Use `hearth admin` on the server. The console shows no tokens and no private messages.",
)
LAST_OPERATOR = ErrorSpec(
    990005,
    400,
    "The server would have no operator left",
    "Make another user an operator first.",
)
GUILD_CREATION_RESTRICTED = ErrorSpec(
    990020,
    403,
    "Only operators can create guilds on this server",
    "Ask an operator to create one for you. `communities.creators` decides who can.",
)
SSO_REQUIRED = ErrorSpec(
    990021,
    403,
    "Single sign-on is required",
    "Log in through your provider. Operators can use a link from `hearth admin user reset`.",
)
SSO_GROUP_REQUIRED = ErrorSpec(
    990022,
    403,
    "This account is not in the required group",
    "Ask the provider's administrator to add you to the group in `sso.ID.required_group`.",
)

# 9901xx, or no code: imports
NOT_IMPORTED = ErrorSpec(
    0, 404, "This community was not imported", "Only imported communities have authors to claim."
)
UNKNOWN_AUTHOR = ErrorSpec(
    0, 404, "Unknown Author", "List the imported authors of the community again."
)
UNKNOWN_IMPORT = ErrorSpec(
    0, 404, "Unknown Import", "List the imports again. A check expires after a day."
)
UNKNOWN_CHARACTER = ErrorSpec(0, 404, "Unknown Character", "List your characters again.")
UNKNOWN_IMPORT_FILE = ErrorSpec(0, 404, "Unknown Export", "List the import folder again.")
UNKNOWN_IMPORT_UPLOAD = ErrorSpec(
    0,
    404,
    "Unknown Import Upload",
    "Restart the upload. It was deleted, or the cluster has a new coordinator.",
)
UNKNOWN_VOICE_REMOTE = ErrorSpec(
    990050, 404, "Unknown voice remote", "Pair the remote again in the voice settings."
)
INVALID_PAIRING_CODE = ErrorSpec(
    990051,
    400,
    "The pairing code is wrong, has expired or was already used",
    "Create a new code in the voice settings.",
)
TOO_MANY_VOICE_REMOTES = ErrorSpec(
    990052, 400, "Maximum number of voice remotes reached (10)", "Remove a remote first."
)
INVALID_LOGIN_CODE = ErrorSpec(
    990053,
    400,
    "The login code is wrong, has expired or was already used",
    "Create a new code on the device that is logged in.",
)
NO_ROOM_FOR_UPLOAD = ErrorSpec(
    990101,
    400,
    "The server's disk has too little space for this export",
    "Free the `missing_bytes`, for example by deleting earlier exports. Then upload again.",
)
IMPORT_FILE_IN_USE = ErrorSpec(
    990102, 400, "An import still reads this export", "Let the import end, or finish it first."
)
IMPORT_STEP_IMPOSSIBLE = ErrorSpec(
    0,
    400,
    "The import cannot do this in its present state",
    "Read the import again. Its `steps` lists what it can do now.",
)
IMPORT_RUNNING = ErrorSpec(
    0,
    400,
    "Another import of this community is running",
    "Wait for the other import, or pause it.",
)
TOO_MANY_CHECKS = ErrorSpec(
    0, 400, "Too many checks are running", "Wait for the earlier checks, or discard them."
)

# 9902xx: GIFs. Provider failures use status 424, because some proxies replace the body of a 502.
GIF_SEARCH_DISABLED = ErrorSpec(
    990201,
    403,
    "GIF search is not set up on this server",
    "Ask the operator to set `gifs.client_key`, and to turn on link previews.",
)
GIF_KEY_REJECTED = ErrorSpec(
    990202,
    424,
    "The GIF provider rejected this server's API key",
    "Ask the operator to check `gifs.provider` and `gifs.api_key`.",
)
GIF_QUOTA_EXCEEDED = ErrorSpec(
    990203,
    424,
    "This server has reached the GIF provider's rate limit",
    "Try again later. The operator can ask the provider for a production key.",
)
GIF_PROVIDER_DOWN = ErrorSpec(990204, 424, "The GIF provider is unreachable", "Try again later.")
GIF_BAD_RESPONSE = ErrorSpec(
    990205,
    424,
    "The GIF provider sent an unexpected response",
    "Try again later. If the error persists, ask the operator to update Hearth.",
)
UNKNOWN_GIF = ErrorSpec(
    990206, 404, "Unknown GIF", "Choose another GIF. This one is deleted, or you cannot see it."
)
TOO_MANY_FAVORITE_GIFS = ErrorSpec(
    990207, 400, "Maximum number of favorite GIFs reached", "Remove a favorite first."
)
GIF_SEARCH_IS_DIRECT = ErrorSpec(
    990208,
    403,
    "This server does not relay GIF searches",
    "Call the provider yourself, with `direct_gifs` from `GET /users/@me/server-config`.",
)

# Retries
ALREADY_DONE = ErrorSpec(
    990401,
    409,
    "This request has already taken effect",
    "Its response is no longer available. Use a new `Idempotency-Key` only to do it again.",
)
OUTCOME_UNKNOWN = ErrorSpec(
    990402,
    409,
    "An earlier attempt may have taken effect",
    "Check whether it did. If not, send the request as a new one.",
)
KEY_REUSED = ErrorSpec(
    990403,
    422,
    "This idempotency key belongs to another request",
    "Send the same body as before, or use a new `Idempotency-Key`.",
)
CHANGE_ABANDONED = ErrorSpec(
    990404,
    409,
    "A later request has abandoned this change",
    "It had no effect. To make the change after all, send it with a new ID.",
)
PAGE_CHANGED = ErrorSpec(
    990731,
    409,
    "Someone else has changed this page",
    "Add their changes to your text, and send it with the current `page_version_id`.",
)
KEYS_CHANGED = ErrorSpec(
    991001,
    409,
    "The encryption keys or the members have changed",
    "Load the current cards, key files and rosters, and try again.",
)
ENCRYPTED_ONLY = ErrorSpec(
    991011,
    400,
    "This conversation is end-to-end encrypted, and accepts nothing in plain text",
    "Send a `ciphertext` without the named fields. Polls, forwards and apps don't work here.",
)
NOT_ENCRYPTED = ErrorSpec(
    991012,
    400,
    "This conversation or message isn't encrypted",
    "Create the conversation's first roster, and then send a new message.",
)
CANNOT_ENCRYPT = ErrorSpec(
    991013,
    400,
    "This conversation can't be encrypted",
    "Remove its bots, or ask the operator to turn on encrypted DMs.",
)
PAGE_HAS_COAUTHORS = ErrorSpec(
    990732,
    400,
    "A page that others have edited stays a page",
    "To stop further edits, remove its roles. To delete it, ask a moderator.",
)

ERRORS: dict[str, ErrorSpec] = {
    name: value for name, value in globals().items() if isinstance(value, ErrorSpec)
}
"""Every error by wire name."""


def invalid_form(*problems: tuple[tuple[str | int, ...], str, str]) -> ApiError:
    """Return the error 50035 with every problem: (path, code, message)."""
    return ApiError(INVALID_FORM, {"errors": form_errors(*problems)})


def missing_permissions(missing: int, error: ErrorSpec = MISSING_PERMISSIONS) -> ApiError:
    """Return the error for a caller who lacks the permission bits in `missing`."""
    exc = ApiError(error)
    exc.missing_permissions = missing
    return exc


def invalid_login() -> ApiError:
    """Return the error for a wrong name or password. It does not say which of them is wrong."""
    text = "Login or password is invalid."
    return invalid_form((("login",), "INVALID_LOGIN", text), (("password",), "INVALID_LOGIN", text))


def rate_limited(
    retry_after: float,
    *,
    is_global: bool = False,
    error: ErrorSpec = RATE_LIMITED,
    headers: Mapping[str, str] | None = None,
) -> ApiError:
    """Return an error with status 429. `is_global` means the global limit."""
    return ApiError(error, {"retry_after": retry_after, "global": is_global}, headers)


def form_errors(*problems: tuple[tuple[str | int, ...], str, str]) -> dict[str, Any]:
    """Return the `errors` of a response: a tree of keys and indices, with problems under `_errors`.

    Problems are (path, code, message). Several problems of one path are in one list. A problem of a
    whole list or object hides the problems inside it.
    """
    tree: dict[str, Any] = {}
    for path, code, message in problems:
        node = tree
        for key in path:
            if "_errors" in node or key == "_errors":
                break
            node = node.setdefault(_truncate(str(key)), {})
        else:
            if "_errors" not in node:
                node.clear()
            node.setdefault("_errors", []).append({"code": code, "message": _truncate(message)})
    return tree


def _truncate(text: str) -> str:
    """Cut the middle out of a very long string, such as one that quotes the request."""
    return text if len(text) <= _MAX_TEXT_LENGTH else f"{text[:100]}…{text[-300:]}"
