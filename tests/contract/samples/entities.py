"""Test data in which no field has its default, and helpers to read it."""

from collections.abc import Iterable
from typing import Any

import msgspec
from msgspec import Struct

from hearth.core.backups.restrictions import KeptRestriction
from hearth.core.bots.application_emojis import ApplicationEmoji
from hearth.core.bots.commands.models import (
    ApplicationCommand,
    Choice,
    CommandOverwrite,
    CommandPermissions,
    Option,
)
from hearth.core.bots.interactions.models import EphemeralMessage, Interaction
from hearth.core.bots.request_log import RequestLog, RequestLogEntry
from hearth.core.community.archive.models import ArchiveConsent
from hearth.core.community.role_menus.models import AutoRole
from hearth.core.e2ee.keys import DmCard, DmKeyFile
from hearth.core.e2ee.rosters import StoredRoster
from hearth.core.guilds.audit_log import AuditEntry
from hearth.core.guilds.bans import Ban, BanSweep
from hearth.core.guilds.channels import Channel, ChannelBridge, Overwrite, Temporary
from hearth.core.guilds.invites import Invite
from hearth.core.guilds.members import Departure, Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.idempotency import Receipt
from hearth.core.ids import EPOCH_MS
from hearth.core.messages.characters import Character, CharacterTag, PostedCharacter
from hearth.core.messages.dms.models import Recipient
from hearth.core.messages.expressions.emojis import Emoji, EmojiImage
from hearth.core.messages.expressions.stickers import Sticker, StickerItem
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.attachments import Attachment, PendingUpload, StoredFile, UploadPart
from hearth.core.messages.mentions import Mention
from hearth.core.messages.pages import PageEntry, PageVersion
from hearth.core.messages.saved.models import SavedMessage
from hearth.core.messages.scheduled.models import ScheduledLogin, ScheduledMessage
from hearth.core.notifications.email.models import Digest, EmailAddress, KnownDevice, QueuedEmail
from hearth.core.notifications.models import Decision, StoredDecisions
from hearth.core.notifications.push.models import DeviceUse, StoredDevice
from hearth.core.oauth.integrations import Integration
from hearth.core.oauth.models import AccessToken, Authorization, AuthorizationCode, SigningKey
from hearth.core.operator.exports import GuildExport, Harvest
from hearth.core.operator.maintenance import StatisticsSample, StoredSettings
from hearth.core.operator.models import Alert, OperatorLogEntry
from hearth.core.outbox import OutboxEntry, StreamPosition
from hearth.core.threads.forums import ForumTag
from hearth.core.users.auth.login_codes import LoginCode
from hearth.core.users.auth.login_methods import Passkey, SsoIdentity, UsedChallenge
from hearth.core.users.auth.models import Account, OneTimeLink, RecoveryCode, SecondFactor, TokenUse
from hearth.core.users.auth.security import FormerAddress, SecurityEvent
from hearth.core.users.models import Application, Credential, ReadState, Token, User
from hearth.core.users.relationships import Relationship, UserNote
from hearth.core.users.settings import (
    ChannelOverride,
    DismissedMention,
    NotificationSettings,
    PinAck,
    UserSetting,
)
from hearth.core.voice.guests import GuestVisit
from hearth.core.voice.remotes import VoiceRemote
from hearth.core.webhooks.feeds.models import Feed
from hearth.core.webhooks.models import Webhook, WebhookUse
from hearth.store.metadata import SqlMetadataStore
from hearth.store.metadata.schema import TABLES
from hearth.store.sql.database import SqlConnection
from tests.contract.samples.authors import AUTHORS, stored_authors
from tests.contract.samples.imports import IMPORTS, stored_imports
from tests.contract.samples.moderation import MEMBER_RECORDS, stored_member_records
from tests.contract.samples.onboarding import WELCOMES, stored_welcomes
from tests.contract.samples.polls import POLLS, stored_polls
from tests.contract.samples.reports import REPORTS, stored_reports
from tests.contract.samples.scheduled_events import EVENTS, stored_events
from tests.contract.samples.threads import THREADS, stored_threads
from tests.contract.samples.undo import ACTION, UNDOS, stored_undos

GUILD, CATEGORY, CHANNEL, ROLE = 1000, 1001, 1002, 1003
ANN, BOB, BOT = 100, 101, 102

