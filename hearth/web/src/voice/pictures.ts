// The video of a room by SSRC: who shows it, and which sections of the offer carry it.
import type { Pictured } from "./direct.ts";
import type { Stream } from "./machine.ts";
import type { VideoSample } from "./videoSampler.ts";

export const KIND = { video: "camera", screen: "screen" } as const;

export class Pictures {
  /** Section → the stream that arrives in it. */
  readonly carried = new Map<string, number>();
  /** One of our streams → the section that sends it. */
  readonly sends = new Map<number, string>();
  /** The wanted quality of our streams in percent. Others are wanted completely. */
  demands: Record<number, number> = {};
  private readonly shows = new Map<string, Stream[]>();

  /** Replace what somebody shows. Returns `ours`: whether it is the person's own. */
  are(userId: string, streams: Stream[], ours: boolean): boolean {
    this.shows.set(userId, streams);
    if (ours) for (const ssrc of this.sends.keys()) if (!streams.some((one) => one.ssrc === ssrc)) this.sends.delete(ssrc);
    return ours;
  }

  left(userId: string): void {
    this.shows.delete(userId);
  }

  /** Return what somebody shows, by type. */
  of(userId: string): Partial<Record<Pictured, number>> {
    return Object.fromEntries(
      (this.shows.get(userId) ?? []).filter((one) => one.active).map((one) => [KIND[one.type], one.ssrc]),
    );
  }

  isScreen(ssrc: number): boolean {
    return [...this.shows.values()].flat().some((stream) => stream.ssrc === ssrc && stream.type === "screen");
  }

  /** Return the SSRCs of our own video, and whether anyone wants it. */
  mine(
    shown: { type: "video" | "screen"; mid: string; active: boolean }[],
  ): Partial<Record<Pictured, { ssrc: number; wanted: boolean }>> {
    const found: Partial<Record<Pictured, { ssrc: number; wanted: boolean }>> = {};
    for (const { type, mid, active } of shown) {
      const ssrc = this.nameOf(mid);
      if (active && ssrc !== undefined) found[KIND[type]] = { ssrc, wanted: (this.demands[ssrc] ?? 100) > 0 };
    }
    return found;
  }

  /** Return the statistics of all video by SSRC. */
  figures(pictures: VideoSample[]): Record<number, VideoSample> {
    const found: Record<number, VideoSample> = {};
    for (const sample of pictures) {
      const ssrc = sample.sent ? this.nameOf(sample.mid) : this.carried.get(sample.mid);
      if (ssrc !== undefined) found[ssrc] = sample;
    }
    return found;
  }

  private nameOf(mid: string): number | undefined {
    return [...this.sends].findLast((pair) => pair[1] === mid)?.[0];
  }
}
