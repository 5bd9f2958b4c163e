// The way to the files of encrypted messages, whose code loads with the first one.
import { saveUrl } from "../../../core/api/cdn.ts";
import type { OpenedFile } from "../../../core/e2ee/files.ts";
import { lazy } from "../../../ui/loading/lazy.ts";
import { attempt } from "../../../ui/toast.tsx";
import { saveFile, saveLink } from "../../shell/saveFile.ts";

const load = () => import("../../e2ee/SealedFiles.tsx");
export const SealedTile = lazy(async () => ({ default: (await load()).SealedTile }));
export const SealedFile = lazy(async () => ({ default: (await load()).SealedFile }));
export const SealedSlide = lazy(async () => ({ default: (await load()).SealedSlide }));

/** An attachment, or a picture of the viewer. */
export interface Source {
  url: string;
  sealed?: OpenedFile;
}

/** Return a file's URL on the server, which names it whether or not it's decrypted. */
export const storedUrl = (file: Source): string => file.sealed?.stored.original?.url ?? file.url;

/** Return a file as `saveFile` takes it. */
export async function contentOf({ url, sealed }: Source): Promise<Blob | string> {
  return sealed ? (await import("../../e2ee/decrypted.ts")).readDecrypted(sealed) : saveUrl(url);
}

export const saveSource = (file: Source, name: string): void => void attempt(async () => saveFile(await contentOf(file), name));

/** Return the attributes of a link that saves a file. An encrypted one has no address to copy. */
export function saveLinkOf(file: Source, name: string): { href: string; onClick: (event: Event) => void } {
  if (!file.sealed) return saveLink(saveUrl(file.url), name);
  const onClick = (event: Event) => {
    event.preventDefault();
    saveSource(file, name);
  };
  return { href: "#", onClick };
}