ann = User(
    id=ANN,
    username="ann",
    global_name="Ann",
    avatar="a1",
    bot=True,
    flags=1 << 40,
    skeleton="ann",
    dm_card="c1",
)
bob = User(id=BOB, username="bob")
bot = User(id=BOT, username="bot", bot=True)
credential = Credential(user_id=ANN, password_hash="$argon2id$v=19$m=8,t=1,p=1$c2FsdA$aGFzaA")
token = Token(
    hash=bytes(range(224, 256)),
    user_id=ANN,
    created_at_ms=1_760_000_000_000,
    os="Linux",
    platform="Firefox",
    address=b"\x00\xff",
    session_id=975,
    method_id=970,
)
token_use = TokenUse(hash=token.hash, used_at_ms=1_760_000_000_003)
account = Account(
    user_id=ANN,
    operator=True,
    disabled=1,
    locale="de",
    bio="It's me",
    pronouns="she",
    accent_color=0xFFFFFF,
    claim=b"\x01\xfe",
    banner="b3",
)
second_factor = SecondFactor(user_id=ANN, secret=b"\x02\xfd", step=58_666_667)
recovery_code = RecoveryCode(user_id=ANN, hash=b"\x03\xfc")
reset_link = OneTimeLink(
    hash=b"\x04\xfb", kind="reset", user_id=ANN, expires_at_ms=1_760_000_000_004
)
application = Application(
    id=BOT + 1,
    bot_id=BOT,
    owner_id=ANN,
    name="Bot",
    flags=1 << 18,
    public_key=b"\x05\xfa",
    private_key=b"\x06\xf9",
    description="It's a bot",
    icon="i3",
    cover_image="c1",
    tags=("games",),
    bot_public=True,
    bot_require_code_grant=True,
    redirect_uris=("https://bot.example.org/back",),
    secret_hash=b"\x07\xf8",
    interactions_endpoint_url="https://bot.example.org/interactions",
    install_scopes=("bot",),
    install_permissions=1 << 52,
    custom_install_url="https://bot.example.org/add",
)
application_emoji = ApplicationEmoji(
    id=961, application_id=application.id, name="tick", user_id=ANN, animated=True
)
refusal = RequestLogEntry(source="gateway", subject="Identify", reason="No", remedy="Yes", at_ms=3)
request_log = RequestLog(application_id=application.id, refusals=(refusal,))
guild = Guild(
    bots_capped=False,
    widget_enabled=True,
    widget_channel_id=CHANNEL,
    widget_code="aB3",
    home_header="h1",
    vanity_code="den",
    invites_disabled_until_ms=1 << 41,
    dms_disabled_until_ms=1 << 42,
    raid_protection=False,
    raid_limit=30,
    raid_detected_at_ms=1 << 40,
    raid_until_ms=1 << 43,
    raid_counts_from_ms=1 << 39,
    greeting_text="Welcome, {member}!",
    greeting_channel_id=1002,
    greeting_sender_id=ANN,
    greeting_inherited=True,
    contact_channel_id=1002,
    contact_role_id=1003,
    auto_role=AutoRole(role_id=1003, author_id=ANN, used_role_ids=(1003,)),
    id=GUILD,
    name="Gärten 🌱",
    owner_id=ANN,
    icon="i1",
    description='It\'s "here"\n',
    afk_channel_id=CHANNEL,
    afk_timeout=60,
    system_channel_id=CHANNEL,
    system_channel_flags=3,
    rules_channel_id=CHANNEL,
    verification_level=1,
    default_message_notifications=1,
    explicit_content_filter=2,
    preferred_locale="de",
    mfa_level=1,
    nsfw_level=2,
    features=("COMMUNITY",),
    public_updates_channel_id=CHANNEL,
    safety_alerts_channel_id=CHANNEL,
    premium_progress_bar_enabled=True,
    issue_url="https://bugs.example/{number}",
    splash="s1",
    discovery_splash="s2",
    banner="b1",
)
category = Channel(id=CATEGORY, guild_id=GUILD, type=4, name="talk")
channel = Channel(
    id=CHANNEL,
    guild_id=GUILD,
    type=2,
    name="general",
    position=7,
    parent_id=CATEGORY,
    topic="",
    nsfw=True,
    rate_limit_per_user=5,
    overwrites=(Overwrite(GUILD, 0, (1 << 52) + 1, 1 << 10), Overwrite(BOB, 1, deny=2048)),
    bitrate=64_000,
    user_limit=3,
    rtc_region="home",
    video_quality_mode=2,
    voice_encryption="required",
    creates_rooms=True,
    temporary=Temporary(
        lobby_id=1 << 60,
        creator_id=ANN,
        locked=True,
        guest_ids=(BOB,),
        lobby_overwrites=(Overwrite(GUILD, 0, deny=1 << 10),),
        edits=(Overwrite(BOB, 1, deny=2048),),
        moderated_fields=("name",),
        reportable_until_id=1 << 61,
    ),
    published=True,
    publish_apps=True,
    bridge=ChannelBridge("digest", 1 << 62),
    archive_invite="readers",
    renamed_by=ANN,
    renamed_in_public=True,
    bridged_title_ms=1 << 41,
    default_auto_archive_duration=60,
    default_thread_rate_limit_per_user=9,
    flags=1 << 15,
    owner_id=ANN,
    link_previews=False,
    nicks=((ANN, "Keeper"),),
    available_tags=(
        ForumTag(id=7, name="solved", moderated=True, emoji_id=1 << 60, emoji_name="✅"),
    ),
    default_reaction_id=1 << 60,
    default_reaction_name="👍",
    default_sort_order=1,
    default_forum_layout=2,
    questions=True,
    default_tag_setting="match_all",
)
everyone = Role(id=GUILD, guild_id=GUILD, name="@everyone", permissions=(1 << 53) - 1)
role = Role(
    id=ROLE,
    guild_id=GUILD,
    name="makers",
    permissions=1 << 52,
    position=2,
    color=0xFFFFFF,
    secondary_color=1,
    tertiary_color=2,
    hoist=True,
    mentionable=True,
    managed=True,
    icon="i2",
    unicode_emoji="🔥",
    flags=1,
    bot_id=BOT,
)
ann_member = Member(
    guild_id=GUILD,
    user_id=ANN,
    joined_at_ms=EPOCH_MS,
    nick="Annie",
    avatar="a2",
    roles=(ROLE,),
    communication_disabled_until_ms=1_760_000_000_001,
    deaf=True,
    mute=True,
    flags=2,
    temporary=True,
    bio="hi",
    holds=5,
    banner="b2",
    guest_channel_id=77,
    guest_host_id=BOB,
)
bob_member = Member(guild_id=GUILD, user_id=BOB, joined_at_ms=EPOCH_MS, roles=(ROLE,))
entry = AuditEntry(
    id=1010,
    guild_id=GUILD,
    user_id=ANN,
    action_type=11,
    target_id=CHANNEL,
    changes=b'[{"key":"name","old_value":"\xc3\xa4"}]',
    options=b'{"count":"1"}',
    reason="because",
    private_parent_id=CHANNEL,
    channel_id=CHANNEL,
    overwrites=(Overwrite(GUILD, 0, 0, 1024),),
)
operator_entry = AuditEntry(id=1011, guild_id=GUILD, user_id=None, action_type=20, target_id=None)
dm = Channel(id=1008, guild_id=None, type=1, name="", pair=f"{ANN}-{BOB}", icon="i2", roster="ab")
roster = StoredRoster(channel_id=1008, position=1, text="{}\nAA==\n")
ann_recipient = Recipient(channel_id=1008, user_id=ANN, joined_at_ms=EPOCH_MS, open=True)
bob_recipient = Recipient(channel_id=1008, user_id=BOB, joined_at_ms=EPOCH_MS, greeting_only=True)
operator_log_entry = OperatorLogEntry(
    id=1009,
    at_ms=EPOCH_MS,
    uid=0,
    action="read_messages",
    target_id=CHANNEL,
    person_id=ANN,
    summary="Read messages of #text in Den",
    refused=True,
)
read_state = ReadState(user_id=ANN, channel_id=CHANNEL, last_message_id=500, unread_at_ms=EPOCH_MS)
mention = Mention(channel_id=CHANNEL, message_id=501, target_id=ANN, author_id=BOB)
friend = Relationship(user_id=ANN, other_id=BOB, type=1, since_ms=EPOCH_MS, nickname="Bo")
note = UserNote(user_id=ANN, other_id=BOB, note="owes me a book")
setting = UserSetting(user_id=ANN, kind=1, data=b"\x0a\x00\xff")
notification_settings = NotificationSettings(
    user_id=ANN,
    guild_id=GUILD,
    message_notifications=1,
    muted=True,
    mute_until_ms=1_760_000_000_003,
    mute_window_s=900,
    suppress_everyone=True,
    suppress_roles=True,
    mobile_push=False,
    hide_muted_channels=True,
    mute_scheduled_events=True,
    notify_highlights=1,
    flags=1 << 11,
    version=7,
    overrides=(
        ChannelOverride(
            channel_id=CHANNEL,
            message_notifications=2,
            muted=True,
            mute_until_ms=1_760_000_000_004,
            mute_window_s=60,
            collapsed=True,
            flags=1,
        ),
    ),
)
pin_ack = PinAck(user_id=ANN, channel_id=CHANNEL, at_ms=1_760_000_000_005)
dismissed = DismissedMention(user_id=ANN, message_id=499)
page_entry = PageEntry(
    channel_id=CHANNEL,
    message_id=871,
    guild_id=GUILD,
    page_id=872,
    author_id=ANN,
    editor_id=BOB,
    title="FAQ",
)
page_version = PageVersion(
    guild_id=GUILD,
    page_id=872,
    id=873,
    author_id=BOB,
    editor_ids=(ANN, BOB),
    content="# FAQ",
    public=True,
    action_id=ACTION,
)
saved_message = SavedMessage(
    user_id=ANN,
    message_id=498,
    channel_id=CHANNEL,
    saved_at_ms=1_760_000_000_006,
    due_at_ms=1_760_000_000_007,
    told=True,
    pushed=False,
)
scheduled_login = ScheduledLogin(scheduled_id=1009, login=b"\x01\xff")
scheduled_message = ScheduledMessage(
    id=1009,
    user_id=ANN,
    channel_id=CHANNEL,
    due_at_ms=1_760_000_000_008,
    content="good morning",
    reply_to=498,
    ping=False,
    tried_at_ms=1_760_000_000_009,
    error_code=50013,
    error="Missing Permissions",
    files=(Attachment(id=1012, filename="b.png", size=5, blob=b"\x07\xf7"),),
    stickers=(StickerItem(id=1009, name="wave", format_type=1),),
    pushed=False,
    public=True,
    restricted=True,
    character=PostedCharacter(1008, "Mira", "ab"),
    ciphertext=b"\x00\xff",
    roster="ab",
)
character = Character(
    id=1008, user_id=ANN, name="Mira", avatar="ab", tags=(CharacterTag("[", "]"),), source="abcde"
)
emoji = Emoji(
    id=1004,
    guild_id=GUILD,
    name="wave",
    roles=(ROLE,),
    user_id=ANN,
    animated=True,
    available=False,
    managed=True,
    require_colons=False,
)
webhook = Webhook(
    source_guild_id=GUILD,
    source_channel_id=CATEGORY,
    id=971,
    guild_id=GUILD,
    channel_id=CHANNEL,
    name="Ann's builds",
    token_hash=b"\x00\x08",
    sealed_token=b"\x09\xff",
    avatar="w1",
    user_id=ANN,
    application_id=7,
    former_user_id=BOB,
    role_id=972,
    tag_id=973,
    outlives_creator=True,
    recovered_ids=(BOB, BOB),
)
feed = Feed(
    id=971,
    guild_id=GUILD,
    sealed_url=b"\x01\xfe",
    is_public=True,
    due_at_ms=1 << 41,
    checked_at_ms=1 << 40,
    succeeded_at_ms=1 << 39,
    failures=2,
    problem="not_found",
    etag='W/"a"',
    last_modified="Fri, 15 Jan 2027 08:00:00 GMT",
    digest=b"\x00\x02",
    seen=b"\x00\x03",
    public_parts="blog",
)
webhook_use = WebhookUse(webhook_id=971, used_at_ms=1 << 41)
interaction = Interaction(
    id=981,
    token_hash=b"\x00\x0a",
    application_id=application.id,
    channel_id=CHANNEL,
    user_id=ANN,
    record=b"[981,2,100]",
    message_id=982,
    loading=True,
    modal=b'{"title":"Gr\xc3\xbc\xc3\x9fe"}',
)
ephemeral_message = EphemeralMessage(
    id=982, application_id=application.id, channel_id=CHANNEL, user_id=ANN, record=b"\x01\x00"
)
sticker = Sticker(
    id=1009,
    guild_id=GUILD,
    name="hello",
    tags="👋",
    format_type=4,
    description="a hand",
    user_id=ANN,
    available=False,
)
emoji_image = EmojiImage(emoji_id=1004, data=b"GIF89a\x00\xff")
ann_avatar = Asset(
    path=f"guilds/{GUILD}/users/{ANN}/avatars",
    hash="a_0f",
    blob=b"\x05\xfa",
    type="gif",
    guild_id=GUILD,
    user_id=ANN,
    uploader_id=ANN,
    size=2,
)
role_icon = Asset(path=f"role-icons/{ROLE}", hash="i2", blob=b"\x05\xfb", type="png", role_id=ROLE)
dm_icon = Asset(path="channel-icons/1008", hash="i3", blob=b"\x05", type="png", channel_id=1008)
emoji_asset = Asset(path="emojis/1004", hash=None, blob=b"\x05", type="webp", emoji_id=1004)
sticker_asset = Asset(path="stickers/1009", hash=None, blob=b"\x06", type="gif", sticker_id=1009)
stored_file = StoredFile(
    reader_id=ANN,
    id=1005,
    channel_id=CHANNEL,
    blob=b"\x07\xf8",
    size=5,
    filename="a.png",
    content_type="image/png",
    message_id=501,
    user_id=ANN,
    title="Ä.png",
    scheduled_id=1009,
)
upload = PendingUpload(
    name="xyz",
    channel_id=CHANNEL,
    user_id=ANN,
    created_at_ms=1_760_000_000_006,
    filename="a b.png",
    size=6,
    blob=b"\x07\xf9",
    content_type="image/png",
    width=3,
    height=2,
    placeholder="AAAA",
    duration_ms=1500,
    animated=True,
    received_bytes=8,
    epoch=2,
)
upload_part = UploadPart(upload_name="xyz", start=4, blob=b"\x07\xfa")
ASSETS = [ann_avatar, role_icon, dm_icon, emoji_asset, sticker_asset]
ban = Ban(guild_id=GUILD, user_id=BOB, reason="spam", id=930, reason_shown=True)
invite = Invite(
    code="aB3",
    guild_id=GUILD,
    channel_id=CHANNEL,
    inviter_id=ANN,
    created_at_ms=1_760_000_000_002,
    max_age_s=60,
    max_uses=9,
    uses=1,
    temporary=True,
    role_ids=(ROLE,),
    streamer_id=ANN,
    targeted=True,
    guest=True,
)
guild_export = GuildExport(
    guild_id=GUILD,
    id=998,
    created_at_ms=1_760_000_000_008,
    status=3,
    messages=2,
    files=1,
    size_bytes=1 << 33,
)
harvest = Harvest(
    user_id=ANN,
    id=999,
    created_at_ms=1_760_000_000_009,
    status=3,
    completed_at_ms=1_760_000_000_010,
)
archive_consent = ArchiveConsent(guild_id=GUILD, user_id=ANN, choice="all")
departure = Departure(
    guild_id=GUILD,
    user_id=BOB,
    expelled=True,
    queued=True,
    mute=True,
    deaf=True,
    timeout_until_ms=1 << 42,
    demoted=True,
)
ban_sweep = BanSweep(guild_id=GUILD, user_id=BOB, oldest=1, newest=1 << 62, action_id=950)

