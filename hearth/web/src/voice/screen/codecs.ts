// Asks the browser which H.264 profiles it encodes in hardware (docs/develop/design/screen-sharing.md).

/** Baseline comes first, because Chromium on Windows skips NVIDIA's encoder for Constrained Baseline. */
const PROFILES = ["4200", "42e0"];

async function isPowerEfficient(profile: string): Promise<boolean> {
  const contentType = `video/H264;level-asymmetry-allowed=1;packetization-mode=1;profile-level-id=${profile}1f`;
  try {
    const video = { contentType, width: 1920, height: 1080, framerate: 60, bitrate: 6_000_000 };
    const { supported, powerEfficient } = await navigator.mediaCapabilities.encodingInfo({ type: "webrtc", video });
    return supported && powerEfficient;
  } catch {
    // Not every browser knows the type "webrtc".
    return false;
  }
}

/** Return the profiles with a hardware encoder, best first. */
export async function findHardwareProfiles(): Promise<string[]> {
  const efficient = await Promise.all(PROFILES.map(isPowerEfficient));
  return PROFILES.filter((_, index) => efficient[index]);
}

/** Return the negotiated H.264 codec with the best of these profiles. */
export function findH264(codecs: RTCRtpCodecParameters[], profiles: string[]): RTCRtpCodecParameters | undefined {
  const usable = codecs.filter(
    ({ mimeType, sdpFmtpLine }) => mimeType === "video/H264" && sdpFmtpLine?.includes("packetization-mode=1"),
  );
  return profiles.flatMap((profile) =>
    usable.filter(({ sdpFmtpLine }) => sdpFmtpLine?.toLowerCase().includes(`profile-level-id=${profile}`)),
  )[0];
}
