// Lists, creates, changes, deletes and plays the sounds of the soundboard.
import { request } from "../../api/client.ts";
import type { Id, Sound } from "../../core/api/types.ts";
import { soundboard } from "../../i18n/soundboard.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { defaultSounds, setDefaultSounds } from "../../store/voice/soundboard.ts";
import { newKey } from "../../api/idempotency.ts";
import { requireUniqueName } from "../messages/uniqueName.ts";

export type SoundForm = Pick<Sound, "name" | "volume" | "emoji_id" | "emoji_name">;

const path = (guildId: Id) => `/guilds/${guildId}/soundboard-sounds`;

export async function loadDefaultSounds(): Promise<void> {
  if (!defaultSounds().length) setDefaultSounds(await request<Sound[]>("GET", "/soundboard-default-sounds"));
}

/** Return a guild's sounds. People who can create sounds also get the creator of each. */
export async function listSounds(guildId: Id): Promise<(Sound & { id: Id })[]> {
  return (await request<{ items: Sound[] }>("GET", path(guildId))).items.map((one) => ({ ...one, id: one.sound_id }));
}

export async function createSound(guildId: Id, form: SoundForm, file: Blob): Promise<void> {
  requireUniqueName(form.name, guilds[guildId]?.sounds ?? []);
  const bytes = new Uint8Array(await file.arrayBuffer());
  // The server reads the type from the bytes.
  const sound = `data:application/octet-stream;base64,${btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""))}`;
  await request("POST", path(guildId), { body: { ...form, sound } });
}

export async function changeSound(guildId: Id, soundId: Id, form: Partial<SoundForm>): Promise<void> {
  if (form.name) requireUniqueName(form.name, guilds[guildId]?.sounds?.filter((one) => one.sound_id !== soundId) ?? []);
  await request("PATCH", `${path(guildId)}/${soundId}`, { body: form });
}

export async function deleteSound(guildId: Id, soundId: Id): Promise<void> {
  await request("DELETE", `${path(guildId)}/${soundId}`);
}

/** Play a sound for everyone in a voice channel. The person hears it when its event arrives. */
export async function sendSound(channelId: Id, sound: Sound): Promise<void> {
  // A sound that waited for the limit would come at the wrong moment.
  const limited = () => {
    throw new Error(soundboard.tooMany);
  };
  // Each press is meant to play.
  await request("POST", `/channels/${channelId}/send-soundboard-sound`, { key: newKey(), body: { sound_id: sound.sound_id, source_guild_id: sound.guild_id }, limited });
}
