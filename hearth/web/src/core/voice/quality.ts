// The resolution, frame rate and bitrate of what a user sends in a call.
import type { Channel } from "../api/types.ts";

/** Heights in pixels. Null is the size of the source. */
export const RESOLUTIONS = [480, 720, 1080, 1440, null] as const;
export const FRAME_RATES = [15, 30, 60] as const;

export interface StreamQuality {
  height: (typeof RESOLUTIONS)[number];
  frameRate: (typeof FRAME_RATES)[number];
  /** Whether the user chose the frame rate, which then outlasts choosing Game or Text again. */
  isCustomRate?: boolean;
  /** The encoder's priority if bandwidth or CPU runs short: the frame rate, or the resolution. */
  contentHint: "motion" | "detail";
}

export const DEFAULT_STREAM_QUALITY: StreamQuality = { height: 1080, frameRate: 30, contentHint: "detail" };

export interface EncoderSettings {
  /** Bits per second. With simulcast, this limits the largest layer. */
  maxBitrate: number;
  degradationPreference?: RTCDegradationPreference;
}

export type Encoders = Record<"microphone" | "camera" | "screen" | "screenSound", EncoderSettings>;

export const SCREEN_AUDIO_BITRATE = 128_000;
const DEFAULT_VOICE_BITRATE = 64_000;
const BITRATE_1080P30 = 4_000_000;
/** The media server drops what exceeds 12 Mbit/s, and keyframes need headroom. */
const MAX_SCREEN_BITRATE = 8_000_000;
const VIDEO_QUALITY_FULL = 2;

/** Return the capture constraints of a screen. They keep its aspect ratio and never enlarge it. */
export function screenConstraints({ height, frameRate }: StreamQuality): MediaTrackConstraints {
  return { frameRate: { ideal: frameRate, max: frameRate }, ...(height && { height: { max: height } }) };
}

function screenBitrate({ height, frameRate }: StreamQuality): number {
  // Compression improves with more pixels and frames, so the bitrate grows more slowly than they do.
  const scale = ((height ?? 2160) / 1080) ** 1.5 * (frameRate / 30) ** 0.6;
  return Math.min(MAX_SCREEN_BITRATE, Math.round(BITRATE_1080P30 * scale));
}

/** Return the encoder settings that follow from the channel's settings and the user's stream quality. */
export function encodersFor(
  channel: Pick<Channel, "bitrate" | "video_quality_mode"> | undefined,
  stream: StreamQuality,
): Encoders {
  return {
    microphone: { maxBitrate: channel?.bitrate ?? DEFAULT_VOICE_BITRATE },
    camera:
      channel?.video_quality_mode === VIDEO_QUALITY_FULL
        ? { maxBitrate: 2_500_000, degradationPreference: "maintain-resolution" }
        : { maxBitrate: 1_700_000 },
    screen: { maxBitrate: screenBitrate(stream) },
    screenSound: { maxBitrate: SCREEN_AUDIO_BITRATE },
  };
}
