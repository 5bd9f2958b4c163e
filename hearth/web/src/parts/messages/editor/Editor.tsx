// The editor for every text that is rendered with mentions. Its value is wire text, and it displays names and emoji.
// A native textarea does the editing, so input methods, autocorrect and undo work as everywhere else.
import { createMemo, createSignal, type JSX, Show, Suspense } from "solid-js";
import { lazy } from "../../../ui/loading/lazy.ts";
import { forcedDirection } from "../../../core/messages/editor/direction.ts";
import { EMOJI_PLACEHOLDER, masked, toPlain } from "../../../core/messages/editor/document.ts";
import { highlight } from "../../../core/messages/editor/highlight.ts";
import { codeAt } from "../../../core/messages/editor/syntax.ts";
import { emojiTag } from "../../../core/messages/emoji/names.ts";
import { FIXED, pressed } from "../../../core/shell/keys.ts";
import type { Channel, Emoji, Id } from "../../../core/api/types.ts";
import { editor as labels } from "../../../i18n/editor.ts";
import { type Box, boxOf } from "../../../ui/beside.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { touch } from "../../../ui/media.ts";
import { dockOpener, openPicker } from "../pickers/EmojiPickerHost.tsx";
import { createAutocomplete } from "./autocomplete.ts";
import { handleCopy, handlePaste } from "./clipboard.ts";
import styles from "./Editor.module.css";
import { Mirror } from "./Mirror.tsx";
import { createModel, type EditorModel } from "./model.ts";
// Other lists override these styles, so they must precede the lazy ones.
import "../../../ui/Choices.module.css";
import { convertAtCaret, handleFormatKey, selectAdjacentToken } from "./typing.ts";
import { createSelectedRange } from "./selectedRange.ts";
import { Suggestions } from "./Suggestions.tsx";

const EmojiPicker = lazy(() => import("../pickers/EmojiPicker.tsx"));
const FormatBar = lazy(() => import("./FormatBar.tsx"));

export interface EditorProps {
  value: string;
  onChange: (value: string) => void;
  /** The channel of a message. Other texts name only their community, if they have one. */
  channel?: Channel;
  guildId?: Id;
  ref?: (model: EditorModel) => void;
  attributes?: JSX.TextareaHTMLAttributes<HTMLTextAreaElement> & Record<`data-${string}`, string>;
  /** The minimum height in lines. */
  rows?: number;
  /** The parent element draws the frame. */
  frameless?: boolean;
  /** The text takes a whole row, and the emoji button goes below it. Without a frame, the parent must wrap its items. */
  stacked?: boolean;
  /** Suggest @silent. */
  allowSilent?: boolean;
  /** The label of the emoji button. */
  emojiLabel?: string;
  /** Opens another picker in place of the emoji picker. */
  onPickEmoji?: (button: Element) => void;
  /** Called for Enter. Without this handler, on touch screens and in code blocks, Enter adds a line. */
  onSubmit?: () => void;
  /** Whether the text is a document, which only Ctrl+Enter submits. */
  multiline?: boolean;
  /** Gets the keys that the suggestion list leaves. Returns whether it used the key. */
  onKey?: (event: KeyboardEvent) => boolean;
  /** Gets each paste first, and prevents its default to take it. */
  onPaste?: (event: ClipboardEvent) => void;
}

