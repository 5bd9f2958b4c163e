// The toolbar of the message under the pointer or with the focus.
import { createMemo, For, type JSX, Show, Suspense } from "solid-js";
import type { Channel, Message } from "../../core/api/types.ts";
import { messages as words } from "../../i18n/messages.ts";
import { frequentReactions } from "../../store/messages/reactions/frequent.ts";
import { IconButton } from "../../ui/Button.tsx";
import { lazy } from "../../ui/loading/lazy.ts";
import { activeComposer } from "./composer/active.ts";
import styles from "./Message.module.css";
import { actionsOf } from "./messageMenu.ts";
import { createSelectionIn } from "./quotes/selection.ts";
import { QuickEmoji, reactionLabel } from "./reactions/quickReactions.tsx";

const QUICK_REACTIONS = 3;

const QuoteButton = lazy(() => import("./quotes/QuoteButton.tsx"));

export function MessageTools(props: {
  message: Message;
  channel: Channel;
  onMore: (beside: Element) => void;
  open: boolean;
}): JSX.Element {
  const can = createMemo(() => actionsOf(props.message, props.channel));
  const favorites = frequentReactions(props.channel, QUICK_REACTIONS);
  let tools!: HTMLDivElement;
  const text = () => tools.closest("article")?.querySelector("[data-text]");
  const selected = createSelectionIn(text);
  return (
    <div ref={tools} class={styles.tools} role="group" aria-label={words.actions}>
      <Show when={can().quick}>
        {(quick) => (
          <For each={favorites}>
            {(emoji) => (
              <button type="button" class={styles.quick} tabindex="-1" aria-label={reactionLabel(emoji)} onClick={() => quick()(emoji)}>
                <QuickEmoji emoji={emoji} />
              </button>
            )}
          </For>
        )}
      </Show>
      <Show when={can().react}>
        {(react) => <IconButton icon="react" label={words.react} tip="above" onClick={(event) => react()(event.currentTarget)} />}
      </Show>
      <Show when={can().reply}>
        {(reply) => <IconButton icon="reply" label={words.reply} tip="above" onClick={() => reply()()} />}
      </Show>
      <Show when={can().publish}>
        {(publish) => <IconButton icon="megaphone" label={words.publish} tip="above" onClick={() => publish()()} />}
      </Show>
      <Show when={can().edit}>
        {(edit) => <IconButton icon="pencil" label={words.edit} tip="above" onClick={() => edit()()} />}
      </Show>
      <Show when={can().reply && activeComposer(props.message.channel_id) && selected()}>
        {(range) => (
          <Suspense>
            <QuoteButton channelId={props.message.channel_id} root={text() as Element} range={range()} />
          </Suspense>
        )}
      </Show>
      <IconButton
        icon="dots"
        label={words.more}
        tip="above"
        aria-haspopup="menu"
        aria-expanded={props.open}
        onClick={(event) => props.onMore(event.currentTarget)}
      />
    </div>
  );
}
