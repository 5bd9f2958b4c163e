// Makes the thumbnails of the upload tray.
import { changeUpload, uploads } from "../../../store/messages/uploads.ts";
import { shrinkImage } from "./images.ts";

const LIMITS = { longestPx: 360, maxBytes: 1 << 20, still: true };

/** Photos are decoded one at a time, because ten at once exhaust a phone's memory. */
let queue = Promise.resolve();

/** Give an upload its thumbnail. A file that cannot be decoded keeps its icon, and is sent all the same. */
export function addThumbnail(key: string, file: File): void {
  const isInTray = () => uploads.some((upload) => upload.key === key && !upload.nonce);
  queue = queue.then(async () => {
    const thumbnail = isInTray() && (await shrinkImage(file, LIMITS).catch(() => null));
    if (thumbnail && isInTray()) changeUpload(key, { preview: URL.createObjectURL(thumbnail) });
  });
}
