// Keeps three things in step: the textarea, the document with its tokens, and the owner's wire text.
import { type Accessor, createEffect, createMemo, createSignal, on, onCleanup, onMount } from "solid-js";
import { directoryOf, loadTypedMembers, type Scope } from "../../../actions/messages/editor/mentions.ts";
import { meetMembers } from "../../../actions/messages/messages.ts";
import {
  diff,
  type Doc,
  fromWire,
  loadWire,
  masked,
  plainDoc,
  reformat,
  slice,
  splice,
  toWire,
  wholeTokens,
} from "../../../core/messages/editor/document.ts";
import { DocHistory } from "../../../core/messages/editor/history.ts";
import { resolveTyped } from "../../../core/messages/editor/mentions.ts";
import type { Range } from "../../../core/messages/editor/syntax.ts";
import type { Edit } from "../../../core/messages/editor/format.ts";
import { labelOf } from "./labels.ts";

const SEARCH_DELAY_MS = 700;

interface Options {
  textarea: () => HTMLTextAreaElement;
  scope: Accessor<Scope>;
  value: Accessor<string>;
  onChange: (wire: string) => void;
  /** Called after the user changed the text. The editor's own edits don't count. */
  onInput: (event: InputEvent) => void;
}

export interface EditorModel {
  textarea: () => HTMLTextAreaElement;
  scope: Accessor<Scope>;
  doc: Accessor<Doc>;
  /** The document with tokens for typed names too. */
  resolved: Accessor<Doc>;
  selection: () => Range;
  /** Replace a range, by default the selection, in one native undo step. A string is wire text. */
  insert: (content: string | Doc, range?: Range) => void;
  /** Do what Backspace does. */
  erase: () => void;
  /** Run a formatting command. Return whether it applied. */
  format: (command: (edit: Edit) => Edit | null) => boolean;
  /** Load the members whose names were typed. The owner's value then mentions them. */
  loadMembers: () => Promise<void>;
}

/** Replace the selection as if the user had typed. Only `execCommand` keeps the native undo history. */
function typeText(textarea: HTMLTextAreaElement, text: string): void {
  if (document.activeElement === textarea) document.execCommand(text ? "insertText" : "delete", false, text);
}

export function createModel({ textarea, scope, value, onChange, onInput }: Options): EditorModel {
  const label = (wire: string) => labelOf(wire, scope().guildId);
  let syncedValue = value();
  const [doc, setDoc] = createSignal(loadWire(syncedValue, label));
  /** The owner's text until the first edit. Its labels still follow names that arrive late. */
  const [pristine, setPristine] = createSignal<string | undefined>(syncedValue);
  let history = new DocHistory(doc());
  let isInserting = false;
  let editStart: number | undefined;
  let dragged: Doc | undefined;

  const hasSigil = createMemo(() => /[@#]/.test(masked(doc())));
  const directory = createMemo(() => (hasSigil() ? directoryOf(scope()) : undefined));
  const resolved = createMemo(() => {
    const names = directory();
    return names ? resolveTyped(doc(), names) : doc();
  });
  const selection = () => ({ from: textarea().selectionStart, to: textarea().selectionEnd });
  const loadMembers = () => loadTypedMembers(doc(), scope().guildId);

  function show(next: Doc): void {
    if (textarea().value !== next.text) textarea().value = next.text;
    setDoc(next);
  }

  function commit(next: Doc): void {
    history.record(next);
    setPristine(undefined);
    show(next);
  }

  function adoptValue(): void {
    if (value() === syncedValue) return;
    syncedValue = value();
    setPristine(syncedValue);
  }

  function write(next: Doc, { from, to }: Range, text: string): void {
    if (from === to && !text) return;
    textarea().focus();
    textarea().setSelectionRange(from, to);
    const { scrollTop, scrollHeight } = textarea();
    isInserting = true;
    typeText(textarea(), text);
    isInserting = false;
    commit(next);
    // Browsers scroll to the caret only for real typing.
    const isAtEnd = from + text.length === next.text.length;
    textarea().scrollTop = textarea().scrollHeight - (isAtEnd ? 0 : scrollHeight - scrollTop);
  }

  function insert(content: string | Doc, range = selection()): void {
    const inserted = typeof content === "string" ? fromWire(content, label) : content;
    const whole = wholeTokens(doc(), range);
    const target = range.from === range.to ? { from: whole.to, to: whole.to } : whole;
    write(splice(doc(), target, inserted), target, inserted.text);
  }

  function erase(): void {
    const { from, to } = selection();
    const previous = new Intl.Segmenter().segment(doc().text).containing(from - 1);
    insert("", { from: from < to ? from : (previous?.index ?? from), to });
  }

  function format(command: (edit: Edit) => Edit | null): boolean {
    const edit = command({ text: masked(doc()), ...wholeTokens(doc(), selection()) });
    if (!edit) return false;
    const next = reformat(reformat(doc(), edit.stripped ?? edit.text), edit.text);
    const change = diff(doc().text, next.text);
    write(next, change, change.text);
    textarea().focus();
    textarea().setSelectionRange(edit.from, edit.to);
    return true;
  }

  function handleInput(event: InputEvent): void {
    const { value: text, selectionStart, selectionEnd } = textarea();
    const isDrop = event.inputType === "insertFromDrop";
    const start = isDrop ? selectionStart : editStart;
    editStart = undefined;
    if (isInserting) return;
    const isHistory = event.inputType === "historyUndo" || event.inputType === "historyRedo";
    const restored = isHistory && history.travel(event.inputType === "historyUndo" ? -1 : 1, text);
    if (restored) show(restored);
    else {
      const change = isHistory ? diff(doc().text, text) : diff(doc().text, text, start, selectionEnd);
      commit(splice(doc(), change, isDrop && dragged?.text === change.text ? dragged : plainDoc(change.text)));
    }
    onInput(event);
  }

  onMount(() => {
    textarea().addEventListener("beforeinput", () => (editStart = selection().from));
    textarea().addEventListener("input", handleInput);
    textarea().addEventListener("dragstart", () => (dragged = slice(doc(), selection().from, selection().to)));
  });
  createEffect(() => {
    const wire = pristine();
    if (wire === undefined) return;
    const loaded = loadWire(wire, label);
    history = new DocHistory(loaded);
    show(loaded);
  });
  createEffect(on(pristine, (wire) => meetMembers(scope().guildId, wire?.match(/(?<=<@!?)\d{1,19}(?=>)/g) ?? [])));
  createEffect(on(value, adoptValue));
  createEffect(
    on(resolved, (current) => {
      const wire = toWire(current);
      if (pristine() !== undefined || wire === syncedValue) return;
      syncedValue = wire;
      onChange(wire);
      // The owner may reject the change, and then its value triggers no effect.
      adoptValue();
    }),
  );
  createEffect(
    on(doc, () => {
      if (!hasSigil()) return;
      // Sending or saving repeats a failed search and reports the error.
      const timer = setTimeout(() => void loadMembers().catch(() => null), SEARCH_DELAY_MS);
      onCleanup(() => clearTimeout(timer));
    }),
  );

  return { textarea, scope, doc, resolved, selection, insert, erase, format, loadMembers };
}
