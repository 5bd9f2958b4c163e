// Copy, cut and paste. Other programs get names, and a paste into an editor restores what the names stood for.
import { type Doc, fromWire, masked, slice, toPlain, toWire, wholeTokens } from "../../../core/messages/editor/document.ts";
import { codeAt, scan } from "../../../core/messages/editor/syntax.ts";
import { link } from "../../../core/messages/editor/format.ts";
import { addressIn } from "../../../core/messages/links.ts";
import type { Id } from "../../../core/api/types.ts";
import { copy } from "../../../ui/clipboard.ts";
import { labelOf } from "./labels.ts";
import type { EditorModel } from "./model.ts";

const WIRE_TYPE = "application/x-hearth-message";

/** The clipboards of phones drop custom types, so the page remembers its last copy too. */
let lastCopy: Doc | undefined;

/** Copy wire text that isn't in an editor, such as a message. */
export function copyWire(wire: string, guildId: Id | undefined): Promise<void> {
  lastCopy = fromWire(wire, (tag) => labelOf(tag, guildId));
  return copy(toPlain(lastCopy), lastCopy.tokens.length ? { [WIRE_TYPE]: toWire(lastCopy) } : undefined);
}

export function handleCopy(event: ClipboardEvent, model: EditorModel): void {
  const selection = model.selection();
  if (selection.from === selection.to) return;
  const { from, to } = wholeTokens(model.doc(), selection);
  lastCopy = slice(model.doc(), from, to);
  if (!lastCopy.tokens.length || !event.clipboardData) return;
  event.preventDefault();
  event.clipboardData.setData("text/plain", toPlain(lastCopy));
  event.clipboardData.setData(WIRE_TYPE, toWire(lastCopy));
  if (event.type === "cut") model.insert("");
}

export function handlePaste(event: ClipboardEvent, model: EditorModel): void {
  const text = event.clipboardData?.getData("text/plain").replaceAll("\r\n", "\n");
  const { from, to } = model.selection();
  if (!text || codeAt(masked(model.doc()), from)) return;
  const wire = event.clipboardData?.getData(WIRE_TYPE) || text;
  const selected = model.doc().text.slice(from, to);
  const url = addressIn(text);
  const linksSelection = url && selected.trim() && !selected.includes("\n") && !addressIn(selected);
  const isLastCopy = lastCopy && toPlain(lastCopy) === text && (wire === text || wire === toWire(lastCopy));
  if (linksSelection) model.format((edit) => link(edit, url));
  else if (lastCopy && isLastCopy) model.insert(lastCopy);
  else if (scan(wire).some((region) => region.kind === "tag")) model.insert(wire);
  else return;
  event.preventDefault();
}