kept_restriction = KeptRestriction(
    id=970,
    kind="thread_member",
    guild_id=GUILD,
    user_id=BOB,
    target_id=930,
    name="Café",
    backup="{}",
    kept="[]",
)
alert = Alert(key="disk", text="It is full.", remedy="Free it.", raised_at_ms=5, mailed_at_ms=6)
MAINTENANCE = [
    StoredSettings(id=1, revision=3, content=b"sealed"),
    StatisticsSample(step_s=60, slot=7, at_s=420, minutes=2, online=3, messages=4, in_voice=5,
            busy_permille=6, memory_bytes=1 << 33, free_bytes=1 << 42, lag_ms=9),
]  # fmt: skip
decision = Decision(
    message_id=501, channel_id=CHANNEL, guild_id=GUILD, at_ms=7, result="never", rule="read"
)
decisions = StoredDecisions(user_id=ANN, data=msgspec.msgpack.encode([decision]))
mail_address = EmailAddress(user_id=ANN, address=b"\x01\xff", hash=b"\x02\xfe", verified_at_ms=7)
queued_email = QueuedEmail(
    id=990, user_id=ANN, content=b"\x03\xfd", due_at_ms=8, expires_at_ms=9, tries=2
)
digest = Digest(user_id=ANN, sent_at_ms=10, message_id=991)
known_device = KnownDevice(user_id=ANN, hash=b"\x04\xfc", seen_at_ms=11)
MAIL = [mail_address, queued_email, digest, known_device]

