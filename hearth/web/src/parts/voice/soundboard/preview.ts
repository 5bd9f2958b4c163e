// Plays a soundboard sound for this user alone.
import { voice } from "../../../i18n/voice.ts";
import { playFile } from "../../../store/voice/soundboard.ts";
import { say } from "../../../ui/toast.tsx";

export function previewSound(source: string | Blob, volume: number): void {
  playFile(source, volume).catch(() => say(voice.unplayable, true));
}
