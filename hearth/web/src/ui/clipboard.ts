// Copy text, also on `http://` pages, where browsers withhold `navigator.clipboard`.
import { common } from "../i18n/common.ts";
import { openCopyDialog } from "./CopyDialog.tsx";
import { say } from "./toast.tsx";

type Formats = Record<string, string>;

/**
 * Copy a text, or show it if the browser refuses. `formats` has other versions of it, by media type.
 *
 * WebKit copies only while a tap's handler runs. So don't wait for a text that needs a request, but pass its promise.
 */
export async function copy(text: string | Promise<string>, formats?: Formats): Promise<void> {
  if (await tryToCopy(text, formats)) return;
  const known = await text;
  openCopyDialog(known, () => tryToCopy(known, formats));
}

async function tryToCopy(text: string | Promise<string>, formats?: Formats): Promise<boolean> {
  // Only a copy event can set a custom type.
  const hasFormats = formats !== undefined && typeof text === "string" && bySelection(text, formats);
  const isCopied = hasFormats || (await byClipboard(text)) || bySelection(await text);
  if (isCopied) say(common.copied);
  return isCopied;
}

async function byClipboard(text: string | Promise<string>): Promise<boolean> {
  const toBlob = (known: string) => new Blob([known], { type: "text/plain" });
  try {
    if (typeof text === "string") await navigator.clipboard.writeText(text);
    else await navigator.clipboard.write([new ClipboardItem({ "text/plain": text.then(toBlob) })]);
    return true;
  } catch {
    return false;
  }
}

/** Select the text in a field that nobody sees, and copy the selection. */
function bySelection(text: string, formats: Formats = {}): boolean {
  const before = document.activeElement as HTMLElement | null;
  const field = document.createElement("textarea");
  field.value = text;
  field.readOnly = true;
  field.className = "unseen";
  let wasSelected = false;
  field.addEventListener("copy", (event) => {
    wasSelected = true;
    if (!event.clipboardData) return;
    event.preventDefault();
    for (const [type, data] of Object.entries({ "text/plain": text, ...formats })) event.clipboardData.setData(type, data);
  });
  // Only what is inside the top dialog can be selected.
  (before?.closest("dialog[open]") ?? [...document.querySelectorAll("dialog[open]")].at(-1) ?? document.body).append(field);
  field.select();
  // The command also succeeds if it copies nothing.
  const done = document.execCommand("copy") && wasSelected;
  field.remove();
  before?.focus({ preventScroll: true });
  return done;
}
