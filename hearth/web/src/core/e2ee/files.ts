// The files of encrypted messages: the entries that an author signs, and the attachments that a reader makes of them.
import type { FileLimitsObject } from "../api/schema.ts";
import type { Attachment, Id } from "../api/types.ts";
import { IS_SPOILER } from "../messages/media/files.ts";

const OPAQUE_TYPE = "application/octet-stream";
const MAX_FILES = 10;

/** A blob URL has the page's origin, so only types that can't run code keep their name. */
const INLINE_TYPE =
  /^(image\/(png|jpeg|gif|webp|avif)|video\/(mp4|webm|ogg|quicktime)|audio\/(mpeg|mp4|aac|ogg|webm|flac|(x-)?wav|x-m4a))$/;
/** Separators of paths, and characters that are invisible or reverse an ending. */
const MISLEADING = /[/\\\p{Cc}\u202a-\u202e\u2066-\u2069]/gu;
const MAX_SIDE = 65_535;
const MAX_SECONDS = 86_400;
/** The size up to which a file loads without a tap. */
const SMALL_BYTES = 3 << 20;
const SPOILER = /^SPOILER_/;

/** An age file on the server. */
export interface AgeFile {
  /** The random name of its attachment. */
  name: string;
  identity: string;
  /** The hash of the ciphertext. Every reader has the identity, and could encrypt other content to it. */
  sha256: string;
}

/** An entry of a message's signed `files`. */
export interface SealedFile {
  name: string;
  type: string;
  size: number;
  width?: number;
  height?: number;
  placeholder?: string;
  description?: string;
  spoiler?: boolean;
  waveform?: string;
  seconds?: number;
  original: AgeFile;
  /** A small copy of an image. */
  preview?: AgeFile;
}

export type FilePart = "original" | "preview";

/** A signed entry, and the server's attachments for it. The server may have withheld or deleted those. */
export interface OpenedFile {
  entry: SealedFile;
  stored: Partial<Record<FilePart, { id: Id; url: string }>>;
}

/** An attachment of a plain request: an upload with its `sealed` entry, or the ID of one that stays. */
export interface RequestedFile {
  id: Id;
  filename?: string;
  uploaded_filename?: string;
  uploaded_preview?: string;
  sealed?: SealedFile;
  description?: string | null;
  is_spoiler?: boolean;
  duration_secs?: number;
  waveform?: string;
}

export interface OpaqueAttachment {
  id: Id;
  filename?: string;
  uploaded_filename?: string;
}

export class UnencryptedFile extends Error {}

export const isSmall = (entry: SealedFile): boolean => entry.size <= SMALL_BYTES;

/** Return the most that a download may take, so that a wrong size can't make a large file load unasked. */
export function maxCiphertextBytes(entry: SealedFile, part: FilePart): number {
  // age adds a header, and 16 bytes to every 64 KiB.
  return (part === "preview" ? SMALL_BYTES : entry.size) * 1.001 + 1024;
}

/** Apply the operator's type limits, as the server's `MediaLimits.allows` does. */
export function isAllowedType(file: { name: string; type: string }, { allowed, denied }: FileLimitsObject): boolean {
  const name = file.name
    .normalize("NFKC")
    .toLowerCase()
    .replace(/(?<![. ])[. ]+$/, "");
  const type = file.type || OPAQUE_TYPE;
  const matches = (pattern: string) =>
    pattern.startsWith(".") ? name.endsWith(pattern) : [type, `${type.split("/")[0]}/*`].includes(pattern);
  return !denied.some(matches) && (!allowed.length || allowed.some(matches));
}

/** Return the type under which decrypted bytes may enter the page. */
export function inlineType(type: string): string {
  const essence = type.split(";")[0]?.trim().toLowerCase() ?? "";
  return INLINE_TYPE.test(essence) ? essence : OPAQUE_TYPE;
}

/**
 * Split the attachments of a plain request into the entries to sign and the attachments for the server.
 *
 * An edit passes the message's opened attachments as `current`. Without `requested`, they all stay.
 */
