// The panel beside the conversation: a heading and a list of messages, or the reason why the list is empty.
import { children, createSignal, For, type JSX, type Resource, Show, splitProps, Suspense } from "solid-js";
import { meetThread } from "../../actions/threads/meeting.ts";
import { summaryOf } from "../messages/markup/plainText.ts";
import { textOf } from "../../core/bots/components.ts";
import { sentMs } from "../../core/api/snowflake.ts";
import { stamp } from "../../core/time/time.ts";
import { isWebhook, type Message, MessageFlag } from "../../core/api/types.ts";
import { ageGate } from "../../i18n/ageGate.ts";
import { common } from "../../i18n/common.ts";
import { messages } from "../../i18n/messages.ts";
import { navigation } from "../../i18n/navigation.ts";
import { channels } from "../../store/guilds/channels.ts";
import { panel, setPanel } from "../../store/shell/place.ts";
import { isCopy, isMessageGated, sourceGate } from "../../store/moderation/ageGate.ts";
import { today } from "../../store/time/clock.ts";
import { isBlocked } from "../../store/users/relationships.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { Icon, type IconName } from "../../ui/Icon.tsx";
import { Attachments } from "../messages/media/Attachments.tsx";
import { MarkerContext } from "../messages/media/marking.ts";
import { Embeds } from "../messages/embeds/Embeds.tsx";
import { AppMark, AuthorFace } from "../users/Face.tsx";
import { type Marker, Markdown } from "../messages/markup/Markdown.tsx";
import { MessageContext } from "../messages/playback/slot.ts";
import { Stickers } from "../messages/media/Stickers.tsx";
import { LoadError } from "../../ui/loading/LoadError.tsx";
import { CoverStrips } from "./CoverStrips.tsx";
import styles from "./Panel.module.css";
import { narrow, touch } from "../../ui/media.ts";
import { focusConversation } from "./keyboard/focus.ts";
import { speakerName } from "../../store/messages/speakers.ts";
import { isEncrypted, isPlain } from "../../store/e2ee/keys.ts";
import { Flags } from "../e2ee/Marks.tsx";

function close(): void {
  setPanel("none");
  // The button takes the focus with it. Wait, because some panels hand it on themselves.
  setTimeout(() => {
    if (!touch() && document.activeElement === document.body) focusConversation();
  });
}

/** `head` replaces the title on screen; screen readers still read the title. */
export function Panel(props: { title: string; head?: JSX.Element; children: JSX.Element }): JSX.Element {
  // Each read of the prop would create its components again.
  const head = children(() => props.head);
  return (
    <aside class={styles.panel} aria-label={props.title}>
      <header>
        {/* On phones, a panel is a page like a channel, and the inbox is a tab. */}
        <Show when={narrow() && panel() !== "inbox"}>
          <IconButton class={styles.back} icon="back" label={navigation.back} onClick={() => setPanel("none")} />
        </Show>
        <h2 class={head() ? "unseen" : "grow"}>{props.title}</h2>
        {head()}
        <Show when={!narrow()}>
          <IconButton icon="close" label={common.close} onClick={close} />
        </Show>
      </header>
      <Show when={narrow()}>
        <CoverStrips isTab={panel() === "inbox"} />
      </Show>
      {props.children}
    </aside>
  );
}

/** The text for an empty panel. */
export function Nothing(props: { icon: IconName; children: JSX.Element }): JSX.Element {
  return (
    <div class={styles.empty}>
      <Icon name={props.icon} size={32} />
      <p>{props.children}</p>
    </div>
  );
}

/** Places for messages that take a moment to load. */
export function Loading(): JSX.Element {
  return <For each={[1, 2, 3]}>{() => <div class={styles.ghost} />}</For>;
}

interface MessagesProps {
  found: Resource<Message[]>;
  icon: IconName;
  nothing: string;
  children: (message: Message) => JSX.Element;
}

/** A scrolling list of messages from the server. */
export function MessageList(props: MessagesProps & { label: string }): JSX.Element {
  return (
    <div class={styles.list} tabindex="0" role="group" aria-label={props.label}>
      <Messages {...props} />
    </div>
  );
}

