"""The errors of second factors and friends. `errors.py` has all others, and explains the form."""

from hearth.core.refused import Error

# 60xxx: the second factor
MFA_ENABLED_ALREADY = Error(
    60001,
    400,
    "This account is already enrolled in two-factor authentication",
    "Disable the second factor first, with a code of the old authenticator.",
)
MFA_NOT_ENABLED = Error(
    60002,
    400,
    "This account is not enrolled in two-factor authentication",
    "Enable a second factor first.",
)
MFA_NEEDED = Error(
    60003,
    403,
    "Two factor is required for this operation",
    "Enable a second factor for your account: the guild requires one from moderators.",
)
INVALID_MFA_CODE = Error(
    60008,
    400,
    "Invalid two-factor code",
    "Enter the present code. Each code works only once. Check the clock of your device.",
)
INVALID_MFA_TICKET = Error(
    60011,
    400,
    "Invalid two-factor auth ticket",
    "Log in again. A ticket expires after five minutes.",
)

# 80xxx: friends
NO_FRIEND_REQUESTS = Error(
    80000,
    400,
    "Incoming friend requests disabled.",
    "The user does not accept your request. Sharing a friend or a guild may help.",
)
BOTS_ASK_NOBODY = Error(
    80002, 400, "Bots cannot have incoming friend requests.", "Add the bot to a guild instead."
)
NOT_WITH_ONESELF = Error(
    80003, 400, "Cannot send friend request to self.", "Enter somebody else's username."
)
NOBODY_NAMED = Error(80004, 400, "No users with DiscordTag exist", "Check the username.")
NOT_FRIENDS = Error(
    80006,
    400,
    "You need to be friends in order to make this change.",
    "Add the user as a friend first.",
)
FRIENDS_ALREADY = Error(
    80007,
    400,
    "You are already friends with that user.",
    "Do nothing: the user is already your friend.",
)
