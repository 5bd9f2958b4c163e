"""English strings for server-generated emails, notifications and pages."""

from typing import Final

from hearth.core.i18n.texts import (
    AccessTexts,
    AccountEmailTexts,
    ArchiveTexts,
    DigestEmailTexts,
    NotificationTexts,
    Plural,
    Translations,
    UnsubscribeTexts,
)

_EXPORT_README = """\
Your data, as this server keeps it.

account.json        your account and profile, how and where you log in, your bots and webhooks
relationships.json  friends, requests, and blocked people
authorizations.json the applications that you have authorized
notes.json          your notes about others
characters.json     your characters; pictures/ has their avatars, also earlier ones that you posted
moderation.json     your former names, invites and last visit, and your notes as a moderator
settings.json       your client's settings and GIFs; clients' own forms are in base64
notifications.json  your notification settings, by community
decisions.json      why you were or were not notified of the last messages
read_states.json    how far you have read, by channel
saved.json          the messages that you saved, and their reminders
scheduled.json      the messages that wait to be sent at a later time
cases.json          your reports, bans, appeals and notices from moderators
join_requests.json  your requests to join communities, with your answers
claims.json         the imported authors whom you have claimed or asked for
threads.json        the threads that you have joined
guilds.json         your communities, and your profile, roles and events there
dms.json            your DMs and group DMs, and who is in them
channels.json       the channels with your messages; without a name if you cannot see them
pictures/           your avatar and banner, those that you have in guilds, and your groups' icons
messages.jsonl      your messages, one in each line, also from places that you have left
files/ID/NAME       the files that you sent; ID is the attachment's id in messages.jsonl
deleted.json        IDs of your messages that moderators deleted, while they can be restored
encrypted/ID.age    your encrypted messages; open one with: age -d -i keyring.age encrypted/ID.age
                    it has the key for each of its files, which are in files/
keyring.age         the keys of your encrypted DMs; your DM key is its passphrase
earlier_keyrings/   the same for each DM key that you have replaced, oldest first
missing_files.txt   files that the server has lost, if there are any

Passwords, tokens and secrets are kept only as hashes or sealed, and are not here.
"""

