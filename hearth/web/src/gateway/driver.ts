// Connects a gateway's state machine with a WebSocket and the clock.
import type { Opened } from "../core/api/early.ts";

/** Commands of a machine for its socket. */
export type Wire = { do: "connect"; url: string } | { do: "send"; op: number; d: unknown } | { do: "close"; code: number };

/** The part of a machine that the driver uses. Times are monotonic milliseconds. */
interface Machine<Payload, Output> {
  opened(now: number): Output[];
  receive(payload: Payload, now: number): Output[];
  closed(code: number, now: number): Output[];
  tick(now: number): Output[];
  wakeAt(): number | null;
}

export class Driver<Payload, Output extends { do: string }> {
  private readonly machine: Machine<Payload, Output | Wire>;
  private readonly other: (output: Exclude<Output, Wire>) => void;
  socket: WebSocket | null = null;
  private timer: ReturnType<typeof setTimeout> | undefined;
  /** The socket for the next connection, if one was opened before. */
  early: Opened | null;
  /** Sees each message before the machine does. */
  onPayload?: (payload: Payload) => void;
  onBinary?: (data: ArrayBuffer) => void;

  /** `other` receives all outputs that are not for the socket. The first connection uses `early`, if there is one. */
  constructor(machine: Machine<Payload, Output | Wire>, other: (output: Exclude<Output, Wire>) => void, early: Opened | null = null) {
    this.machine = machine;
    this.other = other;
    this.early = early;
  }

  /** Run the machine's outputs, and set the timer for its next tick. */
  run(outputs: (Output | Wire)[]): void {
    for (const output of outputs) this.obtain(output);
    clearTimeout(this.timer);
    const at = this.machine.wakeAt();
    if (at === null) return;
    this.timer = setTimeout(() => this.run(this.machine.tick(performance.now())), Math.max(0, at - performance.now()));
  }

  sendBinary(data: ArrayBuffer): void {
    if (this.socket?.readyState === WebSocket.OPEN) this.socket.send(data);
  }

  /** Close the socket and ignore its further messages. */
  close(): void {
    clearTimeout(this.timer);
    this.drop(1000);
  }

  private obtain(output: Output | Wire): void {
    if (!isWire(output)) return this.other(output as Exclude<Output, Wire>);
    if (output.do === "connect") this.connect(output.url);
    else if (output.do === "close") this.drop(output.code);
    else if (this.socket?.readyState === WebSocket.OPEN) this.socket.send(JSON.stringify({ op: output.op, d: output.d }));
  }

  private connect(url: string): void {
    this.drop(4000);
    const early = this.early && this.early.socket.readyState <= WebSocket.OPEN ? this.early : null;
    this.early = null;
    const mine = early?.socket ?? new WebSocket(url);
    this.socket = mine;
    mine.binaryType = "arraybuffer";
    const now = () => performance.now();
    mine.onopen = () => mine === this.socket && this.run(this.machine.opened(now()));
    mine.onmessage = ({ data }: MessageEvent<string | ArrayBuffer>) =>
      mine === this.socket && (typeof data === "string" ? this.receive(JSON.parse(data) as Payload) : this.onBinary?.(data));
    mine.onclose = (event) => mine === this.socket && this.run(this.machine.closed(event.code, now()));
    if (mine.readyState === WebSocket.OPEN) queueMicrotask(() => this.catchUp(mine, (early?.frames ?? []) as Payload[]));
  }

  private receive(payload: Payload): void {
    this.onPayload?.(payload);
    this.run(this.machine.receive(payload, performance.now()));
  }

  /** Handle what happened on a socket before this driver had it. */
  private catchUp(mine: WebSocket, frames: Payload[]): void {
    const now = performance.now();
    if (mine === this.socket) this.run(this.machine.opened(now));
    for (const [index, frame] of frames.entries()) {
      if (mine !== this.socket) return;
      const outputs = this.machine.receive(frame, now);
      // The first frame has been answered.
      this.run(index ? outputs : outputs.filter((output) => output.do !== "send"));
    }
  }

  private drop(code: number): void {
    const socket = this.socket;
    this.socket = null;
    socket?.close(code);
  }
}

function isWire(output: { do: string }): output is Wire {
  return output.do === "connect" || output.do === "send" || output.do === "close";
}
