// Applies a screen's encoding to a WebRTC sender, on the server's connection or a direct one.
import { findH264 } from "./codecs.ts";

export interface ScreenEncoding {
  isGame: boolean;
  /** Bits per second of the full layer. */
  maxBitrate: number;
  /** The H.264 profiles to use, best first. VP8 is used if none was negotiated. */
  profiles: string[];
  smallLayer: boolean;
}

/** Fields that TypeScript doesn't know yet. */
type Layer = RTCRtpEncodingParameters & { codec?: RTCRtpCodec; scalabilityMode?: string };

export const FULL_LAYER = "l";
export const SMALL_LAYER_BITRATE = 500_000;
const SMALL_GAME = { scaleResolutionDownBy: 3, maxFramerate: 30 };
const SMALL_TEXT = { scaleResolutionDownBy: 2, maxFramerate: 5 };

/** The last request and its result. Comparing the two wouldn't work, because browsers drop unknown fields. */
const applied = new WeakMap<RTCRtpSender, string>();

/** Return a new screen sender's simulcast layers. Only Chromium is known to pause and resume them in both codecs. */
export function screenLayers(): Layer[] | undefined {
  if (!navigator.userAgent.includes("Chrome/")) return undefined;
  // Simulcast defaults to temporal layers, which not every hardware encoder has.
  return [
    { rid: "s", scalabilityMode: "L1T1", active: false, maxBitrate: SMALL_LAYER_BITRATE, ...SMALL_TEXT },
    { rid: FULL_LAYER, scalabilityMode: "L1T1", scaleResolutionDownBy: 1 },
  ];
}

async function setParameters(
  sender: RTCRtpSender,
  encoding: ScreenEncoding,
  active: boolean,
  codec?: RTCRtpCodec,
): Promise<void> {
  const parameters = sender.getParameters();
  const [full, small] = parameters.encodings.toReversed();
  if (!full) return;
  Object.assign(full, { codec, active, maxBitrate: encoding.maxBitrate });
  if (small) Object.assign(small, { codec, active: active && encoding.smallLayer }, encoding.isGame ? SMALL_GAME : SMALL_TEXT);
  parameters.degradationPreference = encoding.isGame ? "maintain-framerate" : "maintain-resolution";
  await sender.setParameters(parameters);
}

/** Configure a sender. If the browser can't switch to H.264 this way, return the payload type to negotiate instead. */
export async function encodeScreen(sender: RTCRtpSender, encoding: ScreenEncoding, active: boolean): Promise<number | undefined> {
  // Direct calls poll this, and each `getParameters` blocks the page until WebRTC's threads respond.
  const { codecs = [], encodings = [] } = sender.getParameters() as Partial<RTCRtpSendParameters>;
  const h264 = findH264(codecs, encoding.profiles);
  const codec = h264 ?? codecs.find(({ mimeType }) => mimeType === "video/VP8");
  let layers: Layer[] = encodings;
  const state = () => JSON.stringify([encoding, active, codec, layers]);
  if (applied.get(sender) !== state()) {
    // A rejected codec mustn't leave the stream paused.
    await setParameters(sender, encoding, active, codec).catch(() => setParameters(sender, encoding, active));
    layers = sender.getParameters().encodings;
    applied.set(sender, state());
  }
  return layers[0]?.codec ? undefined : h264?.payloadType;
}
