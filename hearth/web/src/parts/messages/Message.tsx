// A message of the timeline: its author, its content, and the ways to act on it.
import { type Accessor, createMemo, createSignal, createUniqueId, type JSX, Suspense, untrack } from "solid-js";
import { sentMs } from "../../core/api/snowflake.ts";
import { clockTime, full, stamp } from "../../core/time/time.ts";
import { type Channel, isWebhook, type Message as MessageObject, MessageFlag } from "../../core/api/types.ts";
import { markup } from "../../i18n/markup.ts";
import { messages as words } from "../../i18n/messages.ts";
import { isPost } from "../../store/guilds/channels.ts";
import { authorName, colourIn } from "../../store/guilds/guilds.ts";
import { messages } from "../../store/messages/messages.ts";
import { isSelecting } from "../../store/messages/selection.ts";
import { editing } from "../../store/messages/targets.ts";
import { density } from "../../store/shell/prefs.ts";
import { standsOut } from "../../store/notifications/reads.ts";
import { today } from "../../store/time/clock.ts";
import { Icon } from "../../ui/Icon.tsx";
import { moveInside } from "../../ui/inside.ts";
import { lazy } from "../../ui/loading/lazy.ts";
import { atPointer, below, type Spot } from "../../ui/Menu.tsx";
import { longPress } from "../../ui/press.ts";
import { reachedByKey } from "../../ui/reached.ts";
import { Used } from "../bots/answers/Marks.tsx";
import { openDialog } from "../shell/dialogs.ts";
import { AccountMark, AuthorFace, originOf } from "../users/Face.tsx";
import { AnswerMark } from "./answers/AnswerMark.tsx";
import styles from "./Message.module.css";
import { MessageBody } from "./MessageBody.tsx";
import { isWrittenByPerson, runKey } from "./messageMenu.ts";
import { MessageTools } from "./MessageTools.tsx";
import { showProfile } from "../users/profile.ts";
import { timeoutMark } from "../users/timeouts.tsx";
import { ReplyBar } from "./ReplyBar.tsx";
import { memberRoleIcon } from "../guilds/roles/RoleIcon.tsx";
import { systemSign } from "./system.ts";
import { leave, menuIsAt, reach } from "./toolbar.ts";
import ContextMenu from "./ContextMenu.tsx";
import { users } from "../../store/users/users.ts";
import { GuestTag } from "../users/GuestTag.tsx";
import { characterOf, speakerName } from "../../store/messages/speakers.ts";

const SelectBox = lazy(() => import("./selection/SelectBox.tsx"));

interface Place {
  channel: Channel;
  /** Whether the message shows its author, as the first of a group does. */
  head: boolean;
  marked: boolean;
  /** Whether Tab reaches this message. */
  reachable: boolean;
  onFocus: () => void;
  onJump: (messageId: string) => void;
}

/** Whether the browser's own menu fits better. An image or a GIF may be all there is to press, so it takes Shift. */
function browsersOwn(event: MouseEvent): boolean {
  const element = (event.target as Element).closest("a:not([href='#']), textarea, video, audio");
  if (element?.matches("a[data-image], a:has(video), video:not([controls])")) return event.shiftKey && event.button === 2;
  return element !== null && !(touched(event) && element.matches("a:has(img)"));
}
const isCompact = () => density() === "compact";
const touched = (event: MouseEvent) => (event as Partial<PointerEvent>).pointerType === "touch";

export function Message(props: Place & { id: string }): JSX.Element {
  // A deleted message is still shown for one step, until its row is removed too.
  const message = createMemo<MessageObject | undefined>((before) => messages[props.id] ?? before);
  return untrack(message) && <Shown place={props} id={props.id} message={message as Accessor<MessageObject>} />;
}

/**
 * A scroll creates hundreds of these in a second. So facts that never change are read once, without `Show`, and parts
 * that only the pointer needs exist only under it.
 */
