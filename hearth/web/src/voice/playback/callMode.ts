// Tells the device that a call is in progress: a phone that locks its screen may cut off the microphone.
import { holdWakeLock } from "../../core/voice/wakeLock.ts";

type SessionType = "play-and-record" | "playback" | "auto";

function setAudioSession(type: SessionType, onlyFrom?: SessionType): void {
  const { audioSession } = navigator as { audioSession?: { type: string } };
  if (audioSession && (!onlyFrom || audioSession.type === onlyFrom)) audioSession.type = type;
}

/** Play despite an iPhone's silent switch, which mutes Web Audio outside calls, until the returned function is called. */
export function overrideSilentSwitch(): () => void {
  setAudioSession("playback", "auto");
  return () => setAudioSession("auto", "playback");
}

/** Keep the screen on and route audio as a call, until the returned function is called. */
export function enterCallMode(): () => void {
  const releaseWakeLock = holdWakeLock();
  setAudioSession("play-and-record");
  return () => {
    releaseWakeLock();
    setAudioSession("auto");
  };
}
