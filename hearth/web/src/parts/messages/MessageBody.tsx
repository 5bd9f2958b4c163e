// The content of a message: text, files, stickers, embeds and reactions, or the editor.
import { createMemo, createSignal, type JSX, Show, Suspense, untrack } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import { isOnlyMediaLink } from "../../core/messages/gifs/gif.ts";
import { rollLabel } from "../../core/messages/dice.ts";
import { withLegend } from "../../core/community/roleMenuLegend.ts";
import { sentMs } from "../../core/api/snowflake.ts";
import { full, stamp } from "../../core/time/time.ts";
import { type Channel, type Message, MessageFlag, MessageType } from "../../core/api/types.ts";
import { serverText } from "../../i18n/index.ts";
import { messages as words } from "../../i18n/messages.ts";
import { editing, setEditing } from "../../store/messages/targets.ts";
import { roles } from "../../store/guilds/guilds.ts";
import { isBlocked } from "../../store/users/relationships.ts";
import { today } from "../../store/time/clock.ts";
import { Button } from "../../ui/Button.tsx";
import { useShown } from "../../ui/keepAlive.tsx";
import { AutomodAlert, later } from "../bots/AnswerHosts.tsx";
import { Attachments } from "./media/Attachments.tsx";
import { ComponentsHost } from "../bots/ComponentsHost.tsx";
import { focusComposer } from "./composer/active.ts";
import { MessageEditor } from "./editor/MessageEditor.tsx";
import { Linked } from "./Linked.tsx";
import { Markdown } from "./markup/Markdown.tsx";
import styles from "./Message.module.css";
import { actionsOf, isWrittenByPerson } from "./messageMenu.ts";
import { Reactions } from "./reactions/Reactions.tsx";
import { MessageContext } from "./playback/slot.ts";
import { Stickers } from "./media/Stickers.tsx";
import { SystemText } from "../users/SystemText.tsx";
import { isLeaving, keepMessage } from "./undo.ts";
import { meetThread } from "../../actions/threads/meeting.ts";
import { isCopy, sourceGate } from "../../store/moderation/ageGate.ts";
import { GatedQuote } from "../moderation/GatedQuote.tsx";
import { directProvider } from "../../store/messages/gifs/consent.ts";
import { myId } from "../../store/users/session.ts";
import { OnlyYou, Thinking } from "../bots/answers/Marks.tsx";
import { Forwarded } from "./copies/Forwarded.tsx";
import { isEncrypted, isPlain } from "../../store/e2ee/keys.ts";
import { Flags, OpenRequest } from "../e2ee/Marks.tsx";
import { systemSentence } from "./systemSentence.ts";
import { sealed } from "../../i18n/sealed.ts";

const SOURCE_MESSAGE_DELETED = 1 << 3;

const MovedLink = lazy(() => import("./moves/MovedLink.tsx"));
const UnderMessage = lazy(() => import("../threads/UnderMessage.tsx"));
const Poll = later(() => import("./polls/Poll.tsx"));
const Roll = later(() => import("./dice/Roll.tsx"));
const PageBar = later(() => import("./pages/PageBar.tsx"));
const PollResult = later(() => import("./polls/Result.tsx"));
const Undelivered = later(() => import("../imports/Undelivered.tsx"));

interface Place {
  id: string;
  message: Message;
  channel: Channel;
  name: string;
}

/** The forms of a message. */
type Form = "text" | "leaving" | "editor" | "blocked" | "thinking" | "alert" | "invalid" | "system";

export function MessageBody(props: Place & { elementId?: string }): JSX.Element {
  const { id } = props;
  const channelId = untrack(() => props.channel.id);
  const [blockedShown, setBlockedShown] = createSignal(false);
  const isShown = useShown();
  const written = untrack(() => isWrittenByPerson(props.message));
  const form = createMemo<Form>(() => {
    if (isLeaving(id)) return "leaving";
    if (editing(channelId) === id && isShown()) return "editor";
    if (props.message.sealed?.status === "invalid") return "invalid";
    if (props.message.type === 24) return "alert";
    if (isBlocked(props.message.author.id) && !blockedShown()) return "blocked";
    if (props.message.flags & MessageFlag.LOADING) return "thinking";
    return written ? "text" : "system";
  });
  const edited = () => {
    // Saving takes a moment. A person who has moved on keeps their next edit and the focus.
    if (editing(channelId) !== id) return;
    setEditing(channelId, null);
    if (document.activeElement === document.body) focusComposer(channelId);
  };
  const shown = (what: Form): JSX.Element => {
    switch (what) {
      case "text":
        return untrack(() => isCopy(props.message)) ? <Copy {...props} /> : <Text {...props} />;
      case "leaving":
        return (
          <p class={styles.leaving} role="status">
            {words.leaving}
            <Button onClick={() => keepMessage(id)}>{words.undo}</Button>
          </p>
        );
      case "editor":
        return <MessageEditor message={props.message} onDone={edited} />;
      case "blocked":
        return (
          <button type="button" class={styles.blocked} onClick={() => setBlockedShown(true)}>
            {words.blocked}
          </button>
        );
      case "invalid":
        return <p class={styles.blocked}>{sealed.invalid}</p>;
      case "thinking":
        return <Thinking id={id} name={props.name} />;
      case "alert":
        return <AutomodAlert message={props.message} guildId={props.channel.guild_id as string} />;
      case "system":
        if (untrack(() => props.message.type) === MessageType.THREAD_STARTER) return <Threaded {...props} />;
        return (
          <p class={styles.system}>
            <SystemText message={props.message} name={props.name} channel={props.channel} />{" "}
            <Show when={props.message.moved}>
              {(moved) => (
                <Suspense>
                  <MovedLink guildId={props.channel.guild_id} messageId={moved().message_id} />{" "}
                </Suspense>
              )}
            </Show>
            <time class={styles.time} title={full(sentMs(props.message))}>
              {stamp(sentMs(props.message), today())}
            </time>
          </p>
        );
    }
  };
  const onlyYou = untrack(() => props.message.flags & MessageFlag.EPHEMERAL) ? <OnlyYou message={props.message} /> : null;
  const result = untrack(() => props.message.type === 46) && createMemo(() => form() === "system" && <PollResult message={props.message} />);
  const request = untrack(() => props.message.encryption) === "requested" && <OpenRequest message={props.message} channel={props.channel} />;
  /** Whether the message shows content, which the server could have made up. */
  const hasContent = () => form() === "text" || (form() === "system" && !systemSentence(props.message, "", props.channel));
  const flags = !untrack(() => props.channel.guild_id) && createMemo(() => isEncrypted(channelId) && hasContent());
  const reacted = createMemo(() => form() !== "leaving" && Boolean(props.message.reactions?.length));
  const threaded = createMemo(() => Boolean(props.message.flags & MessageFlag.HAS_THREAD) || props.message.type === MessageType.THREAD_CREATED);
  return (
    <div class={styles.body} id={props.elementId}>
      {shown(form())}
      {flags && flags() ? <Flags message={props.message} /> : null}
      {request}
      {result && result()}
      {onlyYou}
      {reacted() ? <Reacted {...props} /> : null}
      {threaded() ? <Threaded {...props} /> : null}
    </div>
  );
}

