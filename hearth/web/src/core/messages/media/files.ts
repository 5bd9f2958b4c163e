// Attachments: their names, their kinds, and the shape in which they are shown.
import type { Attachment } from "../../api/types.ts";

const SPOILER = "SPOILER_";
export const IS_SPOILER = 1 << 3;

/** Return a file's name as its sender wrote it, with its ending. */
export function fileName(file: Pick<Attachment, "filename" | "title">): string {
  const plain = file.filename.startsWith(SPOILER) ? file.filename.slice(SPOILER.length) : file.filename;
  const ending = /\.[^.]{1,16}$/.exec(plain)?.[0] ?? "";
  const title = file.title?.startsWith(SPOILER) ? file.title.slice(SPOILER.length) : file.title;
  if (!title) return plain;
  return title.toLowerCase().endsWith(ending.toLowerCase()) ? title : title + ending;
}

export function isSpoiler(file: Attachment): boolean {
  return file.filename.startsWith(SPOILER) || ((file.flags ?? 0) & IS_SPOILER) !== 0;
}

/** Return whether a file is a picture of known size, which browsers show. */
export function isPicture(file: Attachment): file is Attachment & { width: number; height: number } {
  return Boolean(file.content_type?.startsWith("image/") && file.width && file.height);
}

/** Return a picture's size scaled down to fit into a box. */
export function fit(width: number, height: number, most: { width: number; height: number }): { width: number; height: number } {
  const scale = Math.min(1, most.width / width, most.height / height);
  return { width: Math.max(1, Math.round(width * scale)), height: Math.max(1, Math.round(height * scale)) };
}
