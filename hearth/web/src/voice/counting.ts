// Reads a browser's statistics of a media connection.
import type { Counted } from "./quality.ts";
import { type VideoSample, VideoSampler } from "./videoSampler.ts";

export class Counting {
  private before = { lost: 0, got: 0 };
  private readonly video = new VideoSampler();

  /** Return the statistics since the last call, and all video. */
  read(stats: RTCStatsReport, senders: RTCRtpTransceiver[], now: number): { counted: Counted; pictures: VideoSample[] } {
    const pictures = this.video.read(stats, senders, now);
    let [lost, got, jitterMs, roundTripMs, upLoss] = [0, 0, 0, null as number | null, 0];
    const ways = new Map<string, Counted["route"]>();
    let route: Counted["route"] = null;
    stats.forEach(
      (one) =>
        one.type === "local-candidate" &&
        ways.set(one.id, one.candidateType === "relay" ? "relay" : one.protocol === "tcp" ? "tcp" : "udp"),
    );
    // Several pairs can be nominated. Firefox marks the one in use, and other browsers name it.
    let selectedId: string | undefined;
    stats.forEach((one) => (selectedId ??= one.selected ? one.id : one.selectedCandidatePairId));
    stats.forEach((one) => {
      if (one.type === "candidate-pair" && (selectedId ? one.id === selectedId : one.nominated && one.state === "succeeded")) {
        route = ways.get(one.localCandidateId) ?? route;
        if (one.currentRoundTripTime !== undefined) roundTripMs = Math.round(one.currentRoundTripTime * 1000);
      }
      if (one.type === "remote-inbound-rtp" && one.kind === "audio") upLoss = Math.max(upLoss, (one.fractionLost ?? 0) * 100);
      if (one.type === "inbound-rtp" && one.kind === "audio" && one.packetsReceived > 0) {
        lost += Math.max(0, one.packetsLost ?? 0);
        got += one.packetsReceived;
        jitterMs = Math.max(jitterMs, Math.round((one.jitter ?? 0) * 1000));
      }
    });
    const [newLost, newGot] = [Math.max(0, lost - this.before.lost), Math.max(0, got - this.before.got)];
    this.before = { lost, got };
    const downLoss = newLost + newGot > 20 ? (newLost / (newLost + newGot)) * 100 : 0;
    return { counted: { roundTripMs, lossPercent: Math.round(Math.max(downLoss, upLoss) * 10) / 10, jitterMs, route }, pictures };
  }
}
