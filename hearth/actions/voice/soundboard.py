"""Soundboard management and playback (Discord reference, "Soundboard resource")."""

from functools import partial

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.automod import screen_texts
from hearth.actions.messages.expressions.base import ExpressionRules
from hearth.actions.messages.files.assets import as_chunks, charge_asset
from hearth.core.errors import (
    EFFECT_OUTSIDE_VOICE,
    EFFECT_WHILE_SILENCED,
    MAX_SOUNDS,
    UNKNOWN_SOUND,
    WRONG_CHANNEL_TYPE,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import ChannelType
from hearth.core.idempotency import Action
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.files.images import data_uri_size, parse_data_uri
from hearth.core.messages.files.media_headers import HEAD_BYTES, sniff_audio_type
from hearth.core.messages.limits import require_free_slot
from hearth.core.operations import operation
from hearth.core.patch import FieldChange, diff_fields
from hearth.core.permissions import P
from hearth.core.ports.errors import StorageError
from hearth.core.rate_limits import Rate
from hearth.core.text.emoji import normalize_emoji
from hearth.core.voice.default_sounds import DEFAULT_SOUNDS
from hearth.core.voice.events import SoundCreated, SoundDeleted, SoundPlayed, SoundUpdated
from hearth.core.voice.soundboard import (
    FULL_VOLUME,
    MAX_SOUND_BYTES,
    MAX_SOUND_DURATION_MS,
    SOUND_TYPES,
    Sound,
    SoundCreate,
    SoundFields,
    SoundObject,
    SoundPatch,
    SoundSend,
    SoundsObject,
    sound_object,
)
from hearth.runtime.refetch import refetch
from hearth.runtime.scopes import AuditDraft, ChannelScope, GuildScope, UserScope
from hearth.util.outside_lock import outside_lock

PATH = "/guilds/{guild_id}/soundboard-sounds"

SOUNDS = ExpressionRules[Sound](
    get_all=lambda snapshot: snapshot.sounds, not_found_error=UNKNOWN_SOUND
)


@operation("GET", "/soundboard-default-sounds")
async def get_soundboard_default_sounds(scope: UserScope) -> list[SoundObject]:
    """Return the default sounds, which everyone can play."""
    return [sound_object(sound) for sound in DEFAULT_SOUNDS.values()]


@operation("GET", PATH, runs_on="any_worker")
async def list_guild_soundboard_sounds(scope: GuildScope) -> SoundsObject:
    """Return a guild's sounds. Creators are included if you can manage sounds."""
    return SoundsObject(await _render_sounds(scope, *scope.snapshot.sounds.values()))


@operation("GET", f"{PATH}/{{sound_id}}", runs_on="any_worker")
async def get_guild_soundboard_sound(scope: GuildScope, sound_id: int) -> SoundObject:
    """Return a sound. Its creator is included if you can manage sounds."""
    return (await _render_sounds(scope, SOUNDS.get(scope, sound_id)))[0]


@operation(
    "POST",
    PATH,
    needs=P.CREATE_GUILD_EXPRESSIONS,
    lock="call",
    status=201,
    retry=refetch(Sound, get_guild_soundboard_sound),
)
async def create_guild_soundboard_sound(scope: GuildScope, body: SoundCreate) -> SoundObject:
    """Create a sound from an MP3, Ogg or WAV file of up to 512 KiB and 5.2 seconds."""
    require_free_slot(len(scope.snapshot.sounds), scope.runtime.settings.limits.sounds, MAX_SOUNDS)
    user_id = scope.caller.user_id or None
    blank = Sound(
        id=scope.runtime.make_id(), guild_id=scope.guild.id, name=body.name, user_id=user_id
    )
    sound = _with_fields(scope, blank, body)
    await screen_texts(scope, None, sound.name)
    await scope.commit(
        save=[sound],
        store_only=[await _store_file(scope, sound, body.sound)],
        audit=[_audit(AuditAction.SOUNDBOARD_SOUND_CREATE, None, sound)],
        events=[SoundCreated(sound)],
    )
    return (await _render_sounds(scope, sound))[0]


@operation("PATCH", f"{PATH}/{{sound_id}}", lock="call")
async def update_guild_soundboard_sound(
    scope: GuildScope, sound_id: int, body: SoundPatch
) -> SoundObject:
    """Change a sound's name, volume or emoji."""
    before = SOUNDS.get_editable(scope, sound_id)
    after = _with_fields(scope, replace(before, name=body.name or before.name), body)
    if after != before:
        await screen_texts(scope, None, after.name, old=[before.name])
        audit = _audit(AuditAction.SOUNDBOARD_SOUND_UPDATE, before, after)
        await scope.commit(save=[after], audit=[audit], events=[SoundUpdated(after)])
    return (await _render_sounds(scope, after))[0]


@operation("DELETE", f"{PATH}/{{sound_id}}", lock="call")
async def delete_guild_soundboard_sound(scope: GuildScope, sound_id: int) -> None:
    """Delete a sound and its file."""
    sound = SOUNDS.get_editable(scope, sound_id)
    await scope.commit(
        delete=[sound, Asset(path=sound.path, hash=None, blob=b"", type="")],
        audit=[_audit(AuditAction.SOUNDBOARD_SOUND_DELETE, sound, None)],
        events=[SoundDeleted(sound)],
    )


@operation(
    "POST",
    "/channels/{channel_id}/send-soundboard-sound",
    needs=P.SPEAK | P.USE_SOUNDBOARD,
    rate=Rate(5, per=10),
    retry=Action(),
)
async def send_soundboard_sound(scope: ChannelScope, body: SoundSend) -> None:
    """Play a sound in the voice channel that you are in."""
    if scope.channel.type != ChannelType.GUILD_VOICE:
        raise ApiError(WRONG_CHANNEL_TYPE)
    state = scope.snapshot.voice_states.get(scope.caller.user_id)
    if state is None or state.channel_id != scope.channel.id:
        raise ApiError(EFFECT_OUTSIDE_VOICE)
    member = scope.get_member(state.user_id)
    if member.mute or member.deaf or state.self_deaf or state.suppress:
        raise ApiError(EFFECT_WHILE_SILENCED)
    sound = DEFAULT_SOUNDS.get(body.sound_id) or scope.snapshot.sounds.get(body.sound_id)
    sound = sound or await _get_external_sound(scope, body)
    scope.publish([SoundPlayed(scope.channel.id, member.user_id, sound)])


async def _get_external_sound(scope: ChannelScope, body: SoundSend) -> Sound:
    """Return a sound from another guild that the caller belongs to."""
    source_id, members = body.source_guild_id or 0, [scope.caller.user_id]
    other = (await scope.runtime.load_aggregate(source_id, members=members)).snapshot
    if (
        other is None
        or not other.can_access(scope.caller.user_id)
        or body.sound_id not in other.sounds
    ):
        raise ApiError(UNKNOWN_SOUND)
    scope.require(P.USE_EXTERNAL_SOUNDS)
    return other.sounds[body.sound_id]


def _with_fields(scope: GuildScope, sound: Sound, body: SoundFields) -> Sound:
    """Apply a request's volume and emoji. A sound has at most one emoji."""
    if body.volume is not UNSET:
        volume = 1 if body.volume is None else body.volume
        sound = replace(sound, volume_ppm=round(volume * FULL_VOLUME))
    if body.emoji_id:
        if body.emoji_id != sound.emoji_id and body.emoji_id not in scope.snapshot.emojis:
            raise invalid_form((("emoji_id",), "EMOJI_INVALID", "The guild has no such emoji."))
        return replace(sound, emoji_id=body.emoji_id, emoji_name=None)
    if body.emoji_name:
        name = normalize_emoji(body.emoji_name)
        if name is None:
            raise invalid_form((("emoji_name",), "EMOJI_INVALID", "Expected a Unicode emoji."))
        return replace(sound, emoji_id=None, emoji_name=name)
    return replace(
        sound,
        emoji_id=sound.emoji_id if body.emoji_id is UNSET else None,
        emoji_name=sound.emoji_name if body.emoji_name is UNSET else None,
    )


async def _store_file(scope: GuildScope, sound: Sound, data_uri: str) -> Asset:
    """Store the file of a data URI; return the row that the commit has to save."""
    invalid = invalid_form(
        (("sound",), "SOUND_INVALID", "Expected a data URI of an MP3, Ogg or WAV file.")
    )
    if data_uri_size(data_uri) > MAX_SOUND_BYTES:
        text = f"File cannot be larger than {MAX_SOUND_BYTES / 1024:.1f} kb."
        raise invalid_form((("sound",), "BINARY_TYPE_MAX_SIZE", text))
    data = parse_data_uri(data_uri)
    kind = None if data is None else sniff_audio_type(data[:HEAD_BYTES])
    if data is None or kind is None or kind not in SOUND_TYPES:
        raise invalid
    store = partial(scope.runtime.images.store, as_chunks(data), len(data))
    try:
        blob, content = await outside_lock("sound", store)
    except InvalidImageError:
        raise invalid from None
    except StorageError as error:
        raise error.to_api_error() from error
    if content is None or content.duration_ms is None:
        raise invalid
    if content.duration_ms > MAX_SOUND_DURATION_MS:
        text = f"A sound can be up to {MAX_SOUND_DURATION_MS / 1000} seconds long."
        raise invalid_form((("sound",), "SOUND_TOO_LONG", text))
    asset = Asset(path=sound.path, hash=None, blob=blob.hash, type=kind, guild_id=sound.guild_id)
    return await charge_asset(scope, asset, blob.size)


def _audit(action: AuditAction, before: Sound | None, after: Sound | None) -> AuditDraft:
    changes = diff_fields(before, after, ["name", "volume", "emoji_name"])
    for change in diff_fields(before, after, ["emoji_id", "user_id"]):
        changes.append(
            FieldChange(change.key, change.old and str(change.old), change.new and str(change.new))
        )
    sound = after or before
    return AuditDraft(action, sound and sound.id, changes)


async def _render_sounds(scope: GuildScope, *sounds: Sound) -> list[SoundObject]:
    creators = await SOUNDS.load_creators(scope, sounds)
    return [sound_object(sound, creators.get(sound.user_id or 0)) for sound in sounds]
