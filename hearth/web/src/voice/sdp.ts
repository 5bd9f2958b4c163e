// Changes to session descriptions that browsers have no function for.

/** Return a description that asks for stereo sound in the chosen audio sections, counted from 0 (RFC 7587, section 7).
 * Chromium plays received sound in mono otherwise. */
export function askForStereo(sdp: string, chosen: (section: string, number: number) => boolean): string {
  let sounds = 0;
  return sdp
    .split(/(?=^m=)/m)
    .map((section) => {
      if (!section.startsWith("m=audio") || !chosen(section, sounds++)) return section;
      const opus = /^a=rtpmap:(\d+) opus\/48000\/2/im.exec(section)?.[1];
      return section.replace(new RegExp(`^a=fmtp:${opus} (?!(?:.*;)?stereo=)`, "m"), "$&stereo=1;");
    })
    .join("");
}

/** Return a remote description that makes Chromium and Safari request lost audio again. They never offer that themselves. */
export function withAudioNack(sdp: string): string {
  return sdp.replace(/^a=rtpmap:(\d+) opus\/48000\/2\r\n/gim, "$&a=rtcp-fb:$1 nack\r\n");
}

export const receivesOnly = (section: string): boolean => /^a=recvonly\r?$/m.test(section);

/** Return a description in which one section has another direction. */
export function setDirection(sdp: string, mid: string | null, direction: RTCRtpTransceiverDirection): string {
  return editSection(sdp, mid, (section) => section.replace(/^a=(sendonly|recvonly|inactive)/m, `a=${direction}`));
}

/** Return an answer that lists a payload type first in one section, so that the browser sends it. */
export function preferPayloadType(sdp: string, mid: string | null, payloadType: number): string {
  const reorder = (_: string, start: string, types: string) =>
    start +
    types
      .split(" ")
      .toSorted((a, b) => Number(Number(b) === payloadType) - Number(Number(a) === payloadType))
      .join(" ");
  return editSection(sdp, mid, (section) => section.replace(/^(m=video \S+ \S+ )(.*)/, reorder));
}

/** Return an answer that keeps one section's inactive layers paused (RFC 8853). Chromium would restart them. */
export function keepPaused(sdp: string, mid: string | null, layers: RTCRtpEncodingParameters[]): string {
  const mark = (rid: string) => (layers.some((layer) => layer.rid === rid && !layer.active) ? `~${rid}` : rid);
  return editSection(sdp, mid, (section) =>
    section.replace(/(?<=^a=simulcast:recv ).*/m, (rids) => rids.split(";").map(mark).join(";")),
  );
}

function editSection(sdp: string, mid: string | null, edit: (section: string) => string): string {
  return sdp
    .split(/(?=^m=)/m)
    .map((section) => (section.includes(`\na=mid:${mid}\r`) ? edit(section) : section))
    .join("");
}
