// Connects a gateway's state machine with a WebSocket and the clock.
import { disableCompression, type Opened } from "../core/api/early.ts";
import { inflate } from "./inflate.ts";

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
  /** Without this, binary frames are compressed messages. */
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
    // Inflating is asynchronous, so later frames and the close code wait for their turn.
    const queue: (string | ArrayBuffer | number)[] = [];
    let dictionary: ArrayBuffer | undefined;
    const drain = async () => {
      for (const item of queue) {
        try {
          if (mine !== this.socket) break;
          if (typeof item === "number") this.run(this.machine.closed(item, now()));
          else if (typeof item === "string") this.receive(JSON.parse(item) as Payload);
          else if (this.onBinary) this.onBinary(item);
          else if (dictionary) await this.receiveCompressed(mine, dictionary, item);
          else dictionary = item;
        } catch (error) {
          reportError(error);
        }
      }
      queue.length = 0;
    };
    const enqueue = (item: string | ArrayBuffer | number) => queue.push(item) === 1 && void drain();
    mine.onmessage = ({ data }: MessageEvent<string | ArrayBuffer>) => enqueue(data);
    mine.onclose = ({ code }) => enqueue(code);
    if (mine.readyState === WebSocket.OPEN) queueMicrotask(() => this.catchUp(mine, early?.frames ?? [], enqueue));
  }

  private receive(payload: Payload): void {
    this.onPayload?.(payload);
    this.run(this.machine.receive(payload, performance.now()));
  }

  /** Handle a compressed message. If this browser can't read it, resume without compression. */
  private async receiveCompressed(mine: WebSocket, dictionary: ArrayBuffer, frame: ArrayBuffer): Promise<void> {
    const payload = await inflate(dictionary, frame).then<Payload>(JSON.parse).catch(disableCompression);
    if (mine !== this.socket) return;
    if (payload) return this.receive(payload);
    this.drop(4000);
    this.run(this.machine.closed(4000, performance.now()));
  }

  /** Handle what happened on a socket before this driver had it. */
  private catchUp(mine: WebSocket, [hello, ...frames]: Opened["frames"], enqueue: (frame: string | ArrayBuffer) => void): void {
    const now = performance.now();
    if (mine !== this.socket) return;
    this.run(this.machine.opened(now));
    // The first frame has been answered.
    if (hello) this.run(this.machine.receive(JSON.parse(hello as string) as Payload, now).filter((output) => output.do !== "send"));
    frames.forEach(enqueue);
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
