// A video's statistics, and the limits on its quality.

export type SenderLimit = "sender_cpu" | "sender_upload";
export type Limit = SenderLimit | "server_upload" | "viewer_link" | "codec";

/** Why a game stream isn't in hardware H.264. */
export type SoftwareReason = "unavailable" | "viewer" | "failed" | "connection";

/** Rates cover the last two seconds. Optional fields depend on the browser and the transport. */
export interface VideoStats {
  width: number;
  height: number;
  frameRate: number;
  codec: string;
  kbits: number;
  lossPercent?: number;
  /** The browser's name for the encoder or decoder. */
  implementation?: string;
  isHardware?: boolean;
}

export interface VideoDetails {
  stats?: VideoStats;
  limit?: Limit | null;
  /** Whether the server withholds the video because of `limit`. */
  paused?: boolean;
  /** For the sender: how many viewers can't receive the full stream. */
  limitedViewers?: number;
  softwareReason?: SoftwareReason;
}
