// Instantiates davey, the DAVE and MLS library. Its own loader needs threads, and with them cross-origin isolation.
import { instantiateNapiModuleSync, type WASIInstance } from "@emnapi/core";
import { getDefaultContext } from "@emnapi/runtime";
import { WASI } from "@tybys/wasm-util";
import type { Bytes } from "./protocol.ts";

/** A davey session. Its methods throw on invalid input. */
export interface MlsSession {
  /** Whether it has joined a group. */
  readonly ready: boolean;
  readonly voicePrivacyCode: string;
  setExternalSender(sender: Bytes): void;
  getSerializedKeyPackage(): Bytes;
  processProposals(operation: number, proposals: Bytes, recognizedUserIds: string[]): { commit?: Bytes; welcome?: Bytes };
  processCommit(commit: Bytes): void;
  processWelcome(welcome: Bytes): void;
  getUserIds(): string[];
  encrypt(mediaType: number, codec: number, frame: Bytes): Bytes;
  decrypt(userId: string, mediaType: number, frame: Bytes): Bytes;
}

export interface Davey {
  DAVESession: new (version: number, userId: string, channelId: string) => MlsSession;
  memory: WebAssembly.Memory;
}

type WasmFunction = (...args: number[]) => number;

/** In pages of 64 KiB. Most of the initial size is stack that is never touched. */
const MEMORY = { initial: 1000, maximum: 4096, shared: true };

export function instantiate(module: WebAssembly.Module): Davey {
  const memory = new WebAssembly.Memory(MEMORY);
  globalThis.SharedArrayBuffer ??= memory.buffer.constructor as SharedArrayBufferConstructor;
  const context = getDefaultContext();
  // Results are copied out, and freed when the next one is made. The garbage collector doesn't
  // know their size, so video would fill the memory before finalizers run.
  (context.feature as { Buffer: unknown }).Buffer = {
    from: (buffer: ArrayBuffer, offset?: number, length?: number) => new Uint8Array(buffer, offset, length).slice(),
    alloc: (length: number) => new Uint8Array(length),
  };
  let freeResult: (() => void) | undefined;
  const { instance, napiModule } = instantiateNapiModuleSync(module, {
    context,
    wasi: new WASI() as WASIInstance,
    asyncWorkPoolSize: 0,
    onCreateWorker() {
      throw new Error("threads are disabled");
    },
    overwriteImports(imports) {
      const wrap = imports.napi?.napi_create_external_buffer as WasmFunction;
      const createBuffer: WasmFunction = (env, length, data, finalizer, hint, result) => {
        freeResult?.();
        const table = instance.exports["__indirect_function_table"] as WebAssembly.Table;
        freeResult = () => (table.get(finalizer) as WasmFunction)(env, data, hint);
        return wrap(env, length, data, 0, 0, result);
      };
      return { ...imports, env: { ...imports.env, ...imports.napi, ...imports.emnapi, memory, napi_create_external_buffer: createBuffer } };
    },
    beforeInit({ instance: { exports } }) {
      for (const [name, register] of Object.entries(exports)) if (name.startsWith("__napi_register__")) (register as WasmFunction)();
    },
  });
  return { DAVESession: (napiModule.exports as Davey).DAVESession, memory };
}

const pool: Bytes[] = [];

/** Copy an argument into a reused buffer. The runtime mirrors each buffer that it sees until garbage collection. */
export function pooled(data: Uint8Array): Bytes {
  const bits = 32 - Math.clz32(data.length);
  const buffer = (pool[bits] ??= new Uint8Array(2 ** bits));
  buffer.set(data);
  return buffer.subarray(0, data.length);
}