export function Editor(props: EditorProps): JSX.Element {
  let root!: HTMLDivElement;
  let textarea!: HTMLTextAreaElement;
  let emojiButton!: HTMLButtonElement;
  const [composing, setComposing] = createSignal(false);
  const [pickerAnchor, setPickerAnchor] = createSignal<Box>();
  const scope = createMemo(() => ({ channel: props.channel, guildId: props.channel?.guild_id ?? props.guildId }));
  const model = createModel({
    textarea: () => textarea,
    scope,
    value: () => props.value,
    onChange: (value) => props.onChange(value),
    onInput(event) {
      if (event.inputType === "insertText") {
        // Taking a suggestion can end a composition without an event.
        setComposing(false);
        convertAtCaret(model);
      }
      // Nobody expects Enter to complete the last word of a paste, or to redo what they have just undone.
      if (/^(?:history|insertFrom(?:Paste|Drop))/.test(event.inputType)) autocomplete.close();
      else autocomplete.open();
    },
  });
  const autocomplete = createAutocomplete(model, () => props.allowSilent ?? false);
  const selectedRange = createSelectedRange(model, () => root);
  const segments = createMemo(() => highlight(model.resolved()));
  const direction = createMemo(() => forcedDirection(model.resolved()));
  const isSuggesting = () => autocomplete.candidates().length > 0;
  const activeOption = () => (autocomplete.selected() < 0 ? "" : `${autocomplete.listId}-${autocomplete.selected()}`);
  // Input methods underline in the text's own color. Phone keyboards compose every word, so they are exempt.
  const isMirrored = () => segments().some((segment) => segment.styles) && (!composing() || touch());
  const isPickerDocked = () => dockOpener() !== undefined && dockOpener() === emojiButton;
  props.ref?.(model);

  const insertEmoji = (emoji: Emoji) => model.insert(emoji.id ? emojiTag(emoji) : (emoji.name ?? ""));

  function pickEmoji(): void {
    if (props.onPickEmoji) return props.onPickEmoji(emojiButton);
    // Settings pages and their dialogs have no shared picker.
    if (props.channel && !root.closest("dialog")) openPicker(emojiButton, scope().guildId, insertEmoji, "text", model.erase);
    else setPickerAnchor(boxOf(emojiButton));
  }

  function submits(keys: string): boolean {
    if (keys === "ctrl enter") return true;
    return keys === "enter" && !props.multiline && !touch() && codeAt(masked(model.doc()), model.selection().from) !== "block";
  }

  function handleKey(event: KeyboardEvent): boolean {
    if (autocomplete.handleKey(event) || props.onKey?.(event)) return true;
    const keys = pressed(event);
    if (props.onSubmit && submits(keys)) props.onSubmit();
    else if (keys === FIXED.emoji) pickEmoji();
    else return handleFormatKey(event, model);
    return true;
  }

  return (
    <div ref={root} class={styles.editor} data-framed={props.frameless ? undefined : ""} data-stacked={props.stacked ? "" : undefined}>
      <div class={styles.layers} data-mirrored={isMirrored() ? "" : undefined} data-direction={direction()} style={{ "--rows": props.rows ?? 1 }}>
        <Mirror segments={segments()} textarea={() => textarea} />
        <textarea
          {...props.attributes}
          ref={textarea}
          dir={direction() ?? "auto"}
          autocomplete="off"
          aria-autocomplete="list"
          aria-controls={isSuggesting() ? autocomplete.listId : props.attributes?.["aria-controls"]}
          aria-activedescendant={activeOption() || props.attributes?.["aria-activedescendant"]}
          aria-description={model.doc().text.includes(EMOJI_PLACEHOLDER) ? toPlain(model.doc()) : undefined}
          onKeyDown={(event) => {
            if (!handleKey(event)) return selectAdjacentToken(event, model);
            event.preventDefault();
            event.stopPropagation();
          }}
          onKeyUp={autocomplete.closeIfCaretMoved}
          onClick={autocomplete.closeIfCaretMoved}
          onBlur={autocomplete.close}
          onCompositionStart={() => setComposing(true)}
          onCompositionEnd={() => setComposing(false)}
          onCopy={(event) => handleCopy(event, model)}
          onCut={(event) => handleCopy(event, model)}
          onPaste={(event) => {
            props.onPaste?.(event);
            if (!event.defaultPrevented) handlePaste(event, model);
          }}
        />
      </div>
      <Show when={!isSuggesting() && !isPickerDocked() && selectedRange()}>
        {(range) => (
          <Suspense>
            {/* A touch screen has its own menu above the selection. */}
            <FormatBar model={model} range={range()} inline={touch() && Boolean(props.stacked)} />
          </Suspense>
        )}
      </Show>
      <IconButton
        ref={emojiButton}
        icon={isPickerDocked() ? "keyboard" : "smile"}
        label={isPickerDocked() ? labels.showKeyboard : (props.emojiLabel ?? labels.insertEmoji)}
        tip="above"
        tabindex={props.frameless ? undefined : -1}
        aria-keyshortcuts="Control+E"
        disabled={props.attributes?.disabled}
        onMouseDown={(event) => event.preventDefault()}
        onClick={pickEmoji}
      />
      <Show when={isSuggesting()}>
        <Suggestions state={autocomplete} anchor={(props.frameless && root.parentElement) || root} guildId={scope().guildId} />
      </Show>
      <Show when={pickerAnchor()} keyed>
        {(at) => (
          <Suspense>
            <EmojiPicker
              asked={{ at, guildId: scope().guildId, choose: insertEmoji, several: "text", erase: model.erase }}
              onClose={() => setPickerAnchor(undefined)}
            />
          </Suspense>
        )}
      </Show>
    </div>
  );
}
