// Detects iOS and iPadOS.

/** Return whether this is an iPhone or iPad. Newer iPads call themselves Macs, but have a touch screen. */
export function isApplePhone(agent: string, touchPoints: number): boolean {
  return /iPhone|iPad/.test(agent) || (/Macintosh/.test(agent) && touchPoints > 1);
}
