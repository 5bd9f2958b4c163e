"""The groups of the API reference (OpenAPI tags), assigned by route."""

from typing import NamedTuple


class Tag(NamedTuple):
    """A group of operations. `prefixes` are space-separated paths, with `*` for a parameter."""

    name: str
    description: str
    prefixes: str


TAGS = (
    Tag("Application", "Applications and their bot users.",
        "/applications /oauth2/applications /users/@me/application-allowance"),
    Tag("Application Command", "Slash commands, context menu commands and their permissions.",
        "/applications/*/commands /applications/*/guilds/*/commands"
        " /guilds/*/application-command-index /channels/*/application-command-index"),
    Tag("Attachment", "File uploads and image conversion.",
        "/attachments /channels/*/attachments /images"),
    Tag("Audit Log", "The record of administrative actions in a guild.", "/guilds/*/audit-logs"),
    Tag("Authentication", "Registration, login, sessions, MFA, passkeys and single sign-on.",
        "/auth /users/@me/mfa /users/@me/proofs /users/@me/sso /users/@me/ways-in"),
    Tag("Auto Moderation", "Rules that filter messages and profiles.", "/guilds/*/auto-moderation"),
    Tag("Channel", "Guild channels, DMs and permission overwrites.",
        "/channels /guilds/*/channels /users/@me/channels"),
    Tag("Console", "The operator's web console.", "/console"),
    Tag("Emoji", "Custom emojis of guilds and applications.",
        "/guilds/*/emojis /applications/*/emojis"),
    Tag("Feed", "RSS, Atom and JSON feeds that post into a channel.",
        "/guilds/*/feeds /channels/*/feeds /webhooks/*/feed"),
    Tag("Gateway", "The URL and session limits of the WebSocket API.", "/gateway"),
    Tag("GIF", "GIF search and favorites.", "/gifs /users/@me/gifs /channels/*/gif-uploads"),
    Tag("Guild", "Guilds, their settings, widgets and discovery.", "/guilds /discoverable-guilds"),
    Tag("Guild Member", "The members of a guild.", "/guilds/*/members /users/@me/guilds/*/member"),
    Tag("Guild Scheduled Event", "Scheduled events, their recurrence and subscribers.",
        "/guilds/*/scheduled-events /calendars /users/@me/calendar"),
    Tag("Guild Template", "Templates for new guilds.", "/guilds/templates /guilds/*/templates"),
    Tag("Import and Export", "Guild exports, imported authors, their claims and the bridge.",
        "/guilds/*/bridge /channels/*/bridge /users/@me/bridge-consents "
        "/guild-exports /guilds/*/export /guilds/*/claims /guilds/*/imported-authors"
        " /guilds/*/invitation /invites/*/greeting"),
    Tag("Integration", "The applications and bots installed in a guild.",
        "/guilds/*/integrations /guilds/*/bots"),
    Tag("Interaction", "Invoking commands and components, and responding.", "/interactions"),
    Tag("Invite", "Invites and vanity URLs.",
        "/invites /channels/*/invites /guilds/*/invites /guilds/*/vanity-url"),
    Tag("Message", "Messages, reactions, pins, search, and saved and scheduled messages.",
        "/channels/*/messages /channels/*/pins /guilds/*/messages /users/@me/saved-messages"
        " /users/@me/scheduled-messages /users/@me/messages /guilds/*/pages /users/@me/characters"),
    Tag("Moderation", "Bans, pruning, raid protection, moderator notes and undo.",
        "/guilds/*/bans /guilds/*/bulk-ban /guilds/*/prune /guilds/*/actions /guilds/*/people"
        " /guilds/*/members/actions /guilds/*/incident-actions /guilds/*/raid-protection"
        " /guilds/*/raid-queue"),
    Tag("Notification", "Push devices and notification settings.",
        "/users/@me/devices /users/@me/notification-preferences /users/@me/notification-decisions"
        " /users/@me/guilds/settings /users/@me/guilds/*/settings"),
    Tag("OAuth2", "Authorization, access tokens and OpenID Connect.", "/oauth2"),
    Tag("Onboarding", "Onboarding, role menus, welcome screens, screening and join requests.",
        "/guilds/*/onboarding /guilds/*/onboarding-responses /guilds/*/welcome-screen"
        " /guilds/*/greeting"
        " /guilds/*/new-member-welcome /guilds/*/member-verification /guilds/*/requests"
        " /users/@me/join-requests /guilds/*/role-menus /channels/*/messages/*/role-menu"
        " /guilds/*/auto-role"),
    Tag("Poll", "Votes and results.", "/channels/*/polls"),
    Tag("Read State", "Read positions and recent mentions.",
        "/read-states /guilds/*/ack /channels/*/pins/ack /channels/*/messages/ack"
        " /guilds/*/unread-states /channels/*/unread-state"
        " /channels/*/messages/*/ack /channels/*/messages/mention-count /users/@me/mentions"),
    Tag("Relationship", "Friends, blocked users and notes.",
        "/users/@me/relationships /users/@me/notes /users/@me/presences"),
    Tag("Report", "Reports to moderators, and appeals.",
        "/guilds/*/reports /guilds/*/members/*/reports /channels/*/messages/*/reports"
        " /guilds/*/appeals /users/@me/cases /guilds/*/contact /channels/*/contact"),
    Tag("Retention", "Maximum ages for messages, files and the audit log.",
        "/guilds/*/retention /channels/*/retention"),
    Tag("Role", "Roles and effective permissions.",
        "/guilds/*/roles /guilds/*/members/*/roles /guilds/*/permissions"
        " /channels/*/members/*/why"),
    Tag("Soundboard", "Sounds for voice channels.",
        "/soundboard-default-sounds /guilds/*/soundboard-sounds /channels/*/send-soundboard-sound"),
    Tag("Stage Instance", "Live stages.", "/stage-instances"),
    Tag("Sticker", "Stickers and sticker packs.", "/stickers /sticker-packs /guilds/*/stickers"),
    Tag("Thread", "Threads, forum posts and their members.",
        "/channels/*/threads /channels/*/thread-members /channels/*/messages/*/threads"
        " /channels/*/users/@me/threads /guilds/*/threads"),
    Tag("User", "Profiles, settings, data exports and account deletion.", "/users"),
    Tag("Voice", "Voice states, regions and DM calls.",
        "/voice /guilds/*/voice-states /guilds/*/regions /channels/*/voice-status"
        " /channels/*/call /channels/*/temporary"),
    Tag("Webhook", "Webhooks and their messages.",
        "/webhooks /channels/*/webhooks /guilds/*/webhooks"),
)  # fmt: skip

_BY_PREFIX = {prefix: tag for tag in TAGS for prefix in tag.prefixes.split()}


def find_tag(path: str) -> Tag:
    """Return the tag with the longest prefix of a route."""
    segments = ["*" if segment.startswith("{") else segment for segment in path.split("/")]
    for length in range(len(segments), 1, -1):
        if tag := _BY_PREFIX.get("/".join(segments[:length])):
            return tag
    raise LookupError(f"add a prefix of {path} to TAGS in {__name__}")
