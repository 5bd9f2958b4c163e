// The server's import folder, and uploads of exports into it. An upload survives lost connections and closed tabs.
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import { crc32, type Named, piecesOf, zipped, zipSize } from "../../core/imports/zipStream.ts";
import { consoleCall } from "../console/console.ts";

export interface ImportFile {
  name: string;
  size: number;
  received: number;
  /** False for an unfinished upload. Choosing the same files again continues it. */
  complete: boolean;
  changed_at: string;
}

export interface ImportFolder {
  folder: string;
  free_bytes: number;
  cluster: boolean;
  files: ImportFile[];
}

export interface UploadProgress {
  sent: number;
  total: number;
  /** Whether the server does not answer, and the upload waits to try again. */
  retrying: boolean;
}

export interface UploadOptions {
  onProgress?: (progress: UploadProgress) => void;
  signal?: AbortSignal;
}

interface Upload {
  upload: string;
  name: string;
  size: number;
  received: number;
  piece_bytes: number;
}

const PIECE_TIMEOUT_MS = 5 * 60_000;
/** Pauses before the retries of one piece. After the last one, the upload fails. */
const PAUSES_S = [1, 2, 4, 8, 15, 30, 30, 30, 60, 60, 60];

/** The paths of dropped files. Only files from a file input know their own. */
const droppedPaths = new WeakMap<File, string>();

export const listImportFiles = () => consoleCall<ImportFolder>("list_import_files");

export const deleteImportFile = (name: string) => consoleCall<null>("delete_import_file", { name }, { timeoutMs: PIECE_TIMEOUT_MS });

/** Upload one file as it is, or several as one zip file. Return its name in the import folder. */
export async function uploadExport(files: File[], options: UploadOptions = {}): Promise<string> {
  const named = files.map((file) => ({ path: droppedPaths.get(file) ?? (file.webkitRelativePath || file.name), content: file }));
  named.sort((a, b) => (a.path < b.path ? -1 : 1));
  const only = named.length === 1 ? named[0]?.content : undefined;
  const facts = named.map(({ path, content }) => `${path} ${content.size} ${content.lastModified}`);
  const asked = { name: only?.name ?? zipName(named), size: only?.size ?? zipSize(named), fingerprint: String(crc32(new TextEncoder().encode(facts.join("\n")))) };
  let upload = await consoleCall<Upload>("begin_import_upload", asked, { signal: options.signal });
  options.onProgress?.({ sent: upload.received, total: upload.size, retrying: false });
  while (upload.received < upload.size) {
    const pieces = only ? piecesOf(only, upload.received) : zipped(named, upload.received);
    for await (const piece of joined(pieces, upload.piece_bytes)) {
      const expected = upload.received + piece.size;
      upload = await send(upload, piece, options);
      // Another tab sends the same files.
      if (upload.received !== expected) break;
    }
  }
  return upload.name;
}

/** Return the files that were dropped, with those in dropped folders. Call it while the event is handled. */
export async function droppedFiles(dropped: DataTransfer): Promise<File[]> {
  const waiting = [...dropped.items].flatMap((item) => item.webkitGetAsEntry() ?? []);
  if (!waiting.length) return [...dropped.files];
  const files: File[] = [];
  for (let entry = waiting.pop(); entry; entry = waiting.pop()) {
    if (entry.isFile) {
      const file = await new Promise<File>((done, fail) => (entry as FileSystemFileEntry).file(done, fail));
      droppedPaths.set(file, entry.fullPath.slice(1));
      files.push(file);
      continue;
    }
    const reader = (entry as FileSystemDirectoryEntry).createReader();
    const next = () => new Promise<FileSystemEntry[]>((done, fail) => reader.readEntries(done, fail));
    for (let some = await next(); some.length; some = await next()) waiting.push(...some);
  }
  return files;
}

function zipName(files: Named[]): string {
  const [folder, ...rest] = files[0]?.path.split("/") ?? [];
  return `${rest.length ? folder?.slice(0, 200) : "export"}.zip`;
}

/** Yield the same bytes in blobs of `size`. The last one can be smaller. */
async function* joined(pieces: AsyncIterable<Uint8Array>, size: number): AsyncGenerator<Blob> {
  const buffer = new Uint8Array(size);
  let filled = 0;
  for await (let piece of pieces) {
    while (filled + piece.length >= size) {
      buffer.set(piece.subarray(0, size - filled), filled);
      yield new Blob([buffer]);
      [piece, filled] = [piece.subarray(size - filled), 0];
    }
    buffer.set(piece, filled);
    filled += piece.length;
  }
  if (filled) yield new Blob([buffer.subarray(0, filled)]);
}

/** Send a piece until the server has answered. JSON shrinks to about a tenth on the way. */
async function send(upload: Upload, piece: Blob, { onProgress, signal }: UploadOptions): Promise<Upload> {
  const packed = await new Response(piece.stream().pipeThrough(new CompressionStream("deflate"))).blob();
  const deflated = packed.size < piece.size * 0.9;
  const body = new Blob([deflated ? packed : piece], { type: "application/octet-stream" });
  for (let attempt = 0; ; attempt += 1) {
    try {
      const query = { offset: upload.received, deflated };
      const next = await request<Upload>("PUT", `/console/import-uploads/${upload.upload}`, { body, query, signal, timeoutMs: PIECE_TIMEOUT_MS, limited: () => {} });
      onProgress?.({ sent: next.received, total: next.size, retrying: false });
      return next;
    } catch (error) {
      const seconds = PAUSES_S[attempt];
      if (!(error instanceof Refusal && error.passing) || seconds === undefined) throw error;
      onProgress?.({ sent: upload.received, total: upload.size, retrying: true });
      await pause(seconds, signal);
    }
  }
}

function pause(seconds: number, signal?: AbortSignal): Promise<void> {
  return new Promise((done, fail) => {
    setTimeout(done, seconds * 1000);
    signal?.addEventListener("abort", () => fail(signal.reason), { once: true });
  });
}
