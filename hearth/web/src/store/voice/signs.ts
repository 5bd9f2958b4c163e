// The source of every microphone and headphones sign, and of its label.
import type { VoiceState } from "../../core/api/types.ts";
import { voice as text } from "../../i18n/voice.ts";
import { hearingRestriction, speakingRestriction } from "./restriction.ts";
import { currentVoice, isInCall, own } from "./voice.ts";
import { deafened, muted, volumeOf } from "./voiceDevice.ts";

/** The state of the user's own microphone or headphones. */
export interface OwnSign {
  /** Whether the user has turned it off. */
  isChosen: boolean;
  /** Why it is off whatever the user chooses, or "". */
  restriction: string;
}

/** Return the user's choice as the call has applied it. Without a call, this is the choice for the next one. */
function appliedFlags(): { isMuted: boolean; isDeaf: boolean } {
  if (isInCall()) return { isMuted: own.selfMute, isDeaf: own.selfDeaf };
  const voice = currentVoice();
  return voice ? { isMuted: voice.self_mute, isDeaf: voice.self_deaf } : { isMuted: muted(), isDeaf: deafened() };
}

export function microphoneSign(): OwnSign {
  const { isMuted, isDeaf } = appliedFlags();
  return { isChosen: isMuted || isDeaf, restriction: speakingRestriction() };
}

export function headphonesSign(): OwnSign {
  return { isChosen: appliedFlags().isDeaf, restriction: hearingRestriction() };
}

/** A sign beside a name, in a list or on a tile. */
export interface Mark {
  icon: "micOff" | "earsOff" | "volumeOff";
  label: string;
  isByModerator?: true;
}

export function marksOf(voice: VoiceState): Mark[] {
  const marks: Mark[] = [];
  if (voice.mute) marks.push({ icon: "micOff", label: text.people.mutedByModerator, isByModerator: true });
  // Deafening yourself includes the mute, so its mark is enough.
  else if (voice.suppress || (voice.self_mute && !voice.self_deaf)) marks.push({ icon: "micOff", label: text.people.muted });
  if (voice.deaf) marks.push({ icon: "earsOff", label: text.people.deafenedByModerator, isByModerator: true });
  else if (voice.self_deaf) marks.push({ icon: "earsOff", label: text.people.deafened });
  if (volumeOf(voice.user_id) === 0) marks.push({ icon: "volumeOff", label: text.people.mutedForYou });
  return marks;
}