passkey = Passkey(
    id=971,
    user_id=ANN,
    credential_id=b"\x05\xfb",
    public_key=b"\x06\xfa",
    sign_count=(1 << 32) - 1,
    domain="chat.example.org",
    name="Ann's phone",
    used_at_ms=12,
)
used_challenge = UsedChallenge(user_id=ANN, challenge=b"\x07\xf9", expires_at_ms=13)
identity = SsoIdentity(
    id=972,
    user_id=ANN,
    issuer="https://login.example.org",
    subject="a-1",
    refresh_token=b"sealed",
    sent_at_ms=1 << 41,
    unconfirmed_since_ms=1 << 40,
    locked=True,
    grants=("1/2",),
)
dm_card = DmCard(user_id=ANN, hash="c1", key="a2V5", recipient="age1ann", published_at_ms=1 << 41)
dm_key_file = DmKeyFile(
    user_id=ANN, card="c1", name="passkey-971", version=2, passkey_id=passkey.id, data=b"\x08\xf8"
)
SIGN_IN = [passkey, used_challenge, identity, dm_card, dm_key_file]

_GRANT: dict[str, Any] = {"user_id": ANN, "application_id": application.id, "scopes": ("openid",)}
authorization = Authorization(**_GRANT, created_at_ms=14)
authorization_code = AuthorizationCode(
    **_GRANT,
    hash=b"\x09\xf7",
    expires_at_ms=15,
    redirect_uri="https://a.example/b",
    nonce="n",
    redirect_named=False,
    challenge="c",
    guild_id=GUILD,
    permissions=1 << 52,
    installs=True,
    channel_id=CHANNEL,
    used=True,
)
access_token = AccessToken(
    **_GRANT, hash=b"\x0a\xf6", expires_at_ms=16, refresh_hash=b"\x0b\xf5", code_hash=b"\x09\xf7"
)
signing_key = SigningKey(id=973, private_key=b"\x0c\xf4")
OAUTH = [access_token, authorization_code, authorization, signing_key]
integration = Integration(
    guild_id=GUILD,
    application_id=application.id,
    bot_id=BOT,
    user_id=ANN,
    scopes=("bot",),
    is_cap_deferred=True,
)

