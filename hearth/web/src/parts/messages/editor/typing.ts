// Additions to native typing: formatting keys, whole-token deletion and instant emoji.
import { nameEmoji } from "../../../actions/messages/emojiNames.ts";
import { masked, wholeTokens } from "../../../core/messages/editor/document.ts";
import { codeAt, scan } from "../../../core/messages/editor/syntax.ts";
import { link, nextLine } from "../../../core/messages/editor/format.ts";
import { toggle } from "../../../core/messages/editor/toggle.ts";
import { FIXED, pressed } from "../../../core/shell/keys.ts";
import type { EditorModel } from "./model.ts";

const STYLES = ["bold", "italic", "underline", "strike", "code"] as const;

/** Run the formatting command of a key. Return whether there was one. */
export function handleFormatKey(event: KeyboardEvent, model: EditorModel): boolean {
  const keys = pressed(event);
  const style = STYLES.find((name) => FIXED[name] === keys);
  if (style) return model.format((edit) => toggle(edit, style));
  // Without a selection, Ctrl+K opens the quick switcher.
  if (keys === FIXED.link) return model.selection().from < model.selection().to && model.format(link);
  return (keys === "enter" || keys === "shift enter") && model.format(nextLine);
}

/** Select the token next to the caret, so that the key's native action deletes it or steps over it as a whole. */
export function selectAdjacentToken(event: KeyboardEvent, model: EditorModel): void {
  const { from, to } = model.selection();
  const keys = pressed(event);
  // Arrow keys move visually, which differs from the text order in right-to-left scripts.
  const mayStep = from === to && !/[\u0590-\u08ff]/.test(model.doc().text);
  const backward = keys === "backspace" || (mayStep && keys === "arrowleft");
  const forward = keys === "delete" || (mayStep && keys === "arrowright");
  if (!backward && !forward) return;
  const position = backward ? from - 1 : from;
  const adjacent = model.doc().tokens.find((token) => token.from <= position && position < token.to);
  const range = from === to ? adjacent : wholeTokens(model.doc(), { from, to });
  if (range) model.textarea().setSelectionRange(range.from, range.to);
}

/** Replace the ":name:" or the raw tag that the user has just finished typing. */
export function convertAtCaret(model: EditorModel): void {
  const { to } = model.selection();
  const before = masked(model.doc()).slice(0, to);
  if (!/[:>]$/.test(before) || codeAt(before, to)) return;
  const tag = scan(before).find((region) => region.kind === "tag" && region.to === to);
  if (tag) return model.insert(before.slice(tag.from), tag);
  const name = /(?<=^|^\+|\s|[^ -~]):[\w+-]{1,64}:$/.exec(before);
  if (!name) return;
  const emoji = nameEmoji(name[0], model.scope().guildId);
  if (emoji !== name[0]) model.insert(emoji, { from: name.index, to });
}