export function sealFiles(
  requested: RequestedFile[] | undefined,
  current: Attachment[] = [],
): { files: SealedFile[]; attachments: OpaqueAttachment[] } {
  const files: SealedFile[] = [];
  const attachments: OpaqueAttachment[] = [];
  const addUpload = (file: AgeFile, uploaded: string) =>
    attachments.push({ id: String(attachments.length), filename: file.name, uploaded_filename: uploaded });

  for (const file of requested ?? current.map(({ id }): RequestedFile => ({ id }))) {
    const { sealed, uploaded_filename: uploaded, description } = file;
    const kept = uploaded ? undefined : current.find(({ id }) => id === file.id)?.sealed;
    if (kept) {
      const { entry, stored } = kept;
      const spoiler = file.is_spoiler ?? entry.spoiler;
      files.push({ ...entry, spoiler, description: description === undefined ? entry.description : description || undefined });
      attachments.push(...Object.values(stored).map(({ id }) => ({ id })));
    } else if (sealed && uploaded) {
      const spoiler = SPOILER.test(file.filename ?? "");
      files.push({
        ...sealed,
        spoiler,
        description: description || undefined,
        waveform: file.waveform,
        seconds: file.duration_secs,
      });
      addUpload(sealed.original, uploaded);
      if (sealed.preview && file.uploaded_preview) addUpload(sealed.preview, file.uploaded_preview);
    } else {
      throw new UnencryptedFile();
    }
  }
  return { files, attachments };
}

const fieldsOf = (value: unknown) => (value ?? {}) as Record<string, unknown>;
const matching = (value: unknown, pattern: RegExp) => (typeof value === "string" && pattern.test(value) ? value : undefined);
const between = (value: unknown, min: number, max: number) =>
  typeof value === "number" && value >= min && value <= max ? value : undefined;

function readAgeFile(value: unknown): AgeFile | undefined {
  const fields = fieldsOf(value);
  const name = matching(fields.name, /^\w{1,64}\.age$/);
  const identity = matching(fields.identity, /^AGE-SECRET-KEY-1[0-9A-Z]{58}$/);
  const sha256 = matching(fields.sha256, /^[\da-f]{64}$/);
  return name && identity && sha256 ? { name, identity, sha256 } : undefined;
}

function readEntry(value: unknown): SealedFile | undefined {
  const fields = fieldsOf(value);
  const original = readAgeFile(fields.original);
  if (!original) return undefined;
  const name = typeof fields.name === "string" ? fields.name : "";
  return {
    name: name.slice(-255).replace(MISLEADING, "_").replace(SPOILER, "") || "file",
    type: inlineType(typeof fields.type === "string" ? fields.type : ""),
    size: between(fields.size, 0, Number.MAX_SAFE_INTEGER) ?? 0,
    width: between(fields.width, 1, MAX_SIDE),
    height: between(fields.height, 1, MAX_SIDE),
    placeholder: matching(fields.placeholder, /^[A-Za-z\d+/]{7,64}={0,2}$/),
    description: typeof fields.description === "string" ? fields.description.slice(0, 1024) : undefined,
    spoiler: fields.spoiler === true,
    waveform: matching(fields.waveform, /^[A-Za-z\d+/]{2,400}={0,2}$/),
    seconds: between(fields.seconds, 0, MAX_SECONDS),
    original,
    preview: readAgeFile(fields.preview),
  };
}

/**
 * Return the attachments that a message's signed `files` describe. The server only says where their ciphertext is.
 *
 * Their `url` is empty, so that code which doesn't decrypt requests nothing.
 */
export function openFiles(files: unknown[], attachments: Attachment[]): Attachment[] {
  const unclaimed = new Map(attachments.map(({ filename, id, url }) => [filename, { id, url }]));
  const entries = files.slice(0, MAX_FILES).flatMap((file) => readEntry(file) ?? []);
  return entries.map((entry, index) => {
    const stored: OpenedFile["stored"] = {};
    for (const part of ["original", "preview"] as const) {
      const name = entry[part]?.name ?? "";
      if (unclaimed.has(name)) stored[part] = unclaimed.get(name);
      unclaimed.delete(name);
    }
    return {
      id: stored.original?.id ?? String(index),
      url: "",
      filename: entry.name,
      content_type: entry.type,
      size: entry.size,
      width: entry.width,
      height: entry.height,
      placeholder: entry.placeholder,
      description: entry.description,
      flags: entry.spoiler ? IS_SPOILER : 0,
      waveform: entry.waveform,
      duration_secs: entry.seconds,
      sealed: { entry, stored },
    };
  });
}

/** Return the attachments of a reported message. Its reporter can have put anything into `signed`. */
export function openReportedFiles(signed = "", attachments: Attachment[] = []): Attachment[] {
  try {
    const { files } = fieldsOf(JSON.parse(signed.split("\n")[0] ?? ""));
    return Array.isArray(files) ? openFiles(files, attachments) : [];
  } catch {
    return [];
  }
}