device = StoredDevice(
    id=998,
    user_id=ANN,
    login=token.hash,
    provider="web_push",
    mark=b"\x08\xf8",
    address=b"\x08\xf9",
    key="BAB",
    auth=b"\x08\xfa",
    name="Firefox",
    created_at_ms=1_760_000_000_011,
)
outbox_entry = OutboxEntry(
    id=1 << 62,
    partition_id=5,
    operation="announce_commands",
    params={"guild_id": GUILD},
    body=b"\xc0",
)
receipt = Receipt(hash=b"\x01\xfe", fingerprint=b"\x02", at_ms=1 << 41, result="7")
stream_position = StreamPosition(user_id=ANN, generation=1 << 51, last_offset=3, at_ms=1 << 41)
login_code = LoginCode(
    login=token.hash,
    user_id=ANN,
    link_hash=b"\x06\xfa",
    code_hash=b"\x07\xf9",
    started_at_ms=12,
    address=b"\x08",
    token=b"\x09",
    device=b"\x0a",
    approved=True,
    transfer=b"\x0b\xf5",
)
security_event = SecurityEvent(
    id=974,
    user_id=ANN,
    type="app_authorized",
    detail="Wiki",
    target_id=300,
    session_id=975,
    os="Linux",
    platform="Firefox",
    alert=True,
    skeleton="wiki",
)
former_address = FormerAddress(
    id=976,
    user_id=ANN,
    link_hash=b"\x0d\xf3",
    address=b"\x0e",
    hash=b"\x0f",
    verified_at_ms=12,
    session_id=975,
)
guest_visit = GuestVisit(user_id=ANN, guild_id=GUILD, knock_id="0f3a", address=b"\x05\xfc")
voice_remote = VoiceRemote(
    id=997,
    user_id=ANN,
    login=token.hash,
    hash=b"\x05\xfb",
    name="Gaming PC",
    created_at_ms=12,
    expires_at_ms=13,
    mobile=True,
    sets_activity=True,
)
device_use = DeviceUse(device_id=998, sent_at_ms=1_760_000_000_012, fault="The key is wrong.")

