// Audio as WebKit behaves: gestures expire, interruptions stick, and an iPhone ignores an element's volume.
import { vi } from "vitest";

const ACTIVATION_MS = 5_000;

/** Replace the audio globals. Needs fake timers. */
export function installWebKit(platform: "iPhone" | "MacIntel", maxTouchPoints: number) {
  let gestureAt = -Infinity;
  const hasGesture = () => performance.now() - gestureAt < ACTIVATION_MS;
  /** The initial gain of each sound that has become audible. */
  const heard: number[] = [];
  const contexts: Context[] = [];

  class Context {
    state = "suspended";
    isAllowed = false;
    isFrozen = false;
    queued: number[] = [];
    onstatechange?: () => void;
    constructor() {
      contexts.push(this);
    }
    get currentTime() {
      return this.isFrozen ? 0 : performance.now() / 1000;
    }
    async resume() {
      if (this.state === "interrupted") throw new DOMException("", "InvalidStateError");
      this.isAllowed ||= hasGesture();
      if (!this.isAllowed) await new Promise(() => {});
      if (this.state === "suspended") this.isFrozen = false;
      await this.enter("running");
      heard.push(...this.queued.splice(0));
    }
    suspend = () => this.enter("suspended");
    close = () => this.enter("closed");
    async enter(state: string) {
      this.state = await Promise.resolve(state);
      this.onstatechange?.();
    }
    decodeAudioData = (data: ArrayBuffer) =>
      new TextDecoder().decode(data).endsWith(".ogg") ? Promise.reject(new Error("EncodingError")) : Promise.resolve({});
  }

  class Node {
    readonly context: Context;
    readonly gain = { value: 1, setValueAtTime() {}, linearRampToValueAtTime() {}, exponentialRampToValueAtTime() {} };
    next?: Node;
    constructor(context: Context, { gain = 1 }) {
      this.context = context;
      this.gain.value = gain;
    }
    connect = (next: Node) => (this.next = next);
    start = () => (this.context.state === "running" ? heard : this.context.queued).push(this.next?.gain.value ?? 1);
    stop() {}
  }

  class Element {
    src = "";
    volume = 1;
    matches() {
      throw new SyntaxError("unknown selector");
    }
    async play() {
      if (!hasGesture()) throw new DOMException("", "NotAllowedError");
      await Promise.resolve();
      if (this.src.endsWith(".ogg")) throw new DOMException("", "NotSupportedError");
      if (maxTouchPoints) this.volume = 1;
      heard.push(this.volume);
    }
    pause() {}
  }

  vi.stubGlobal("navigator", { platform, maxTouchPoints });
  vi.stubGlobal("document", new EventTarget());
  vi.stubGlobal("fetch", (url: string) => Promise.resolve(new Response(url)));
  vi.stubGlobal("AudioContext", Context);
  vi.stubGlobal("Audio", Element);
  for (const name of ["GainNode", "OscillatorNode", "AudioBufferSourceNode"]) vi.stubGlobal(name, Node);

  async function clickAndWait(ms: number): Promise<void> {
    gestureAt = performance.now();
    document.dispatchEvent(new Event("click"));
    await vi.advanceTimersByTimeAsync(ms);
  }
  return { heard, contexts, clickAndWait };
}