function Copy(props: Place): JSX.Element {
  const gate = createMemo(() => sourceGate(props.message));
  meetThread(() => gate() && props.message.message_reference?.channel_id);
  return <GatedQuote guildId={gate()}>{props.message.message_snapshots ? <Forward {...props} /> : <Text {...props} />}</GatedQuote>;
}

function Forward(props: Place): JSX.Element {
  const inner = createMemo(() => ({ ...props.message, ...props.message.message_snapshots?.[0]?.message }));
  return (
    <Forwarded message={inner()}>
      <Text {...props} message={inner()} />
    </Forwarded>
  );
}

function Text(props: Place): JSX.Element {
  const guildId = () => props.channel.guild_id;
  /** Whether there is more than text. One question for all kinds, because most messages have none. */
  const more = createMemo(() => {
    const { edited_timestamp, attachments, sticker_items, embeds, components, content, poll, flags, bridge } = props.message;
    return Boolean(bridge || poll || flags & MessageFlag.PUBLISHED || edited_timestamp || attachments?.length || sticker_items?.length || embeds?.length || components?.length || content.includes("://"));
  });
  /** Whether the bot lays the message out. It then shows only the files that it names, and changes at each press. */
  const laidOut = () => props.message.flags & MessageFlag.COMPONENTS_V2;
  const content = () =>
    isOnlyMediaLink(props.message, directProvider())
      ? ""
      : (props.message.flags ?? 0) & SOURCE_MESSAGE_DELETED
        ? serverText(props.message.content)
        : props.message.content;
  const text = createMemo(() =>
    withLegend(
      props.message.roll ? rollLabel(props.message) : content(),
      props.message.reaction_roles?.filter((one) => roles[guildId() ?? ""]?.[one.role_id]),
    ),
  );
  const onTask = async (index: number, done: boolean) => {
    const { id } = props;
    const { saveTask } = await import("../../actions/messages/markup/tasks.ts");
    await saveTask(id, index, done);
  };
  return (
    <>
      {props.message.page ? <PageBar message={props.message} channel={props.channel} /> : null}
      {text() ? (
        <Markdown
          class={styles.text}
          text={text()}
          guildId={guildId()}
          isPlain={isPlain(props.message)}
          linksIssues={!isCopy(props.message)}
          onTask={actionsOf(props.message, props.channel).edit && onTask}
        />
      ) : null}
      {props.message.roll ? <Roll roll={props.message.roll} /> : null}
      {more() ? (
        <MessageContext.Provider value={() => props.message}>
          <Show when={!laidOut() && !props.message.page && props.message.edited_timestamp}>
            {(time) => (
              <span class={styles.edited} title={full(Date.parse(time()))}>
                {words.edited}
              </span>
            )}
          </Show>
          <Show when={props.message.flags & MessageFlag.PUBLISHED}>
            <span class={styles.edited}>{words.published}</span>
          </Show>
          <Show when={props.message.poll}>
            <Poll message={props.message} />
          </Show>
          <Attachments list={laidOut() ? [] : props.message.attachments} channelId={props.message.channel_id} messageId={props.id} />
          <Stickers list={props.message.sticker_items} />
          <Linked message={props.message} guildId={guildId()} />
          <ComponentsHost message={props.message} />
          <Show when={props.message.bridge && props.message.author.id === myId()}>
            <Undelivered message={props.message} />
          </Show>
        </MessageContext.Provider>
      ) : null}
    </>
  );
}

function Threaded(props: Place): JSX.Element {
  return (
    <Suspense>
      <UnderMessage message={props.message} channel={props.channel} />
    </Suspense>
  );
}

function Reacted(props: Place): JSX.Element {
  const can = () => actionsOf(props.message, props.channel);
  return (
    <Reactions message={props.message} guildId={props.channel.guild_id} addable={Boolean(can().react)} onAdd={(beside) => can().react?.(beside)} />
  );
}