command = ApplicationCommand(
    id=961,
    application_id=application.id,
    guild_id=GUILD,
    version=962,
    type=1,
    name="roll",
    description="Roll a die",
    name_localizations={"de": "würfeln"},
    description_localizations={"de": "Wirf einen Würfel"},
    options=(
        Option(type=10, name="n", description="Sides", choices=(Choice(name="6", value=6.5),)),
    ),
    default_member_permissions=1 << 52,
    dm_permission=False,
    contexts=(0, 1),
    integration_types=(0, 1),
    nsfw=True,
)
command_permissions = CommandPermissions(
    guild_id=GUILD,
    id=961,
    application_id=application.id,
    command_id=961,
    overwrites=(CommandOverwrite(ROLE, 1, permission=False),),
)
COMMANDS = [command_permissions, command]

ENTITIES: list[Struct] = [
    # The order is wrong on purpose: references come before the records that they refer to.
    *COMMANDS,
    *EVENTS,
    decisions,
    device_use,
    device,
    voice_remote,
    guest_visit,
    login_code,
    security_event,
    former_address,
    outbox_entry,
    stream_position,
    receipt,
    harvest,
    guild_export,
    ban_sweep,
    departure,
    archive_consent,
    *MEMBER_RECORDS,
    *AUTHORS,
    *MAIL,
    *SIGN_IN,
    *OAUTH,
    integration,
    *ASSETS,
    stored_file,
    upload,
    upload_part,
    *UNDOS,
    *IMPORTS,
    *WELCOMES,
    *REPORTS,
    *THREADS,
    invite,
    ban,
    emoji_image,
    emoji,
    sticker,
    *POLLS,
    webhook_use,
    feed,
    webhook,
    interaction,
    ephemeral_message,
    dismissed,
    page_entry,
    page_version,
    saved_message,
    scheduled_message,
    scheduled_login,
    roster,
    character,
    pin_ack,
    notification_settings,
    setting,
    note,
    friend,
    mention,
    read_state,
    ann_recipient,
    bob_recipient,
    dm,
    operator_log_entry,
    ann_member,
    bob_member,
    everyone,
    role,
    channel,
    category,
    guild,
    entry,
    operator_entry,
    alert,
    kept_restriction,
    *MAINTENANCE,
    application_emoji,
    request_log,
    application,
    reset_link,
    recovery_code,
    second_factor,
    account,
    token_use,
    token,
    credential,
    ann,
    bob,
    bot,
]


