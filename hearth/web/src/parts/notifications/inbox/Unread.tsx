// Channels with unread messages, each with its newest ones. One key marks a channel as read and goes on.
import { createMemo, createSignal, For, type JSX, onCleanup, onMount, Show } from "solid-js";
import { Portal } from "solid-js/web";
import { createResource } from "../../../ui/loading/resource.ts";
import { countAfter, newest, read } from "../../../actions/messages/messages.ts";
import { compare, createdMs } from "../../../core/api/snowflake.ts";
import { stamp } from "../../../core/time/time.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { later } from "../../../i18n/later.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { authorName } from "../../../store/guilds/guilds.ts";
import { setPane, setPanel } from "../../../store/shell/place.ts";
import { lastRead, mentionsIn } from "../../../store/notifications/reads.ts";
import { today } from "../../../store/time/clock.ts";
import { Badge } from "../../../ui/Badge.tsx";
import { Button } from "../../../ui/Button.tsx";
import { calm, loaded } from "../../../ui/loaded.ts";
import { narrow } from "../../../ui/media.ts";
import { navigate } from "../../../ui/router.ts";
import { keepFresh } from "../../messages/keepFresh.ts";
import { MessagePreview } from "../../messages/markup/Markdown.tsx";
import { isWrittenByPerson } from "../../messages/messageMenu.ts";
import panel from "../../shell/Panel.module.css";
import { Nothing } from "../../shell/Panel.tsx";
import { systemText } from "../../messages/system.ts";
import styles from "./Inbox.module.css";
import { unreadChannels, whereIs } from "./unreadChannels.ts";
import { pressed } from "../../../core/shell/keys.ts";
import { LoadError } from "../../../ui/loading/LoadError.tsx";
import { catchUp } from "../../../i18n/catchUp.ts";
import { isCatchingUp, setCatchingUp } from "../../../store/notifications/catchUp.ts";
import { CatchUp } from "../catchUp/CatchUp.tsx";

const text = later.inbox;

/** Messages of a channel in its preview. */
const PREVIEWED = 3;

/** Pause between two loads of a preview, while messages arrive. */
const AGAIN_MS = 2000;

/** The key that marks the focused channel as read, or the first one if none is focused. */
const DONE = "d";

export function Unread(): JSX.Element {
  let list!: HTMLDivElement;
  const ids = createMemo(() => unreadChannels().map((one) => one.id));
  const cards = () => [...list.querySelectorAll<HTMLElement>("article")];
  const done = (id: Id) => {
    const at = ids().indexOf(id);
    read(id);
    queueMicrotask(() => (cards()[at] ?? cards().at(-1) ?? list).focus());
  };
  const keys = (event: KeyboardEvent) => {
    const at = cards().indexOf(event.target as HTMLElement);
    const isDone = pressed(event) === DONE;
    const id = ids()[isDone ? Math.max(at, 0) : at];
    if (!id || event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === "ArrowDown") cards()[at + 1]?.focus();
    else if (event.key === "ArrowUp") cards()[at - 1]?.focus();
    else if (event.key === "Enter") open(id);
    else if (isDone) done(id);
    else return;
    event.preventDefault();
  };
  // The tabs above the list are included, because they have the focus when the list opens.
  onMount(() => {
    const around = list.closest("aside");
    around?.addEventListener("keydown", keys);
    onCleanup(() => around?.removeEventListener("keydown", keys));
  });
  onCleanup(() => setCatchingUp(false));
  return (
    <div ref={list} class={panel.list} tabindex="-1" role="group" aria-label={text.unread} data-controls>
      <Show when={isCatchingUp()}>
        <Portal>
          <CatchUp onOpen={open} onClose={() => setCatchingUp(false)} />
        </Portal>
      </Show>
      <Show when={ids().length}>
        <Button kind="primary" icon="bolt" onClick={() => setCatchingUp(true)}>
          {catchUp.title}
        </Button>
        <p class={`soft small ${styles.hint}`}>{text.keys({ key: <kbd>{DONE.toUpperCase()}</kbd> })}</p>
      </Show>
      <For each={ids()} fallback={<Nothing icon="check">{text.noUnread}</Nothing>}>
        {(id) => <Show when={channels[id]}>{(channel) => <Card channel={channel()} onDone={() => done(id)} />}</Show>}
      </For>
    </div>
  );
}

function open(id: Id): void {
  navigate(`/channels/${channels[id]?.guild_id ?? "@me"}/${id}`);
  setCatchingUp(false);
  setPane("none");
  if (narrow()) setPanel("none");
}

/** One channel. Its preview is loaded when it comes into view, and again after new messages. */
function Card(props: { channel: Channel; onDone: () => void }): JSX.Element {
  let card!: HTMLElement;
  const [seen, setSeen] = createSignal(false);
  const sight = new IntersectionObserver((all) => all.some((one) => one.isIntersecting) && setSeen(true));
  onMount(() => sight.observe(card));
  onCleanup(() => sight.disconnect());
  const last = calm(() => props.channel.last_message_id, AGAIN_MS);
  const [found, { refetch }] = createResource(
    () => seen() && ([props.channel.id, lastRead(props.channel), last()] as const),
    async ([id, after]) => {
      const [messages, total] = await Promise.all([newest(id, PREVIEWED), countAfter(id, after)]);
      return { total, messages: messages.filter((one) => compare(one.id, after) > 0).reverse() };
    },
  );
  keepFresh(() => loaded(found)?.messages, refetch, (name, d) => name.startsWith("MESSAGE_DELETE") && d.channel_id === props.channel.id);
  return (
    <article ref={card} class={styles.card} tabindex="0" aria-label={whereIs(props.channel.id)}>
      <header>
        <b class="cut grow">{whereIs(props.channel.id)}</b>
        <Badge count={mentionsIn(props.channel)} />
      </header>
      <p class="soft small">
        <Show when={loaded(found)?.total} fallback={" "}>
          {(one) => <>{(one().capped ? text.more : text.count)({ count: one().count })}</>}
        </Show>
      </p>
      <LoadError of={found}>
        <For each={loaded(found)?.messages}>
          {(message) => (
            <p class={styles.line} title={stamp(createdMs(message.id), today())}>
              <Show when={isWrittenByPerson(message)} fallback={systemText(message, authorName(props.channel.guild_id, message.author), props.channel)}>
                <b dir="auto">{authorName(props.channel.guild_id, message.author)}</b> <MessagePreview message={message} guildId={props.channel.guild_id} />
              </Show>
            </p>
          )}
        </For>
      </LoadError>
      <footer>
        <Button tabindex="-1" onClick={() => open(props.channel.id)}>
          {text.jump}
        </Button>
        <Button tabindex="-1" kind="quiet" onClick={() => props.onDone()}>
          {text.read}
        </Button>
      </footer>
    </article>
  );
}
