// Plays the sounds of the soundboard that arrive in the person's voice channel. The voice panel loads this file.
import { createSignal } from "solid-js";
import type { Id, Sound } from "../../core/api/types.ts";
import { voice } from "../../i18n/voice.ts";
import { playClip } from "../../voice/playback/clip.ts";
import { addStore } from "../index.ts";
import { remembered } from "../shell/kept.ts";
import { isBlocked } from "../users/relationships.ts";
import { myVoice, own } from "./voice.ts";
import { outputVolume, speaker, volumeOf } from "./voiceDevice.ts";
import { setNotice } from "./voiceRoom.ts";

/** Maximum length of a sound. A file can be longer than its header says. */
export const LONGEST_MS = 5200;
/** Time for which the voice panel names the person who played a sound. */
const NAMED_MS = 5000;

/** The volume of the soundboard on this device, in percent. */
export const [boardVolume, setBoardVolume] = remembered<number>("voice.soundboard", 70);
export const [defaultSounds, setDefaultSounds] = createSignal<Sound[]>([]);

const [lastPlayed, setLastPlayed] = createSignal<{ userId: Id; soundId: Id }>();
export { lastPlayed };

/** The sound that each person plays. Their next sound ends it. "" is the preview. */
const playing = new Map<string, AbortController>();

export const soundUrl = (soundId: Id): string => `/cdn/soundboard-sounds/${soundId}`;

/** Play a file on this device, at a volume from 0 to 1. */
export async function playFile(source: string | Blob, volume: number, by = ""): Promise<void> {
  playing.get(by)?.abort();
  const loudness = Math.min(1, (volume * boardVolume() * outputVolume()) / 10_000);
  if (loudness <= 0) return;
  const controller = new AbortController();
  playing.set(by, controller);
  await playClip({ source, volume: loudness, speaker: speaker(), maxMs: LONGEST_MS, signal: controller.signal });
}

addStore({
  reducers: {
    VOICE_CHANNEL_EFFECT_SEND(d: { channel_id: Id; user_id: Id; sound_id: Id; sound_volume: number }) {
      if (d.channel_id !== own.channelId || own.phase !== "connected") return;
      const played = setLastPlayed({ userId: d.user_id, soundId: d.sound_id });
      setTimeout(() => lastPlayed() === played && setLastPlayed(), NAMED_MS);
      if (own.selfDeaf || myVoice()?.deaf || isBlocked(d.user_id)) return;
      playFile(soundUrl(d.sound_id), (d.sound_volume * volumeOf(d.user_id)) / 100, d.user_id).catch(() => setNotice(voice.unplayable));
    },
  },
});
