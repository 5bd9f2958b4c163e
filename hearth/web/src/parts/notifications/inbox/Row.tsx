// The inbox's rows. A tap opens one. A swipe to the left, its button or a key clears it.
import { createMemo, createSignal, type JSX, onCleanup, onMount, Show } from "solid-js";
import { meetThread } from "../../../actions/threads/meeting.ts";
import { createdMs } from "../../../core/api/snowflake.ts";
import type { Id, Message } from "../../../core/api/types.ts";
import { pressed } from "../../../core/shell/keys.ts";
import { later } from "../../../i18n/later.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { authorName } from "../../../store/guilds/guilds.ts";
import { isMessageGated, sourceGate } from "../../../store/moderation/ageGate.ts";
import { isBlocked } from "../../../store/users/relationships.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { Icon, type IconName } from "../../../ui/Icon.tsx";
import { onSwipe, slideOut } from "../../../ui/swipe.ts";
import { attempt } from "../../../ui/toast.tsx";
import { WindowedList } from "../../../ui/WindowedList.tsx";
import { shortTime } from "../../home/LastLine.tsx";
import { jumpTo } from "../../messages/jump.ts";
import { MessagePreview } from "../../messages/markup/Markdown.tsx";
import { isWrittenByPerson } from "../../messages/messageMenu.ts";
import { systemText } from "../../messages/system.ts";
import { AppMark, AuthorFace } from "../../users/Face.tsx";
import styles from "./Inbox.module.css";
import { whereIs } from "./unreadChannels.ts";
import { speakerName } from "../../../store/messages/speakers.ts";

export const CLEAR_KEY = "d";
/** The type of a system message whose preview is the text that it reports. */
const AUTOMOD_ALERT = 24;

/** The action that takes a row out of its list. */
interface Clear {
  label: string;
  icon: IconName;
  run: () => unknown;
}

interface RowProps {
  /** The ID under which `Rows` lists it. */
  id: Id;
  title: string;
  face: JSX.Element;
  /** The message whose time is shown. */
  messageId?: Id | null;
  isUnread?: boolean;
  link?: { href: string; open: () => void };
  clear: Clear;
  /** Further buttons. */
  tools?: JSX.Element;
  children: JSX.Element;
}

const rowsIn = (list: Element | null) => [...(list?.querySelectorAll<HTMLElement>("article") ?? [])];
const focusRow = (row: Element | undefined) => row?.querySelector<HTMLElement>("a, button")?.focus();

export const channelPath = (id: Id): string => `/channels/${channels[id]?.guild_id ?? "@me"}/${id}`;

/** A row goes at once, and comes back if the server refuses. */
const [clearing, setClearing] = createSignal<Id[]>([]);

interface RowsProps {
  label: string;
  ids: Id[];
  row: (id: Id) => JSX.Element;
  /** Whether the key also works while no row has the focus. */
  clearsFirst?: boolean;
  /** Stands above the rows. */
  children: JSX.Element;
}

/** The scrolling list. */
export function Rows(props: RowsProps): JSX.Element {
  let list!: HTMLDivElement;
  const ids = createMemo(() => props.ids.filter((id) => !clearing().includes(id)));
  function onKeyDown(event: KeyboardEvent): void {
    const target = event.target as HTMLElement;
    if (event.ctrlKey || event.metaKey || event.altKey || target.closest("[role=menu]")) return;
    const rows = rowsIn(list);
    const at = rows.findIndex((row) => row.contains(target));
    if (pressed(event) === CLEAR_KEY) {
      const row = rows[props.clearsFirst ? Math.max(at, 0) : at];
      // A held key would clear rows that nobody has looked at.
      if (!event.repeat) row?.querySelector<HTMLElement>("[data-clear]")?.click();
    } else if (at >= 0 && event.key === "ArrowDown") focusRow(rows[at + 1]);
    else if (at >= 0 && event.key === "ArrowUp") focusRow(rows[at - 1]);
    else return;
    event.preventDefault();
  }
  // The tabs above the list are included, because they have the focus when the list opens.
  onMount(() => {
    const panel = list.closest("aside");
    panel?.addEventListener("keydown", onKeyDown);
    onCleanup(() => panel?.removeEventListener("keydown", onKeyDown));
  });
  return (
    <div ref={list} class={styles.rows} tabindex="-1" role="group" aria-label={props.label} data-controls>
      {props.children}
      <WindowedList each={ids()} scroller={() => list}>
        {props.row}
      </WindowedList>
    </div>
  );
}

