// Copy text, also on `http://` pages, where browsers withhold `navigator.clipboard`.
import { common } from "../i18n/common.ts";
import { say } from "./toast.tsx";

/** Copy a text and say whether it worked. `formats` has other versions of it, by media type. */
export async function copy(text: string, formats?: Record<string, string>): Promise<void> {
  // Only a copy event can set a custom type.
  const done = (formats && bySelection(text, formats)) || (await byClipboard(text)) || bySelection(text);
  if (done) say(common.copied);
  else say(common.notCopied, true);
}

async function byClipboard(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    return false;
  }
}

/** Select the text in a field that nobody sees, and copy the selection. */
function bySelection(text: string, formats: Record<string, string> = {}): boolean {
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
