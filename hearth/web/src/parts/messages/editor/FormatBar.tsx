// The formatting buttons for an editor's selected text.
import { createEffect, createMemo, createSignal, For, type JSX, on, onCleanup, onMount } from "solid-js";
import { masked } from "../../../core/messages/editor/document.ts";
import { type Edit, link } from "../../../core/messages/editor/format.ts";
import { findSpans, type Span, type Style } from "../../../core/messages/editor/spans.ts";
import type { Range } from "../../../core/messages/editor/syntax.ts";
import { hasStyle, isQuote, toggle, toggleQuote } from "../../../core/messages/editor/toggle.ts";
import { editor as labels } from "../../../i18n/editor.ts";
import { fixedKeys } from "../../../i18n/fixedKeys.ts";
import type { Box } from "../../../ui/beside.ts";
import { IconButton } from "../../../ui/Button.tsx";
import type { IconName } from "../../../ui/Icon.tsx";
import { touch } from "../../../ui/media.ts";
import { putBeside } from "../../../ui/placement.ts";
import styles from "./FormatBar.module.css";
import type { EditorModel } from "./model.ts";

/** The room that a touch screen's own selection menu takes above the text, and its handles below. */
const SYSTEM_MENU_PX = 56;
const HANDLE_PX = 24;

interface Command {
  icon: IconName;
  label: string;
  run: (edit: Edit) => Edit;
  isOn?: (edit: Edit, spans: Span[]) => boolean;
}

const styleCommand = (style: Style, icon: IconName, label: string): Command => ({
  icon,
  label,
  run: (edit) => toggle(edit, style),
  isOn: (edit, spans) => hasStyle(edit, style, spans),
});

/** A phone has no room for the last ones, which scroll into view. */
const COMMANDS: Command[] = [
  styleCommand("bold", "bold", fixedKeys.bold),
  styleCommand("italic", "italic", fixedKeys.italic),
  styleCommand("strike", "strike", fixedKeys.strike),
  styleCommand("spoiler", "eye", labels.format.spoiler),
  styleCommand("code", "code", fixedKeys.code),
  { icon: "quote", label: labels.format.quote, run: toggleQuote, isOn: isQuote },
  { icon: "link", label: labels.format.link, run: link },
  styleCommand("underline", "underline", fixedKeys.underline),
];

/** Return where the visible part of a selection starts. A textarea can't tell, so a copy of its mirror is measured. */
function measureStart(textarea: HTMLTextAreaElement, { from }: Range): Box {
  const copy = textarea.previousElementSibling?.cloneNode() as HTMLElement;
  const text = copy.appendChild(new Text(textarea.value));
  Object.assign(copy.style, { position: "absolute", inset: "0", visibility: "hidden" });
  textarea.after(copy);
  copy.scrollTop = textarea.scrollTop;
  const character = document.createRange();
  character.setStart(text, Math.min(from, text.length));
  character.setEnd(text, Math.min(from + 1, text.length));
  const { left, top, height } = character.getBoundingClientRect();
  copy.remove();
  const field = textarea.getBoundingClientRect();
  const visibleTop = Math.max(field.top, Math.min(top, field.bottom - height));
  return { left, right: left, top: visibleTop, bottom: visibleTop + height };
}

/** `inline` puts the bar in the row of buttons below the text. Otherwise it floats beside the selection. */
export default function FormatBar(props: { model: EditorModel; range: Range; inline: boolean }): JSX.Element {
  let bar!: HTMLDivElement;
  /** The one button that Tab reaches. */
  const [cursor, setCursor] = createSignal(0);
  const text = createMemo(() => masked(props.model.doc()));
  const spans = createMemo(() => findSpans(text()));

  function place(): void {
    // A new mark moves the selection, but the next click must find the buttons where they were.
    if (props.inline || !bar.isConnected || (!touch() && bar.matches(":hover"))) return;
    bar.togglePopover(true);
    const textarea = props.model.textarea();
    if (!touch()) return putBeside(bar, measureStart(textarea, props.range), "above");
    const { left, right, top, bottom } = textarea.getBoundingClientRect();
    putBeside(bar, { left, right, top: top - SYSTEM_MENU_PX, bottom: bottom + HANDLE_PX }, "below");
  }

  function handleKey(event: KeyboardEvent): void {
    const step = { ArrowRight: 1, ArrowLeft: -1 }[event.key];
    if (step) [...bar.querySelectorAll("button")].at((cursor() + step) % COMMANDS.length)?.focus();
    else if (event.key === "Escape") props.model.textarea().focus();
    else return;
    event.preventDefault();
    event.stopPropagation();
  }

  const listeners = new AbortController();
  createEffect(on(() => [props.range, props.inline], place));
  onMount(() => {
    addEventListener("scroll", place, { capture: true, passive: true, signal: listeners.signal });
    visualViewport?.addEventListener("resize", () => requestAnimationFrame(place), { signal: listeners.signal });
  });
  onCleanup(() => listeners.abort());

  return (
    <div
      ref={bar}
      popover={props.inline ? undefined : "manual"}
      role="toolbar"
      data-passive
      aria-label={labels.format.label}
      class={styles.bar}
      data-format-bar={props.inline ? "inline" : "floating"}
      // The text keeps the focus, and with it the selection and a phone's keyboard.
      onMouseDown={(event) => event.preventDefault()}
      onKeyDown={handleKey}
    >
      <For each={COMMANDS}>
        {({ icon, label, run, isOn }, index) => (
          <IconButton
            icon={icon}
            label={label}
            tip="above"
            tabindex={index() === cursor() ? 0 : -1}
            pressed={isOn?.({ text: text(), ...props.range }, spans())}
            onFocus={() => setCursor(index())}
            onClick={() => props.model.format(run)}
          />
        )}
      </For>
    </div>
  );
}
