// The items of a message's menu that act on its images.
import type { Message } from "../../../core/api/types.ts";
import { previewUrl } from "../../../core/messages/media/preview.ts";
import { common } from "../../../i18n/common.ts";
import { files } from "../../../i18n/files.ts";
import { messages } from "../../../i18n/messages.ts";
import { saveFiles } from "../../shell/saveFile.ts";
import { attempt, say } from "../../../ui/toast.tsx";
import type { Section } from "../../shell/sections.ts";
import { hidesDownloads, picturesOf } from "./pictures.ts";
import { contentOf, saveSource, type Source } from "./sealed.ts";

const MAX_COPY_SIZE = { width: 4096, height: 4096 };

/** Convert an image to PNG, the only format that every clipboard accepts. */
async function toPng(file: Source): Promise<Blob> {
  const content = await contentOf(file);
  const image = new Image();
  image.src = content instanceof Blob ? URL.createObjectURL(content) : previewUrl(file, MAX_COPY_SIZE, { fullQuality: true });
  await image.decode().finally(() => URL.revokeObjectURL(image.src));
  const canvas = new OffscreenCanvas(image.naturalWidth, image.naturalHeight);
  canvas.getContext("2d")?.drawImage(image, 0, 0);
  return canvas.convertToBlob();
}

function copyImage(file: Source): void {
  navigator.clipboard.write([new ClipboardItem({ "image/png": toPng(file) })]).then(
    () => say(common.copied),
    () => say(messages.imageNotCopied, true),
  );
}

/** Return a function that saves all images and videos of a message, if it has several and may be saved. */
export function albumSaver(message: Message): (() => void) | undefined {
  const album = picturesOf([message]);
  if (album.length < 2 || hidesDownloads(message.channel_id)) return undefined;
  const items = () => Promise.all(album.map(async (file) => ({ source: await contentOf(file), name: file.name })));
  return () => void attempt(async () => saveFiles(await items()));
}

export function albumItems(message: Message): Section {
  const run = albumSaver(message);
  return run ? [{ text: files.saveAll, icon: "downloadAll", run }] : [];
}

/** Return the items for the pressed image, or else the message's only one. `data-image` is empty if downloads are hidden. */
export function imageItems(message: Message, row: Element, pressed?: Element): Section {
  const links = [...row.querySelectorAll<HTMLElement>("a[data-image], [data-sealed]")];
  const link = links.length === 1 ? links[0] : links.find((candidate) => candidate.contains(pressed ?? null));
  const [url, name] = [link?.getAttribute("href"), link?.dataset.image];
  const file = url ? { url } : message.attachments.find(({ id }) => id === link?.dataset.sealed);
  if (!file || !name) return [];
  return [
    { text: messages.saveImage, icon: "download", run: () => saveSource(file, name) },
    "ClipboardItem" in window && { text: messages.copyImage, icon: "picture", fold: "phone", run: () => copyImage(file) },
  ];
}
