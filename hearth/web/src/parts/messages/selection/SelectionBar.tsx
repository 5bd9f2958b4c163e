// Takes the composer's place while messages are selected, and deletes, moves or forwards them.
import { createMemo, type JSX, onCleanup, onMount, Show } from "solid-js";
import type { Id, Message } from "../../../core/api/types.ts";
import { pressed } from "../../../core/shell/keys.ts";
import { messages as messageWords } from "../../../i18n/messages.ts";
import { selection as words } from "../../../i18n/selection.ts";
import { channels, may } from "../../../store/guilds/channels.ts";
import { messages } from "../../../store/messages/messages.ts";
import { endSelection, isSelected, selectedMessages, setAnchor, setSelection } from "../../../store/messages/selection.ts";
import { backCloses } from "../../../ui/back.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { touch } from "../../../ui/media.ts";
import { OPEN } from "../../../ui/open.ts";
import { say } from "../../../ui/toast.tsx";
import { openDialog } from "../../shell/dialogs.ts";
import { FIELDS } from "../../shell/keyboard/focus.ts";
import { focusComposer } from "../composer/active.ts";
import { messageKey } from "../messageKeys.ts";
import { onDeleted } from "../onDeleted.ts";
import { allows, choose, setChosen } from "./choose.ts";
import { askToDelete, removeWithUndo } from "./remove.ts";
import styles from "./Selection.module.css";
import { isEncrypted } from "../../../store/e2ee/keys.ts";

function messageAt(element: Element | null): Message | undefined {
  return messages[element?.closest<HTMLElement>("[data-message-id]")?.dataset.messageId ?? ""];
}

/** Follow a move of the focus with Shift held: a step back onto the selection shrinks it. */
function extend(from: Message, to: Message | undefined): void {
  if (!to || to.id === from.id) return;
  if (isSelected(from.id) && isSelected(to.id)) setChosen([from], false);
  else setChosen([from, to], true);
  setAnchor(to.id);
}

export default function SelectionBar(props: { channelId: Id }): JSX.Element {
  const { channelId } = props;
  const selected = createMemo(selectedMessages);
  const deletable = createMemo(() => selected().filter((message) => allows("remove", message)));
  const forwardable = createMemo(() => selected().filter((message) => allows("forward", message)));
  const movable = createMemo(() => selected().filter((message) => allows("move", message)));

  function end(): void {
    endSelection(channelId);
    // The focus leaves with this bar or with a dialog.
    setTimeout(() => !touch() && document.activeElement === document.body && focusComposer(channelId));
  }

  function forward(): void {
    if (!forwardable().length) return;
    if (forwardable().length < selected().length) say(words.notForwarded);
    openDialog({ kind: "forward", messages: forwardable(), onDone: end });
  }

  function move(): void {
    const source = channels[channelId];
    if (!source || !movable().length) return;
    if (movable().length < selected().length) say(words.notMoved);
    openDialog({ kind: "move", source, messages: movable(), onDone: end });
  }

  function remove({ shiftKey }: { shiftKey: boolean }): void {
    const doomed = deletable();
    if (!doomed.length) return;
    if (!shiftKey) return askToDelete(doomed, selected().length - doomed.length, end);
    removeWithUndo(doomed);
    end();
  }

  function handleKey(event: KeyboardEvent): void {
    const target = event.target as Element;
    const isCovered = document.querySelector(`:is(${OPEN}):not([data-catch-up])`) !== null;
    if (isCovered || target.matches(FIELDS) || event.ctrlKey || event.metaKey || event.altKey) return;
    const key = messageKey(event);
    const message = messageAt(target);
    const focused = message?.channel_id === channelId ? message : undefined;
    // The timeline moves the focus after this handler.
    if (focused && /^shift arrow(up|down)$/.test(pressed(event))) {
      return addEventListener("keydown", () => extend(focused, messageAt(document.activeElement)), { once: true });
    }
    if (key === "escape") end();
    else if (key === "f") forward();
    else if (key === "delete" || key === "backspace") remove(event);
    else if (focused && [" ", "enter", "x"].includes(key)) choose(focused, event.shiftKey);
    else return;
    event.preventDefault();
    event.stopPropagation();
  }

  onMount(() => addEventListener("keydown", handleKey, true));
  onCleanup(() => removeEventListener("keydown", handleKey, true));
  onDeleted((ids) => setSelection(selectedMessages().filter(({ id }) => !ids.includes(id))));
  backCloses(() => true, end);

  return (
    <div class={styles.bar} role="group" aria-label={words.label} data-selection-bar>
      <IconButton icon="close" label={words.cancel} tip="above" onClick={end} />
      <b class="cut grow" role="status">
        {words.count({ count: selected().length })}
      </b>
      <Show when={!isEncrypted(channelId)}>
        <Button icon="forward" disabled={!forwardable().length} onClick={forward}>
          {messageWords.forward}
        </Button>
      </Show>
      <Show when={channels[channelId]?.guild_id && may(channels[channelId], "MANAGE_MESSAGES")}>
        <Button icon="move" disabled={!movable().length} onClick={move}>
          {messageWords.move}
        </Button>
      </Show>
      <Button icon="trash" kind="bad" disabled={!deletable().length} onClick={remove}>
        {messageWords.delete}
      </Button>
    </div>
  );
}
