"""The sounds of a guild, and playing them in voice (Discord reference, "Soundboard resource")."""

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.assets import keep
from hearth.actions.messages.automod import screen_texts
from hearth.actions.messages.expressions import ExpressionRules
from hearth.core.default_sounds import DEFAULT_SOUNDS
from hearth.core.emoji import spelled
from hearth.core.errors import (
    EFFECT_OUTSIDE_VOICE,
    EFFECT_WHILE_SILENCED,
    MAX_SOUNDS,
    UNKNOWN_SOUND,
    WRONG_CHANNEL_TYPE,
    Refused,
    invalid_form,
)
from hearth.core.events.sounds import SoundCreated, SoundDeleted, SoundPlayed, SoundUpdated
from hearth.core.images import data_uri_size, parse_data_uri
from hearth.core.limits import Rate
from hearth.core.media import HEAD_BYTES, sound_type
from hearth.core.models.assets import Asset
from hearth.core.models.audit import AuditAction
from hearth.core.models.channels import ChannelType
from hearth.core.models.sounds import (
    FULL_VOLUME,
    LONGEST_SOUND_MS,
    MOST_SOUND_BYTES,
    MOST_SOUNDS,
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
from hearth.core.operations import operation
from hearth.core.patch import Change, changes
from hearth.core.permissions import P
from hearth.world.scopes import Audit, InChannel, InGuild, SignedIn
from hearth.world.world import World

PATH = "/guilds/{guild_id}/soundboard-sounds"

SOUNDS = ExpressionRules[Sound](all_of=lambda snapshot: snapshot.sounds, unknown=UNKNOWN_SOUND)


@operation("GET", "/soundboard-default-sounds")
async def get_soundboard_default_sounds(here: SignedIn) -> list[SoundObject]:
    """The sounds that everybody can play."""
    return [sound_object(each) for each in DEFAULT_SOUNDS.values()]


@operation("GET", PATH, anywhere=True)
async def list_guild_soundboard_sounds(here: InGuild) -> SoundsObject:
    """The guild's sounds. Their creators are shown to people who manage sounds."""
    return SoundsObject(await _shown(here, *here.snapshot.sounds.values()))


@operation("GET", f"{PATH}/{{sound_id}}", anywhere=True)
async def get_guild_soundboard_sound(here: InGuild, sound_id: int) -> SoundObject:
    """One sound. Its creator is shown to people who manage sounds."""
    return (await _shown(here, SOUNDS.get(here, sound_id)))[0]


@operation("POST", PATH, needs=P.CREATE_GUILD_EXPRESSIONS, commits=True, status=201)
async def create_guild_soundboard_sound(here: InGuild, body: SoundCreate) -> SoundObject:
    """Create a sound from an MP3, Ogg or WAV file of up to 512 KiB and 5.2 seconds."""
    if len(here.snapshot.sounds) >= MOST_SOUNDS:
        raise Refused(MAX_SOUNDS)
    user_id = here.who.user_id or None
    blank = Sound(id=here.world.make_id(), guild_id=here.guild.id, name=body.name, user_id=user_id)
    sound = _with_fields(here, blank, body)
    await screen_texts(here, None, sound.name)
    await here.commit(
        save=[sound],
        beside=[await _file(here.world, sound, body.sound)],
        audit=[_audit(AuditAction.SOUNDBOARD_SOUND_CREATE, None, sound)],
        tell=[SoundCreated(sound)],
    )
    return (await _shown(here, sound))[0]


@operation("PATCH", f"{PATH}/{{sound_id}}", commits=True)
async def update_guild_soundboard_sound(
    here: InGuild, sound_id: int, body: SoundPatch
) -> SoundObject:
    """Change a sound's name, volume or emoji."""
    before = SOUNDS.get_to_change(here, sound_id)
    after = _with_fields(here, replace(before, name=body.name or before.name), body)
    if after != before:
        await screen_texts(here, None, after.name, old=[before.name])
        audit = _audit(AuditAction.SOUNDBOARD_SOUND_UPDATE, before, after)
        await here.commit(save=[after], audit=[audit], tell=[SoundUpdated(after)])
    return (await _shown(here, after))[0]


@operation("DELETE", f"{PATH}/{{sound_id}}", commits=True)
async def delete_guild_soundboard_sound(here: InGuild, sound_id: int) -> None:
    """Delete a sound and its file."""
    sound = SOUNDS.get_to_change(here, sound_id)
    await here.commit(
        delete=[sound, Asset(path=sound.path, hash=None, blob=b"", type="")],
        audit=[_audit(AuditAction.SOUNDBOARD_SOUND_DELETE, sound, None)],
        tell=[SoundDeleted(sound)],
    )


@operation(
    "POST",
    "/channels/{channel_id}/send-soundboard-sound",
    needs=P.SPEAK | P.USE_SOUNDBOARD,
    rate=Rate(5, per=10),
)
async def send_soundboard_sound(here: InChannel, body: SoundSend) -> None:
    """Play a sound in the voice channel that you are in."""
    if here.channel.type != ChannelType.GUILD_VOICE:
        raise Refused(WRONG_CHANNEL_TYPE)
    state, member = here.snapshot.voice_states.get(here.who.user_id), here.member
    if state is None or member is None or state.channel_id != here.channel.id:
        raise Refused(EFFECT_OUTSIDE_VOICE)
    if member.mute or member.deaf or state.self_deaf or state.suppress:
        raise Refused(EFFECT_WHILE_SILENCED)
    sound = DEFAULT_SOUNDS.get(body.sound_id) or here.snapshot.sounds.get(body.sound_id)
    sound = sound or await _external(here, body)
    here.tell([SoundPlayed(here.channel.id, member.user_id, sound)])


async def _external(here: InChannel, body: SoundSend) -> Sound:
    """Return a sound of another guild of the caller."""
    # This may be a copy of a home that another process owns. It is only read.
    other = (await here.world.home(body.source_guild_id)).snapshot if body.source_guild_id else None
    if other is None or not other.admits(here.who.user_id) or body.sound_id not in other.sounds:
        raise Refused(UNKNOWN_SOUND)
    here.require(P.USE_EXTERNAL_SOUNDS)
    return other.sounds[body.sound_id]


def _with_fields(here: InGuild, sound: Sound, body: SoundFields) -> Sound:
    """Return a sound with the volume and the emoji of a request. It has one emoji at most."""
    if body.volume is not UNSET:
        volume = 1 if body.volume is None else body.volume
        sound = replace(sound, volume_ppm=round(volume * FULL_VOLUME))
    if body.emoji_id:
        if body.emoji_id != sound.emoji_id and body.emoji_id not in here.snapshot.emojis:
            raise invalid_form((("emoji_id",), "EMOJI_INVALID", "The guild has no such emoji."))
        return replace(sound, emoji_id=body.emoji_id, emoji_name=None)
    if body.emoji_name:
        name = spelled(body.emoji_name)
        if name is None:
            raise invalid_form((("emoji_name",), "EMOJI_INVALID", "Expected a Unicode emoji."))
        return replace(sound, emoji_id=None, emoji_name=name)
    return replace(
        sound,
        emoji_id=sound.emoji_id if body.emoji_id is UNSET else None,
        emoji_name=sound.emoji_name if body.emoji_name is UNSET else None,
    )


async def _file(world: World, sound: Sound, data_uri: str) -> Asset:
    """Store the file of a data URI; return the row that the commit has to save."""
    invalid = invalid_form(
        (("sound",), "SOUND_INVALID", "Expected a data URI of an MP3, Ogg or WAV file.")
    )
    if data_uri_size(data_uri) > MOST_SOUND_BYTES:
        text = f"File cannot be larger than {MOST_SOUND_BYTES / 1024:.1f} kb."
        raise invalid_form((("sound",), "BINARY_TYPE_MAX_SIZE", text))
    data = parse_data_uri(data_uri)
    kind = None if data is None else sound_type(data[:HEAD_BYTES])
    if data is None or kind is None or kind not in SOUND_TYPES:
        raise invalid
    blob = await keep(world, data)
    content = await world.pictures.measure(blob.hash)
    if content is None or content.duration_ms is None:
        raise invalid
    if content.duration_ms > LONGEST_SOUND_MS:
        text = f"A sound can be up to {LONGEST_SOUND_MS / 1000} seconds long."
        raise invalid_form((("sound",), "SOUND_TOO_LONG", text))
    return Asset(path=sound.path, hash=None, blob=blob.hash, type=kind, guild_id=sound.guild_id)


def _audit(action: AuditAction, before: Sound | None, after: Sound | None) -> Audit:
    found = changes(before, after, ["name", "volume", "emoji_name"])
    for each in changes(before, after, ["emoji_id", "user_id"]):
        found.append(Change(each.key, each.old and str(each.old), each.new and str(each.new)))
    sound = after or before
    return Audit(action, sound and sound.id, found)


async def _shown(here: InGuild, *sounds: Sound) -> list[SoundObject]:
    creators = await SOUNDS.creators(here, sounds)
    return [sound_object(each, creators.get(each.user_id or 0)) for each in sounds]
