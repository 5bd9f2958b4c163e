// Tells the device that a call is in progress: a phone that locks its screen may cut off the microphone.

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
  const controller = new AbortController();
  const { signal } = controller;
  const requestWakeLock = async () => {
    if (document.hidden) return;
    // Battery savers refuse the lock, and pages without HTTPS have none.
    const lock = await navigator.wakeLock?.request("screen").catch(() => undefined);
    if (signal.aborted) await lock?.release();
    else signal.addEventListener("abort", () => void lock?.release());
  };
  // Browsers release the lock whenever the page is hidden.
  document.addEventListener("visibilitychange", () => void requestWakeLock(), { signal });
  void requestWakeLock();
  setAudioSession("play-and-record");
  return () => {
    controller.abort();
    setAudioSession("auto");
  };
}
