// Detects devices on which a page has no volume control.

/** Return whether a page can set how loud it plays. On iPhones only the buttons of the device can. */
export function setsVolume(player: Pick<HTMLMediaElement, "volume" | "matches">): boolean {
  // iOS reports the new volume for a moment. iPads call themselves Macs.
  if (/^(iP|Mac)/.test(navigator.platform) && navigator.maxTouchPoints > 1) return false;
  try {
    if (player.matches(":volume-locked")) return false;
  } catch {
    // Not every browser knows the selector.
  }
  player.volume = 0.5;
  return player.volume === 0.5;
}
