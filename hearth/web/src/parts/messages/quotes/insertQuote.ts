// Puts a quote into the message box.
import type { Id } from "../../../core/api/types.ts";
import { activeComposer, focusComposer } from "../composer/active.ts";

/** Insert a quote on lines of its own. It goes after the draft, where it can't end up in code or replace anything. */
export function insertQuote(channelId: Id, quote: string): void {
  const editor = activeComposer(channelId);
  if (!quote || !editor) return;
  getSelection()?.removeAllRanges();
  focusComposer(channelId);
  const { text } = editor.doc();
  const lineBreak = text && !text.endsWith("\n") ? "\n" : "";
  editor.insert(`${lineBreak}${quote}\n`, { from: text.length, to: text.length });
}
