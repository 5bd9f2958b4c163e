// Plays the sounds of the soundboard that arrive in the person's voice channel. The voice panel loads this file.
import { createSignal } from "solid-js";
import type { Id, Sound } from "../../core/api/types.ts";
import { addStore } from "../index.ts";
import { remembered } from "../shell/kept.ts";
import { isBlocked } from "../users/relationships.ts";
import { myVoice, own } from "./voice.ts";
import { speaker, volumeOf } from "./voiceDevice.ts";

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
const playing = new Map<string, HTMLAudioElement>();

export const soundUrl = (soundId: Id): string => `/cdn/soundboard-sounds/${soundId}`;

/** Play a file on this device, at a volume from 0 to 1. */
export function playFile(url: string, volume: number, by = ""): void {
  playing.get(by)?.pause();
  const loudness = Math.min(1, (volume * boardVolume()) / 100);
  // Where a page cannot set the volume, it can still be silent.
  if (loudness <= 0) return;
  const audio = new Audio(url);
  audio.volume = loudness;
  playing.set(by, audio);
  const stop = () => {
    audio.pause();
    if (playing.get(by) === audio) playing.delete(by);
  };
  // If the speaker is gone, the default plays.
  if (speaker() && "setSinkId" in audio) void audio.setSinkId(speaker()).catch(() => {});
  void audio.play().then(() => setTimeout(stop, LONGEST_MS), stop);
}

addStore({
  reducers: {
    VOICE_CHANNEL_EFFECT_SEND(d: { channel_id: Id; user_id: Id; sound_id: Id; sound_volume: number }) {
      if (d.channel_id !== own.channelId || own.phase !== "connected") return;
      const played = setLastPlayed({ userId: d.user_id, soundId: d.sound_id });
      setTimeout(() => lastPlayed() === played && setLastPlayed(), NAMED_MS);
      if (own.selfDeaf || myVoice()?.deaf || isBlocked(d.user_id)) return;
      playFile(soundUrl(d.sound_id), (d.sound_volume * volumeOf(d.user_id)) / 100, d.user_id);
    },
  },
});
