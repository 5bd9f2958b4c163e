// Rates a connection by the browser's statistics, and explains problems.
import { voiceQuality } from "../i18n/voiceQuality.ts";
import type { FallbackReason } from "./fallback.ts";

const text = voiceQuality;

export interface Counted {
  /** Milliseconds to the server and back, or null if not known yet. */
  roundTripMs: number | null;
  /** Lost packets in percent, in the worse direction. */
  lossPercent: number;
  jitterMs: number;
  /** The route of the media: WebRTC over UDP, TCP or a relay, or else a WebSocket. */
  route: "udp" | "tcp" | "relay" | "websocket" | null;
  fallbackReason?: FallbackReason;
}

export type Grade = "good" | "fair" | "poor";

export interface Quality extends Counted {
  grade: Grade;
  /** The rating of each value. */
  grades: Record<keyof typeof LIMITS, Grade>;
  words: string;
  /** Advice, or empty if all is well. */
  way: string;
  /** Whether this is a direct connection. */
  direct: boolean;
}

/** Above the first limit a value is fair, above the second one poor. */
const LIMITS = { roundTripMs: [150, 350], lossPercent: [2, 8], jitterMs: [30, 80] } as const;

const GRADES: Grade[] = ["good", "fair", "poor"];

export function judge(from: Counted, direct = false): Quality {
  const counted = { ...from, direct };
  const rank = (name: keyof typeof LIMITS) => {
    const value = counted[name] ?? 0;
    return value >= LIMITS[name][1] ? 2 : value >= LIMITS[name][0] ? 1 : 0;
  };
  const [loss, jitter, far] = [rank("lossPercent"), rank("jitterMs"), rank("roundTripMs")];
  const worst = Math.max(loss, jitter, far);
  const named = (at: number) => GRADES[at] as Grade;
  const all = { ...counted, grade: named(worst), grades: { lossPercent: named(loss), jitterMs: named(jitter), roundTripMs: named(far) } };
  if (worst === 0) return { ...all, words: text.good, way: "" };
  // A WebSocket's loss and jitter are measured from the speaker, so either end can be the cause.
  const advise = (way: string) => (counted.route === "websocket" ? text.way.websocket : way);
  if (loss === worst) return { ...all, words: worst === 2 ? text.loss.poor : text.loss.fair, way: advise(text.way.loss) };
  if (jitter === worst) return { ...all, words: text.jitter, way: advise(counted.route === "tcp" ? text.way.tcp : text.way.jitter) };
  const distant = direct ? text.way.farDirect : text.way.far;
  return { ...all, words: worst === 2 ? text.delay.poor : text.delay.fair, way: counted.route === "tcp" ? text.way.tcp : distant };
}