/** Messages from the server. An empty list shows `nothing`. */
export function Messages(props: MessagesProps): JSX.Element {
  // Unchanged messages keep their elements across a reload, and so the focus.
  let previous = new Map<string, Message>();
  const stable = (messages: Message[] = []) => {
    previous = new Map(messages.map((message) => [JSON.stringify(message), previous.get(JSON.stringify(message)) ?? message]));
    return [...previous.values()];
  };
  return (
    <LoadError of={props.found}>
      <Suspense fallback={<Loading />}>
        <For
          each={stable(props.found.latest)}
          fallback={
            <Show when={props.found.state !== "pending"}>
              <Nothing icon={props.icon}>{props.nothing}</Nothing>
            </Show>
          }
        >
          {props.children}
        </For>
      </Suspense>
    </LoadError>
  );
}

/** A message outside its channel, with its author and time. `children` stand below it. */
export function MessageCard(
  props: { message: Message; where?: string; marker?: Marker; inClosedDm?: boolean; children?: JSX.Element } & JSX.HTMLAttributes<HTMLElement>,
): JSX.Element {
  const [own, rest] = splitProps(props, ["message", "where", "marker", "inClosedDm", "children", "class"]);
  // A channel that isn't loaded otherwise counts as a thread, which may be age-restricted.
  meetThread(() => (own.inClosedDm ? null : own.message.channel_id));
  meetThread(() => sourceGate(own.message) && own.message.message_reference?.channel_id);
  const shown = () => ({ ...own.message, ...own.message.message_snapshots?.[0]?.message });
  const author = () => own.message.author;
  const guildId = () => channels[own.message.channel_id]?.guild_id;
  const name = () => speakerName(guildId(), own.message);
  const [isRevealed, setRevealed] = createSignal(false);
  const isHidden = () => isBlocked(author().id) && !isRevealed();
  const isGated = () => (own.inClosedDm ? sourceGate : isMessageGated)(own.message);
  const placeholder = () => {
    if (isGated()) return <p class="soft">{channels[own.message.channel_id] ? ageGate.hidden : "…"}</p>;
    return <Button kind="quiet" onClick={() => setRevealed(true)}>{messages.blocked}</Button>;
  };
  return (
    <article {...rest} data-guild={guildId() ?? "@me"} class={`${styles.card} ${own.class ?? ""}`}>
      <Show when={own.where}>
        <p class="soft small cut">{own.where}</p>
      </Show>
      <p class={styles.who} data-user={isWebhook(author()) ? undefined : author().id}>
        <AuthorFace message={own.message} guildId={guildId()} size={24} />
        <b class="cut">{name()}</b>
        <AppMark message={own.message} />
        <time class="soft small">{stamp(sentMs(own.message), today())}</time>
      </p>
      <Show when={!isGated() && !isHidden()} fallback={placeholder()}>
        <Show when={textOf(shown()) || !(shown().attachments.length || shown().embeds.length || shown().sticker_items?.length)}>
          <Markdown text={summaryOf(own.message)} guildId={guildId()} isPlain={isPlain(own.message)} marker={own.marker} linksIssues={!isCopy(own.message)} />
        </Show>
        <Show when={isEncrypted(own.message.channel_id)}>
          <p>
            <Flags message={own.message} />
          </p>
        </Show>
        <Stickers list={shown().sticker_items} size={96} />
        <MessageContext.Provider value={() => own.message}>
          <MarkerContext.Provider value={() => own.marker}>
            <Attachments list={shown().flags & MessageFlag.COMPONENTS_V2 ? [] : shown().attachments} channelId={own.message.channel_id} />
          </MarkerContext.Provider>
          <Embeds list={shown().embeds} guildId={guildId()} text={shown().content} />
        </MessageContext.Provider>
      </Show>
      {own.children}
    </article>
  );
}

/** The buttons below a message in a panel. */
export function CardFoot(props: { children: JSX.Element }): JSX.Element {
  return <p class={styles.foot}>{props.children}</p>;
}