function Shown(all: { place: Place; id: string; message: Accessor<MessageObject> }): JSX.Element {
  const { place: props, id, message } = all;
  const guildId = untrack(() => props.channel.guild_id);
  const author = () => message().author;
  // Webhooks and people who left are not known by their ID.
  const name = () => speakerName(guildId, message());
  const { written, isReply, isAnswer, ephemeral, bot, userId } = untrack(() => ({
    written: isWrittenByPerson(message()),
    isReply: message().type === 19 && message().message_reference,
    isAnswer: message().type === 20 || message().type === 23,
    ephemeral: Boolean(message().flags & MessageFlag.EPHEMERAL),
    bot: author().bot,
    userId: isWebhook(author()) ? undefined : author().id,
  }));
  const [over, setOver] = createSignal(false);
  const [menu, setMenu] = createSignal<Spot | null>(null);
  const selecting = () => isSelecting(props.channel.id);
  const at = sentMs(untrack(message));
  // A hidden timeline may have the same message.
  const labelId = createUniqueId();
  let article!: HTMLElement;
  let target: Element | undefined;

  const open = (spot: Spot | null) => {
    setMenu(spot);
    menuIsAt(spot && article);
  };
  const openAt = (x: number, y: number) => !menu() && !selecting() && open(atPointer(x, y));
  const pressed = longPress(openAt);
  const profile = (event: MouseEvent & { currentTarget: Element }) =>
    isWebhook(author()) ? openDialog({ kind: "webhook", message: message() }) : showProfile(author().id, guildId, event.currentTarget);
  const keys = (event: KeyboardEvent) => {
    if (selecting() || event.ctrlKey || event.metaKey || event.altKey || moveInside(article, event) || event.target !== article) return;
    // After a click, letters are text for the composer.
    if (!reachedByKey()) return;
    if (event.key === "Enter" || event.key === "ContextMenu") {
      // The pointer may have been at another message since.
      reach("focus", setOver);
      open(below(article));
    } else if (!runKey(event, message(), props.channel, article)) return;
    event.preventDefault();
  };
  const reply = isReply && <ReplyBar message={message()} guildId={guildId} onJump={props.onJump} />;
  const used = isAnswer && (
    <div class={styles.reply}>
      <Used message={message()} guildId={guildId} />
    </div>
  );
  const sign = !written && <Icon class={styles.sign} name={systemSign(untrack(message))} size={18} />;
  const botMark = bot && <span class={styles.bot}>{untrack(message).flags & MessageFlag.FOLLOWED ? words.followed : isWebhook(untrack(author)) ? words.app : words.bot}</span>;
  const isByAsker = untrack(() => isPost(props.channel) && userId === props.channel.owner_id && id !== props.channel.id);
  const askerMark = isByAsker && (
    <abbr class={`${styles.bot} ${styles.asker}`} title={words.askerTitle}>
      {words.asker}
    </abbr>
  );
  const answerMark = untrack(() => isPost(props.channel)) && <AnswerMark id={id} post={props.channel} onJump={props.onJump} />;
  const silentMark = Boolean(untrack(message).flags & MessageFlag.SILENT) && (
    <span class={styles.silent} role="img" aria-label={markup.silent} title={markup.silent}>
      <Icon name="bellOff" size={14} />
    </span>
  );
  const named = () => (props.head || isCompact()) && written;
  const beside = createMemo(() => (!written ? "" : isCompact() ? "time" : props.head ? "face" : over() ? "time" : ""));
  const besideShown = (what: string) =>
    what === "face" ? (
      <button type="button" class={styles.face} tabindex="-1" aria-hidden="true" data-user={userId} onClick={profile}>
        <AuthorFace message={message()} guildId={guildId} />
      </button>
    ) : (
      what && (
        <time class={styles.side} aria-hidden="true" title={over() ? full(at) : undefined}>
          {clockTime(at)}
        </time>
      )
    );

  return (
    <article
      ref={article}
      class={styles.message}
      classList={{
        [styles.head as string]: props.head,
        [styles.named as string]: standsOut(message()),
        [styles.ephemeral as string]: ephemeral,
        [styles.marked as string]: props.marked,
        [styles.pointed as string]: over() || menu() !== null,
      }}
      data-message-id={id}
      data-selecting={selecting() ? "" : undefined}
      tabindex={props.reachable ? 0 : -1}
      aria-labelledby={`w${labelId} b${labelId}`}
      onFocusIn={() => {
        props.onFocus();
        // The mouse shows the toolbar by itself, and only while it is here. A finger has the long press instead.
        if (reachedByKey()) reach("focus", setOver);
      }}
      onFocusOut={(event) => !article.contains(event.relatedTarget as Node | null) && leave("focus", setOver)}
      onPointerEnter={(event) => touched(event) || reach("pointer", setOver)}
      onPointerLeave={() => leave("pointer", setOver)}
      onKeyDown={keys}
      onPointerDown={(event) => {
        target = event.target;
        if (!browsersOwn(event)) pressed(event);
      }}
      onContextMenu={(event) => {
        // A long press selects text, which is the browser's doing. Text selected by mouse is to be copied.
        if (browsersOwn(event) || (!touched(event) && getSelection()?.toString())) return;
        event.preventDefault();
        target = event.target;
        openAt(event.clientX, event.clientY);
      }}
    >
      {reply}
      {used}
      {sign}
      {besideShown(beside())}
      {/* Only the label of the message needs a name that is not seen. It is laid out while somebody is at the message. */}
      <div class={styles.who} classList={{ unseen: !named() }} hidden={!named() && !over()} id={`w${labelId}`}>
        <button
          type="button"
          class={styles.name}
          tabindex="-1"
          data-user={userId}
          data-colour={colourIn(guildId, author().id) ? "" : undefined}
          style={{ "--role": colourIn(guildId, author().id) }}
          onClick={profile}
        >
          <bdi>{name()}</bdi>
        </button>{" "}
        {characterOf(message()) && <AccountMark name={authorName(guildId, author())} />}
        {named() && memberRoleIcon(guildId, author().id)}
        {named() && timeoutMark(guildId, author().id)}
        {botMark}
        {(users[author().id] ?? author()).guest && <GuestTag />}
        {askerMark}
        {originOf(message()) && <span class={styles.bot}>{originOf(message())}</span>}
        <time class={styles.time} datetime={message().timestamp} title={over() ? full(at) : undefined}>
          {stamp(at, today())}
        </time>
        {silentMark}
      </div>
      <MessageBody id={id} elementId={`b${labelId}`} message={message()} channel={props.channel} name={name()} />
      {answerMark}
      {selecting() ? (
        <Suspense>
          <SelectBox message={message()} labelledBy={`w${labelId} b${labelId}`} />
        </Suspense>
      ) : null}
      {over() && !selecting() && editing(message().channel_id) !== id ? (
        <MessageTools message={message()} channel={props.channel} onMore={(button) => open(below(button, true))} open={menu() !== null} />
      ) : null}
      {menu() ? (
        <ContextMenu at={menu() as Spot} message={message()} channel={props.channel} row={article} pressed={target} onClose={() => open(null)} />
      ) : null}
    </article>
  );
}
