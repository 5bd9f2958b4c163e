// The only way to save a file. In the installed iPhone app, a download would open a preview that has no way back.
import { isAppleApp } from "../../ui/install.ts";
import { touch } from "../../ui/media.ts";
import { offerToOpen } from "./OpenDialog.tsx";
import { openSaveDialog, type SaveItem } from "./SaveDialog.tsx";

/** Time for the browser to begin saving a file. */
const SAVE_MS = 60_000;
/** Browsers drop a download that follows another too closely. */
const DOWNLOAD_INTERVAL_MS = 300;

const saveInAppleApp = (items: SaveItem[]) => ("share" in navigator ? openSaveDialog(items) : offerToOpen(items));

/** Save some data, or the file at a URL. Without `name`, the server names it. */
export function saveFile(source: Blob | string, name = ""): void {
  if (isAppleApp()) return saveInAppleApp([{ source, name }]);
  const href = typeof source === "string" ? source : URL.createObjectURL(source);
  Object.assign(document.createElement("a"), { href, download: name }).click();
  if (href !== source) setTimeout(() => URL.revokeObjectURL(href), SAVE_MS);
}

function downloadEach(items: SaveItem[]): void {
  items.forEach(({ source, name }, index) => setTimeout(() => saveFile(source, name), index * DOWNLOAD_INTERVAL_MS));
}

/** Save several files in one step. A phone gets them in its share sheet, which leads to its gallery. */
export function saveFiles(items: SaveItem[]): void {
  if (isAppleApp()) return saveInAppleApp(items);
  const canShare = touch() && navigator.canShare?.({ files: [new File([], "photo.jpg", { type: "image/jpeg" })] });
  if (canShare) openSaveDialog(items, downloadEach);
  else downloadEach(items);
}

/** Return the attributes of a link that saves a file. */
export function saveLink(href: string, name = ""): { href: string; download: string; onClick: (event: Event) => void } {
  const onClick = (event: Event) => {
    if (!isAppleApp()) return;
    event.preventDefault();
    saveFile(href, name);
  };
  return { href, download: name, onClick };
}
