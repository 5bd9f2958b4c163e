// This device as a voice remote: pairs it, and sends its signals.
import { requestOnce } from "../../../api/remotes.ts";
import { deviceNow } from "../../../core/time/serverClock.ts";
import type { RemoteAction } from "../../../core/voice/remotes/signals.ts";

const REPEAT_MS = 500;
const PING_MS = 10_000;

/** Exchange a pairing code for a token. */
export async function pair(code: string, name: string): Promise<string> {
  return (await requestOnce<{ token: string }>("/api/v10/voice/remotes", { code, name, mobile: true })).token;
}

export class RemoteSender {
  private readonly token: string;
  private readonly onResult: (delivered: boolean) => void;
  private readonly pings = setInterval(() => void this.send("ping"), PING_MS);
  private repeats: ReturnType<typeof setInterval> | undefined;
  /** The server's clock minus ours. `performance.now()` would stop while a phone sleeps. */
  private offsetMs = 0;
  private lastSentAt = 0;

  constructor(token: string, onResult: (delivered: boolean) => void) {
    this.token = token;
    this.onResult = onResult;
    void this.send("ping");
  }

  hold(down: boolean): void {
    if (down === (this.repeats !== undefined)) return;
    clearInterval(this.repeats);
    this.repeats = down ? setInterval(() => void this.send("press"), REPEAT_MS) : undefined;
    void this.send(down ? "press" : "release");
  }

  async send(action: RemoteAction): Promise<void> {
    this.lastSentAt = Math.max(this.lastSentAt + 1, deviceNow() + this.offsetMs);
    try {
      const body = { token: this.token, action, sent_at_ms: this.lastSentAt };
      const receipt = await requestOnce<{ time_ms: number; on_time: boolean }>("/api/v10/voice/remote-signals", body);
      // A slow response is a poor sample, so only one that contradicts the estimate replaces it.
      if (receipt.time_ms < body.sent_at_ms || receipt.time_ms > deviceNow() + this.offsetMs) this.offsetMs = receipt.time_ms - deviceNow();
      if (!receipt.on_time) this.lastSentAt = 0;
      this.onResult(receipt.on_time || action === "ping");
    } catch {
      if (action !== "ping") this.onResult(false);
    }
  }

  close(): void {
    this.hold(false);
    clearInterval(this.pings);
  }
}