export function Row(props: RowProps): JSX.Element {
  let row!: HTMLElement;
  let front!: HTMLDivElement;
  async function clear(): Promise<void> {
    const { id } = props;
    const cleared = attempt(async () => await props.clear.run());
    setClearing((all) => [...all, id]);
    await cleared;
    setClearing((all) => all.filter((other) => other !== id));
  }
  function clearAndMoveOn(): void {
    const list = row.closest<HTMLElement>("[role=group]");
    const rows = rowsIn(list);
    const at = rows.indexOf(row);
    const next = rows[at + 1] ?? rows[at - 1];
    if (next) focusRow(next);
    else list?.focus();
    void clear();
  }
  function open(event: MouseEvent): void {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    props.link?.open();
  }
  onMount(() => {
    onSwipe(row, (direction) => {
      // A swipe to the right goes back everywhere, and so never clears anything.
      if (direction !== "left") return undefined;
      row.dataset.swipe = direction;
      return slideOut(front, direction, () => void clear());
    });
  });
  return (
    <article ref={row} class={styles.row} aria-label={props.title} data-unread={props.isUnread || undefined}>
      <span class={styles.behind} aria-hidden="true">
        <Icon name={props.clear.icon} />
        {props.clear.label}
      </span>
      <div ref={front} class={styles.front}>
        <a class={styles.link} href={props.link?.href} onClick={open}>
          <span class={styles.face}>{props.face}</span>
          <span class={`cut ${styles.title}`}>{props.title}</span>
          <span class={styles.text}>{props.children}</span>
        </a>
        <Show when={props.messageId}>{(id) => <time class={styles.time}>{shortTime(createdMs(id()))}</time>}</Show>
        <span class={styles.actions}>
          {props.tools}
          <IconButton
            data-clear
            icon={props.clear.icon}
            size={18}
            label={props.clear.label}
            aria-keyshortcuts={CLEAR_KEY.toUpperCase()}
            onClick={clearAndMoveOn}
          />
        </span>
      </div>
    </article>
  );
}

/** A message's author and its first words. */
export function Excerpt(props: { message: Message }): JSX.Element {
  // The age gate hides a forward until its source is known.
  meetThread(() => sourceGate(props.message) && props.message.message_reference?.channel_id);
  const channel = () => channels[props.message.channel_id];
  const name = () => speakerName(channel()?.guild_id, props.message);
  const isHidden = () => isMessageGated(props.message) || isBlocked(props.message.author.id);
  const isNotice = () => !isWrittenByPerson(props.message) && props.message.type !== AUTOMOD_ALERT && !isHidden();
  return (
    <span class={styles.excerpt}>
      <Show
        when={isNotice() && channel()}
        fallback={
          <>
            <b dir="auto">{name()}</b> <AppMark message={props.message} />{" "}
            <Show when={channel() || !isMessageGated(props.message)} fallback="…">
              <MessagePreview message={props.message} guildId={channel()?.guild_id} />
            </Show>
          </>
        }
      >
        {(known) => <>{systemText(props.message, name(), known())}</>}
      </Show>
    </span>
  );
}

/** A row that opens one message. */
export function MessageRow(
  props: { message: Message; children?: JSX.Element } & Pick<RowProps, "clear" | "tools" | "isUnread">,
): JSX.Element {
  const channelId = () => props.message.channel_id;
  meetThread(channelId);
  return (
    <Row
      id={props.message.id}
      title={whereIs(channelId()) || authorName(undefined, props.message.author)}
      face={<AuthorFace message={props.message} guildId={channels[channelId()]?.guild_id} size={40} />}
      messageId={props.message.id}
      isUnread={props.isUnread}
      link={{ href: `${channelPath(channelId())}/${props.message.id}`, open: () => jumpTo(props.message) }}
      clear={props.clear}
      tools={props.tools}
    >
      <Show when={props.isUnread}>
        <span class="unseen">{later.inbox.unread} </span>
      </Show>
      <Excerpt message={props.message} />
      {props.children}
    </Row>
  );
}
