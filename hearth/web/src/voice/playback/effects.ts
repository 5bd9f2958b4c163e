// The context for sounds that no gesture starts: alerts, the ringtone, call sounds and the soundboard.
// WebKit starts a context only right after a gesture, but lets one that has run resume at any time.
import { GESTURES } from "./resume.ts";

/** A sound that can't start within this time is dropped, so that a later click doesn't release a backlog. */
const START_TIMEOUT_MS = 2_000;
/** Longer than any effect. A running context keeps the audio hardware awake. */
const IDLE_MS = 7_000;

let current: (AudioContext & { setSinkId?(id: string): Promise<void> }) | undefined;
let isUnlocked = false;
let wasInterrupted = false;
let idleTimer: ReturnType<typeof setTimeout> | undefined;

function createContext(): AudioContext {
  const context = new AudioContext();
  isUnlocked = wasInterrupted = false;
  context.onstatechange = () => {
    if (context === current && context.state === "interrupted") wasInterrupted = true;
  };
  return context;
}

/** Return whether an effect would be audible now. */
export const canPlayEffects = (): boolean => isUnlocked && current?.state !== "interrupted";

/** Return the running context, or null if the browser keeps it silent. */
export async function wakeEffects(speaker?: string): Promise<AudioContext | null> {
  if (!("AudioContext" in globalThis)) return null;
  current ??= createContext();
  const context = current;
  // Resuming during an interruption can freeze the context.
  if (context.state === "interrupted") return null;
  // If the speaker is gone, the default plays.
  if (speaker !== undefined) context.setSinkId?.(speaker).catch(() => {});
  const resumed = context.resume().then(() => {
    isUnlocked = true;
    clearTimeout(idleTimer);
    idleTimer = setTimeout(() => void context.suspend().catch(() => {}), IDLE_MS);
  });
  // A refused `resume` never settles.
  await Promise.race([resumed.catch(() => {}), new Promise((resolve) => setTimeout(resolve, START_TIMEOUT_MS))]);
  if (context !== current) return null;
  isUnlocked = context.state === "running";
  return isUnlocked ? context : null;
}

function unlock(): void {
  // iOS can leave an interrupted context stuck for good.
  if (wasInterrupted) {
    current?.close().catch(() => {});
    current = createContext();
  }
  if (!isUnlocked) void wakeEffects();
}

/** Use the user's gestures to allow later effects. */
export function unlockEffectsOnGesture(): void {
  for (const type of GESTURES) document.addEventListener(type, unlock, true);
}
