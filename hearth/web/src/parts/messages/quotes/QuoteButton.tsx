// The button beside the text that a mouse has selected in a message.
import { createEffect, createSignal, type JSX, onCleanup } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { markup } from "../../../i18n/markup.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { putBeside } from "../../../ui/placement.ts";
import { insertQuote } from "./insertQuote.ts";
import styles from "./Quote.module.css";
import { quoteOf } from "./selectedMarkdown.ts";
import { keepSelection } from "./selection.ts";

export default function QuoteButton(props: { channelId: Id; root: Element; range: Range }): JSX.Element {
  const [button, setButton] = createSignal<HTMLElement>();
  const place = () => {
    const element = button();
    const { left, top, bottom } = props.range.getClientRects()[0] ?? props.root.getBoundingClientRect();
    if (!element?.isConnected) return;
    element.togglePopover(true);
    putBeside(element, { left, right: left, top, bottom }, "above");
  };
  createEffect(place);
  addEventListener("scroll", place, { capture: true, passive: true });
  onCleanup(() => removeEventListener("scroll", place, { capture: true }));
  return (
    <button
      ref={setButton}
      type="button"
      popover="manual"
      class={styles.button}
      data-passive
      onMouseDown={keepSelection}
      onClick={() => insertQuote(props.channelId, quoteOf(props.root, props.range))}
    >
      <Icon name="quote" size={16} />
      {markup.quote.action}
    </button>
  );
}