ENGLISH: Final = Translations(
    language="en",
    reset=AccountEmailTexts(
        subject="Set a new password",
        text=("You can set a new password for your account {user} on {server}.",),
        button="Set a new password",
        after="The link works once, within an hour. If you did not ask for it, ignore this email:"
        " your password stays as it is.",
    ),
    confirm=AccountEmailTexts(
        subject="Confirm your email address",
        text=("The account {user} on {server} wants to use this address.",),
        button="Confirm the address",
        after="The link works for one day. If this is not your account, ignore this email.",
    ),
    address_changed=AccountEmailTexts(
        subject="Your email address was changed",
        text=(
            "The email address of your account {user} on {server} was changed. This address gets"
            " no more email about the account.",
            "If this was not you, someone knows your password. Log in, secure your account in the"
            " settings, and set your address again. If you cannot log in, ask the person who runs"
            " the server.",
        ),
        button="Open the settings",
    ),
    address_replaced=AccountEmailTexts(
        subject="Your email address was changed",
        text=(
            "The email address of your account {user} on {server} was changed. This address gets"
            " no more email about the account.",
            "If this was not you, take your account back. That restores this address, sets a new"
            " password, and logs everybody else out.",
        ),
        button="Take my account back",
        after="The link works once, within seven days. If you made the change, ignore this email.",
    ),
    factor_added=AccountEmailTexts(
        subject="Two-factor authentication was turned on",
        text=(
            "Your account {user} on {server} now needs a code from an authenticator app.",
            "If this was not you, take your account back. That turns two-factor authentication"
            " off, sets a new password, and logs everybody else out.",
        ),
        button="Take my account back",
        after="The link works once, within seven days. If you made the change, ignore this email.",
    ),
    password_changed=AccountEmailTexts(
        subject="Your password was changed",
        text=(
            "The password of your account {user} on {server} was changed, and your other devices"
            " were logged out.",
            "If this was not you, set a new password now.",
        ),
        button="Set a new password",
    ),
    secured=AccountEmailTexts(
        subject="Your account was secured",
        text=(
            "Your account {user} on {server} was secured. All other devices were logged out, and"
            " whatever an intruder may have added was removed.",
            "These no longer work: {facts}.",
            "If any of them were yours, set them up again. If you did not ask for this, contact"
            " the person who runs the server.",
        ),
        button="Check your account",
    ),
    secured_take_back=AccountEmailTexts(
        subject="Your account was secured",
        text=(
            "Your account {user} on {server} was secured. All other devices were logged out, and"
            " whatever an intruder may have added was removed.",
            "These no longer work: {facts}.",
            "This address was removed because it was added recently. If you secured the account,"
            " add it again in the settings. If this was not you, take your account back.",
        ),
        button="Take my account back",
        after="The link works once, within seven days.",
    ),
    new_password_set="The account has a new password.",  # noqa: S106
    access=AccessTexts(
        sessions="logins on other devices",
        password="the old password",  # noqa: S106
        username="a recently changed username",
        passkey="passkeys",
        identity="linked accounts",
        email="the email address that the account had",
        former_email="links that take the account back",
        second_factor="two-factor authentication",
        recovery_key="the old recovery key",
        authorization="authorized apps",
        bot="recent bot tokens, secrets or endpoints",
        application_url="recent redirect or install URLs",
        webhook="recent webhooks",
        webhook_url="your URLs of recently viewed webhooks",
        invite="recent invites",
        integration="bots that were recently added to communities",
    ),
    way_added=AccountEmailTexts(
        subject="Your account has a new login method",
        text=(
            "A passkey, a recovery key or an account at another service was added to your account"
            " {user} on {server}.",
            "If this was not you, choose Secure my account in the settings. A new password alone"
            " does not remove it.",
        ),
        button="Check your account",
    ),
    operator_reset=AccountEmailTexts(
        subject="An operator has created a password link for your account",
        text=(
            "The operator {facts} has created a link that sets a new password for your account"
            " {user} on {server}. The link works once, within a day.",
            "If you did not ask for it, contact the people who run the server. Anyone with the"
            " link can log in as you.",
        ),
        button="Check your account",
    ),
    login=AccountEmailTexts(
        subject="New login to your account",
        text=(
            "Someone logged in to your account {user} on {server}.",
            "{facts}",
            "If this was you, there is nothing to do. If not, choose Secure my account in the"
            " settings.",
        ),
        button="See your devices",
    ),
    alert=AccountEmailTexts(
        subject="{server} needs your attention",
        text=("Your server {server} reports:",),
        button="Open the chat",
        after="You get this email as an operator of this server, and again each week while the"
        " problem lasts.",
    ),
    device="{client} on {system}",
    voice_room="{name}'s room",
    unknown_device="An unknown device",
    login_facts="{device}, {date}",
    login_facts_address="{device}, from the address {address}, {date}",
    digest=DigestEmailTexts(
        subject="{missed} on {server}",
        intro="You missed {missed} on {server}.",
        mentions=Plural({"one": "{count} mention", "other": "{count} mentions"}),
        direct=Plural({"one": "{count} direct message", "other": "{count} direct messages"}),
        both="{mentions} and {direct}",
        heading="Direct messages from {name}",
        more="And {count} more.",
        open="Open {server}",
        why="You get this email because you have not read these messages on any device.",
        often="Choose how often",
        stop="Stop these emails",
    ),
    unsubscribe=UnsubscribeTexts(
        ask="Stop these emails?",
        ask_text="You will get no more emails about missed mentions and direct messages. Emails"
        " about your account still arrive.",
        stop="Stop these emails",
        done="You will get no more of these emails",
        done_text="You can turn them on again in the settings, under Notifications.",
        invalid="This link is not valid",
        invalid_text="To stop these emails, open the settings and choose Notifications.",
    ),
    archive=ArchiveTexts(
        title="Public channels",
        join="Join community",
        open="Open in the app",
        feed="Atom feed",
        newest_posts="Newest posts",
        older_posts="Older posts",
        no_posts="There are no public posts on this page.",
        first_replies="First replies",
        earlier_replies="Earlier replies",
        more_replies="More replies",
        reply_to="Replying to {name}",
        forwarded="Forwarded from {name}",
        more_communities="More communities",
        edited="(edited)",
        shared_page="Shared page, last edited by {name}",
        poll="Poll",
        show_more="Show more",
        show_less="Show less",
        bot="Bot",
        user="member",
        role="role",
        channel="channel",
        not_found="Page not found",
        not_public="This page doesn't exist, or it isn't public.",
        unavailable="Page unavailable",
        try_later="The server is busy. Try again later.",
        hidden=Plural(
            {
                "one": "{count} reply is visible only to members.",
                "other": "{count} replies are visible only to members.",
            }
        ),
        log_in="Log in",
        replies=Plural({"one": "{count} reply", "other": "{count} replies"}),
        all_tags="All",
        search="Search",
        no_results="No public posts match your search.",
        more_results="More posts match. Add a word to narrow your search.",
        solved="Solved",
        answer="Answer",
        answered_in="Answered in {name}",
    ),
    privacy="Privacy notice",
    terms="Terms of use",
    legal_notice="Legal notice",
    invite_title="Join {guild}",
    invite_description="An invite to a community on {server}.",
    retention_alert=(
        "An administrator tightened a retention rule. On {time}, it starts to permanently delete"
        " content (messages: {messages}, files: {files}, audit log entries: {entries})."
        " To stop it, revert the change under Recovery in the community settings."
    ),
    raid_alert=Plural(
        {
            "one": "**Possible raid:** {count} account joined in a short time. It and all further "
            "newcomers can only read until a moderator decides under Community settings → "
            "Raid protection.",
            "other": "**Possible raid:** {count} accounts joined in a short time. They and all "
            "further newcomers can only read until a moderator decides under Community settings "
            "→ Raid protection.",
        }
    ),
    greeting_label="Automatic greeting from the community {community}",
    bridge_paused="**The Discord bridge is paused in {channel}.** Messages don't cross until the "
    "owner resumes it under Community settings → Integrations → Discord bridge.",
    bridge_attention="**The Discord bridge needs attention in {channel}.** Permissions have "
    "changed on one side. See Community settings → Integrations → Discord bridge.",
    sync_held="**{channel} has stopped syncing,** because fewer people can read it at the source."
    " Restrict it here in the same way, and the sync continues.",
    role_invites_alert="**Replace the invites that give roles.** Before this server's update,"
    " moderators could copy their links without being allowed to give those roles. Revoke them"
    " under Community settings → Invites, and check who has the roles.",
    repair_alert="**Parts of this community are locked after a repair of the server's data.** "
    "Community settings → Audit log says what to check, and how to unlock it. A locked channel or"
    " thread may have been deleted before, so check that before you reopen it.",
    claim_code="Your code: **{code}**\n"
    "The account `{account}` at <{server}> asks for your old messages. If this account is yours,"
    " enter the code there within 15 minutes.\n"
    "**Never pass the code on**, not even to a moderator. With it, that account can edit and"
    " delete your old messages. If you did not ask for a code, ignore this message.",
    claim_link="Your community has a new home. This personal link takes you there, with your old"
    " messages. It works for a day:\n<{url}>\n"
    "**Never pass the link on.** With it, anybody can edit and delete your old messages."
    " If you did not ask for a link, ignore this message.",
    export_readme=_EXPORT_README,
    notifications=NotificationTexts(
        hidden={
            "message": "New messages",
            "mention": "New mention",
            "dm": "New direct message",
            "call": "Incoming call",
            "missed_call": "Missed call",
            "reminder": "Reminder",
            "read": "Read on another device",
        },
        messages=Plural({"one": "{count} message", "other": "{count} messages"}),
        and_more="{text} and {count} more",
        burst=Plural(
            {"one": "{messages} in {count} community", "other": "{messages} in {count} communities"}
        ),
        burst_body="{name} in {place}: {text}",
        call="{name} is calling",
        missed_call="Missed call from {name}",
        unknown="unknown",
        day="%b %d, %Y",
        time="%H:%M %Z",
        spoiler="(spoiler)",
        age_restricted="Message in an age-restricted channel",
        encrypted_message="New message",
        encryption_request="Asked to encrypt this conversation",
        voice_message="Voice message",
        sticker="Sticker: {name}",
        images=Plural({"one": "Picture", "other": "{count} pictures"}),
        video="Video",
        file="File: {name}",
        event_soon=Plural(
            {
                "one": "The event starts in {count} minute.",
                "other": "The event starts in {count} minutes.",
            }
        ),
        event_started="The event has started.",
        event_canceled="The event was canceled.",
        event_moved="The event was rescheduled and starts on {time}.",
        event_relocated="The event has a new location.",
        event_date_canceled="The event on {time} was canceled.",
        event_date_moved="The event on {old} was moved to {new}.",
        event_date_restored="The event on {time} will take place after all.",
        widget_online="{count} online",
        widget_join="Join the community",
        reminder="Reminder: message from {name}",
        reminder_lost="A message that you saved was deleted, or you can't read it any more.",
        not_sent="A scheduled message wasn't sent",
        not_sent_text="Open the app to change it or send it again.",
        test="Notifications work",
        test_text="This device gets notifications from this server.",
        new_login="New login to your account",
        new_access="Your account has a new way in",
        security_text="If this wasn't you, secure your account.",
        bot_encryption="Automatic notice from this server: this bot can't be heard in {channel}, "
        "which requires end-to-end encryption (DAVE).",
        bot_encryption_problems={
            "unsupported": "It connected without DAVE. Update its voice library, and install that "
            "library's DAVE package.",
            "malformed": "It sent an invalid key exchange message. Update its voice library.",
            "rejected": "The other participants rejected its keys. Update its voice library.",
            "timeout": "It didn't finish the key exchange in time. Check its connection, and "
            "update its voice library.",
            "plaintext": "It finished the key exchange, but sends unencrypted audio. With "
            "discord.py or Pycord, install `davey==0.1.7`. Otherwise, update its voice library.",
        },
    ),
)
