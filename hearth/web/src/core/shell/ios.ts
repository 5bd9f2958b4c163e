// Detects iOS and iPadOS.

/** Return whether this is an iPhone or iPad. Newer iPads call themselves Macs, but have a touch screen. */
export function isApplePhone(agent: string, touchPoints: number): boolean {
  return /iPhone|iPad/.test(agent) || (/Macintosh/.test(agent) && touchPoints > 1);
}

/** Return whether a user agent names an older iOS. An iPad that calls itself a Mac names only Safari's version, which is the same. */
export function isIosBefore(agent: string, version: { major: number; minor: number }): boolean {
  const match = /(?:OS |Version\/)(\d+)[._](\d+)/.exec(agent);
  if (!match) return false;
  const major = Number(match[1]);
  return major < version.major || (major === version.major && Number(match[2]) < version.minor);
}
