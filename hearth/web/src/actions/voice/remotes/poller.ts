// This device as a voice remote: polls the call status of the paired browser.
import { requestOnce } from "../../../api/remotes.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import type { RemoteStatus } from "../../../core/voice/remotes/signals.ts";

const POLL_MS = 1000;
/** Roughly how long the browser takes to report a change. */
const REPORT_DELAY_MS = 200;
const TIMEOUT_MS = 4000;
const UNKNOWN_VOICE_REMOTE = 990050;

/** The call status, or the reason why it is unknown. */
export type PollResult = RemoteStatus | "connecting" | "offline" | "revoked";

const classifyError = (error: unknown): PollResult => (error instanceof Refusal && error.code === UNKNOWN_VOICE_REMOTE ? "revoked" : "offline");

export class StatusPoller {
  private readonly token: string;
  private readonly onResult: (result: PollResult) => void;
  private timer: ReturnType<typeof setTimeout> | undefined;
  /** Invalidates the request in flight. */
  private generation = 0;
  private running = false;

  constructor(token: string, onResult: (result: PollResult) => void) {
    this.token = token;
    this.onResult = onResult;
  }

  start(): void {
    this.running = true;
    this.onResult("connecting");
    this.schedule(0, true);
  }

  stop(): void {
    this.running = false;
    clearTimeout(this.timer);
  }

  /** Poll early, because the status is about to change. */
  refresh(): void {
    if (this.running) this.schedule(REPORT_DELAY_MS);
  }

  private schedule(delayMs: number, isFirst = false): void {
    this.generation += 1;
    clearTimeout(this.timer);
    this.timer = setTimeout(() => void this.poll(isFirst), delayMs);
  }

  private async poll(isFirst: boolean): Promise<void> {
    const { generation, token } = this;
    const result = await requestOnce<RemoteStatus>("/api/v10/voice/remote-status", { token }, TIMEOUT_MS).catch(classifyError);
    if (!this.running || generation !== this.generation) return;
    // The first request only prompts the browser to report.
    this.schedule(isFirst ? 2 * REPORT_DELAY_MS : POLL_MS);
    if (!isFirst) this.onResult(result);
  }
}
