// The state and keys of the editor's suggestion list.
import { type Accessor, createEffect, createMemo, createSignal, createUniqueId, on, onCleanup } from "solid-js";
import { loadEmoji } from "../../../actions/messages/emojiNames.ts";
import { findMembers } from "../../../actions/guilds/members.ts";
import { isClearMatch, type Trigger, triggerAt } from "../../../core/messages/editor/completion.ts";
import { masked } from "../../../core/messages/editor/document.ts";
import { pressed } from "../../../core/shell/keys.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { type Candidate, findCandidates } from "./candidates.ts";
import type { EditorModel } from "./model.ts";

const SEARCH_DELAY_MS = 150;

export interface Autocomplete {
  listId: string;
  candidates: Accessor<Candidate[]>;
  /** The index of the candidate that Enter takes, or -1. */
  selected: Accessor<number>;
  /** Suggest names for the text before the caret. */
  open: () => void;
  close: () => void;
  closeIfCaretMoved: () => void;
  accept: (candidate: Candidate | undefined) => void;
  /** Return whether the list used the key. */
  handleKey: (event: KeyboardEvent) => boolean;
}

export function createAutocomplete(model: EditorModel, allowSilent: Accessor<boolean>): Autocomplete {
  const [trigger, setTrigger] = createSignal<Trigger>();
  /** The choice made with arrow keys. An index would point at somebody else when more members arrive. */
  const [chosenWire, setChosenWire] = createSignal<string>();
  const candidates = createMemo(() => {
    const current = trigger();
    return current ? findCandidates(current, model.scope(), allowSilent()) : [];
  });
  const selected = createMemo(() => {
    if (chosenWire()) return candidates().findIndex(({ wire }) => wire === chosenWire());
    const [current, first] = [trigger(), candidates()[0]];
    return current && first && isClearMatch(current, first.names) ? 0 : -1;
  });

  function open(): void {
    setChosenWire(undefined);
    setTrigger(triggerAt(masked(model.doc()), model.selection().to));
  }

  function close(): void {
    setTrigger(undefined);
  }

  function closeIfCaretMoved(): void {
    if (model.selection().from !== trigger()?.to) close();
  }

  function accept(candidate: Candidate | undefined): void {
    const range = trigger();
    close();
    if (!range || !candidate) return;
    const to = model.doc().text[range.to] === " " ? range.to + 1 : range.to;
    model.insert(`${candidate.wire} `, { from: range.from, to });
  }

  function handleKey(event: KeyboardEvent): boolean {
    closeIfCaretMoved();
    const list = candidates();
    if (!list.length) return false;
    const key = pressed(event);
    const index = Math.max(selected(), 0);
    if (key === "arrowdown") setChosenWire(list[(selected() + 1) % list.length]?.wire);
    else if (key === "arrowup") setChosenWire(list.at(index - 1)?.wire);
    else if (key === "tab" || (key === "enter" && selected() >= 0)) accept(list[index]);
    else if (key === "escape") close();
    else return false;
    return true;
  }

  createEffect(on(model.doc, closeIfCaretMoved));
  createEffect(() => {
    const { sigil, query } = trigger() ?? {};
    const { guildId } = model.scope();
    // Without the table, the list has only custom emoji.
    if (sigil === ":") loadEmoji().catch(() => null);
    if (sigil !== "@" || !query || query.split(" ").length > 2 || !guildId || !guilds[guildId]?.large) return;
    const timer = setTimeout(() => findMembers(guildId, query, 25), SEARCH_DELAY_MS);
    onCleanup(() => clearTimeout(timer));
  });

  return { listId: createUniqueId(), candidates, selected, open, close, closeIfCaretMoved, accept, handleKey };
}