async def run_sql(directory: SqlMetadataStore, sql: str) -> None:
    """Run SQL for changes that no record type allows."""
    await directory._database.write(lambda c: c.execute(sql))


async def erase_guild(directory: SqlMetadataStore, deleted: Guild) -> None:
    """Delete a guild, and erase all its rows."""
    await directory.commit([], [deleted])
    while await directory.erase_guild_batch(deleted.id) is not None:
        pass


async def rows(directory: SqlMetadataStore) -> dict[str, list[tuple[object, ...]]]:
    """Return the rows of all tables that store records."""

    def read(connection: SqlConnection) -> dict[str, list[tuple[object, ...]]]:
        return {
            table.name: [
                tuple(row) for row in connection.all(f"SELECT * FROM {table.name} ORDER BY 1, 2")
            ]
            for table in TABLES
        }

    return await directory._database.read(read)


async def stored_entities(directory: SqlMetadataStore) -> list[Struct]:
    """Return the records of `ENTITIES` that still exist."""
    snapshot = await directory.guild(GUILD)
    found: list[Struct | None] = [
        await directory.credential(ANN),
        await directory.token(token.hash),
        await directory.bot_application(BOT),
        *await directory.list_application_emojis(application.id),
        await directory.get_request_log(application.id),
        await directory.account(ANN),
        await directory.second_factor(ANN),
    ]
    found += await directory.recovery_codes(ANN)
    found += await directory.one_time_links("reset")
    uses = await directory.token_uses(ANN)
    found += [TokenUse(hash=hash, used_at_ms=at) for hash, at in uses.items()]
    if snapshot:
        found += [snapshot.guild, *snapshot.channels.values(), *snapshot.roles.values()]
        found += snapshot.members.values()
        found += snapshot.emojis.values()
        found += snapshot.stickers.values()
        found += snapshot.webhooks.values()
        found += await directory.list_feeds(GUILD)
        used = await directory.get_webhook_uses(GUILD)
        found += [WebhookUse(webhook_id=id, used_at_ms=at) for id, at in used.items()]
    found += await directory.users([BOT, BOB, ANN, 7])
    found += await directory.audit_entries(GUILD, 100)
    found += await directory.read_states(ANN)
    found += await stored_threads(directory)
    found += await stored_polls(directory)
    counts = await directory.mention_counts(ANN, [ANN])
    found += await stored_reports(directory)
    found += [await directory.emoji_image(1004), *await directory.bans(GUILD, 10)]
    found += [await directory.asset(asset.path) for asset in ASSETS]
    found += [await directory.upload("xyz"), *await directory.message_files([501])]
    found += await directory.upload_parts("xyz")
    found += [*await stored_undos(directory), *await stored_imports(directory)]
    found += [*await directory.guild_invites(GUILD), *await stored_welcomes(directory)]
    for private in await directory.open_dms(ANN):
        found += [private.channel, *private.recipients]
        found += await directory.rosters(private.channel.id, 10)
    found += [*await directory.operator_log(10), *await directory.alerts()]
    found += await directory.kept_restrictions([kept_restriction.id])
    found += [
        *filter(None, [await directory.stored_settings()]),
        *await directory.statistics_samples(),
    ]
    found += [mention] if counts == {CHANNEL: 1} else []
    own = await directory.user_state(ANN)
    found += [*own.relationships, *own.notes, *own.settings, *own.notification_settings]
    found += [*own.pin_acks, *own.dismissed_mentions]
    found += [*await directory.saved_messages(ANN), *await stored_member_records(directory)]
    found += await stored_authors(directory)
    found += await directory.list_channel_pages(CHANNEL, 0, 10)
    found += await directory.list_page_versions(GUILD, 872)
    found += [await directory.get_command(961), *await directory.list_command_permissions(GUILD)]
    found += [await directory.get_interaction(981), await directory.get_ephemeral_message(982)]
    found += await directory.scheduled_messages(ANN)
    found += await directory.characters(ANN)
    found += [
        *await directory.scheduled_logins(ANN),
        *await directory.list_departures(GUILD, [BOB]),
    ]
    found += await stored_events(directory)
    found += await directory.guild_exports()
    found += [*await directory.harvests(), *await directory.ban_sweeps()]
    if last := await directory.list_decisions(ANN):
        found.append(StoredDecisions(user_id=ANN, data=msgspec.msgpack.encode(last)))
    found += [await directory.get_email_address(ANN), await directory.get_last_digest(ANN)]
    found += [*await directory.list_due_emails(8, 10), *await directory.list_known_devices(ANN)]
    found += [*await directory.passkeys(ANN), *await directory.identities(ANN)]
    found += await directory.used_challenges(ANN)
    found += [*await directory.dm_cards(ANN), *await directory.dm_key_files(ANN)]
    found += [*await directory.list_authorizations(ANN), *await directory.list_signing_keys()]
    found += await directory.list_authorization_codes(ANN, application.id)
    found += await directory.list_access_tokens(ANN, application.id)
    found += await directory.list_integrations(application.id)
    found += await directory.voice_remotes(ANN)
    found += await directory.list_guest_visits()
    found += await directory.list_login_codes(13)
    found += await directory.security_events(ANN, 1000, 10)
    found += await directory.former_addresses(ANN)
    found += [
        ArchiveConsent(guild_id=int(row.guild_id), user_id=ANN, choice=row.choice)
        for row in await directory.archive_consents(ANN)
        if row.choice != "new"
    ]
    found += [*await directory.outbox_entries(), *await directory.stream_positions([ANN])]
    found += filter(None, [await directory.receipt(receipt.hash)])
    found += [*await directory.list_devices(ANN), *(await directory.get_device_uses(ANN)).values()]
    return [entity for entity in found if entity is not None]


def has_same_items(one: Iterable[Struct], other: Iterable[Struct]) -> bool:
    """Return whether two lists are equal in any order. Booleans must be booleans."""
    return sorted(map(repr, one)) == sorted(map(repr, other))
