// Shows a message's text for selecting a quote. On a touch screen, a long press in the timeline opens the menu instead.
import type { JSX } from "solid-js";
import type { Message } from "../../../core/api/types.ts";
import { markup } from "../../../i18n/markup.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Markdown } from "../markup/Markdown.tsx";
import { previewSource } from "../markup/plainText.ts";
import { insertQuote } from "./insertQuote.ts";
import styles from "./Quote.module.css";
import { quoteOf } from "./selectedMarkdown.ts";
import { createSelectionIn, keepSelection } from "./selection.ts";
import { isPlain } from "../../../store/e2ee/keys.ts";

export function QuoteDialog(props: { message: Message; onClose: () => void }): JSX.Element {
  let root!: HTMLDivElement;
  const selected = createSelectionIn(() => root);

  function submit(): void {
    const channelId = props.message.channel_id;
    const whole = document.createRange();
    whole.selectNodeContents(root);
    // Closing the dialog removes the selected text, and the message box takes no focus before that.
    const quote = quoteOf(root, selected() ?? whole);
    props.onClose();
    queueMicrotask(() => insertQuote(channelId, quote));
  }

  return (
    <Dialog
      title={markup.quote.title}
      intro={markup.quote.intro}
      cancel
      onClose={props.onClose}
      onSubmit={submit}
      actions={
        <Button type="submit" kind="primary" autofocus onMouseDown={keepSelection}>
          {selected() ? markup.quote.selection : markup.quote.all}
        </Button>
      }
    >
      <div ref={root} class={styles.source}>
        <Markdown
          text={previewSource(props.message)}
          isPlain={isPlain(props.message)}
          guildId={channels[props.message.channel_id]?.guild_id}
        />
      </div>
    </Dialog>
  );
}
