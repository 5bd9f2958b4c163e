// Unsent voice messages, by channel. They are kept in memory while their composer is closed.
import { createStore } from "solid-js/store";
import type { Id } from "../../core/api/types.ts";
import { channels } from "../guilds/channels.ts";

interface VoiceDraft {
  recorded: Promise<{ file: File; seconds: number; waveform: string }>;
  /** Whether the notice of a public archive was shown throughout. */
  consent: boolean;
}

export const [voiceDrafts, setVoiceDrafts] = createStore<Record<Id, VoiceDraft | undefined>>({});

/** Return whether a reload would lose a recording that the user can still reach. */
export const hasVoiceDrafts = (): boolean => Object.keys(voiceDrafts).some((id) => channels[id]);
