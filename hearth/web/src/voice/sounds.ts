// Short synthetic sounds for joining, leaving, muting, calls and messages.
import { wakeEffects } from "./playback/effects.ts";

type Note = [hertz: number, atS: number, lastsS: number];

const NOTES: Record<Sound, Note[]> = {
  join: [[440, 0, 0.12], [587, 0.09, 0.2]],
  leave: [[587, 0, 0.12], [440, 0.09, 0.2]],
  mute: [[330, 0, 0.1]],
  unmute: [[494, 0, 0.1]],
  // These two wait for the join or leave sound that usually comes with them.
  encrypted: [[523, 0.4, 0.1], [784, 0.5, 0.1], [1047, 0.6, 0.25]],
  unencrypted: [[622, 0.4, 0.16], [440, 0.58, 0.16], [311, 0.76, 0.4]],
  message: [[740, 0, 0.09], [988, 0.07, 0.16]],
  mention: [[659, 0, 0.1], [880, 0.08, 0.1], [1175, 0.16, 0.26]],
  knock: [[392, 0, 0.09], [392, 0.16, 0.09], [523, 0.32, 0.2]],
  ring: [[523, 0, 0.25], [659, 0.2, 0.25], [784, 0.4, 0.45]],
};

export type Sound = "join" | "leave" | "mute" | "unmute" | "encrypted" | "unencrypted" | "message" | "mention" | "knock" | "ring";

/** Loudness of a note at full volume. */
const PEAK = 0.09;

/** Play a sound at a volume from 0 to 2. It is silent if the browser needs a click first. */
export async function play(sound: Sound, speaker: string, volume = 1): Promise<void> {
  const context = volume > 0 && (await wakeEffects(speaker));
  if (!context) return;
  const begin = context.currentTime + 0.02;
  for (const [hertz, atS, lastsS] of NOTES[sound]) {
    const tone = new OscillatorNode(context, { type: "sine", frequency: hertz });
    const loud = new GainNode(context, { gain: 0 });
    loud.gain.setValueAtTime(0, begin + atS);
    loud.gain.linearRampToValueAtTime(PEAK * volume, begin + atS + 0.015);
    loud.gain.exponentialRampToValueAtTime(0.005 * PEAK * volume, begin + atS + lastsS);
    tone.connect(loud).connect(context.destination);
    tone.start(begin + atS);
    tone.stop(begin + atS + lastsS);
  }
}
