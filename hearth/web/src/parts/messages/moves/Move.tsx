// Asks where messages, or all those of a thread, are to be moved. The server decides what needs a confirmation.
import { createSignal, For, type JSX, onCleanup, onMount, Show } from "solid-js";
import { moveMessages, type MoveWarning } from "../../../actions/messages/moves.ts";
import { findThreads } from "../../../actions/threads/threads.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import { MESSAGE_NOT_MOVABLE, MOVE_NOT_CONFIRMED } from "../../../core/api/schema.ts";
import type { Channel, Id, Message } from "../../../core/api/types.ts";
import { hasThreads, isForum, isThread } from "../../../core/threads/threads.ts";
import { moves as text } from "../../../i18n/moves.ts";
import { channelName, channels, hasMessageAccess, isVoice, isWritten, may, signedName } from "../../../store/guilds/channels.ts";
import { authorName, nameIn } from "../../../store/guilds/guilds.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Switch, TextField } from "../../../ui/Field.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { sending } from "../../../ui/sending.ts";
import { sayWithUndo } from "../../../ui/undoOffer.tsx";
import { PostTags } from "../../threads/forum/Tags.tsx";
import { MessagePreview } from "../markup/Markdown.tsx";
import { Places } from "../share/Places.tsx";
import shared from "../share/Share.module.css";
import styles from "./Move.module.css";
import { placeName } from "./placeName.ts";
import { undoMove } from "./undo.ts";

const MAX_PREVIEWS = 3;
const MAX_NAME_LENGTH = 100;
const MAX_SEARCHED_FORUMS = 3;
const SEARCH_DELAY_MS = 300;

interface Props {
  source: Channel;
  /** Without them, the whole thread is merged into another place. */
  messages?: Message[];
  onDone?: () => void;
  onClose: () => void;
}

/** The page knows only joined threads, so ask for those of this channel and of the forums. */
function searchThreads(source: Channel, name: string): void {
  const home = isThread(source) ? channels[source.parent_id ?? ""] : source;
  const forums = Object.values(channels).filter(
    (one) => one.guild_id === source.guild_id && isForum(one) && may(one, "MANAGE_MESSAGES"),
  );
  for (const parent of new Set([home, ...forums.slice(0, MAX_SEARCHED_FORUMS)])) {
    if (parent && (isForum(parent) || hasThreads(parent)))
      findThreads(parent.id, { name, sort_by: "last_message_time" }, 0).catch(() => {});
  }
}

export default function Move(props: Props): JSX.Element {
  const { source, messages, onDone } = props;
  const guildId = source.guild_id as Id;
  const [target, setTarget] = createSignal<Channel>();
  const [wantsThread, setWantsThread] = createSignal(false);
  const [name, setName] = createSignal("");
  const [tags, setTags] = createSignal<Id[]>([]);
  const [warnings, setWarnings] = createSignal<MoveWarning[]>([]);
  const [publishedCount, setPublishedCount] = createSignal(0);
  const mayStartThread = (channel?: Channel) => hasThreads(channel) && may(channel, "CREATE_PUBLIC_THREADS");
  const isWholePost = !messages && isForum(channels[source.parent_id ?? ""]);
  const movesPost = () => isWholePost && isForum(target());
  const isNew = () =>
    (isForum(target()) && !isWholePost) || target()?.id === source.id || (mayStartThread(target()) && wantsThread());
  const isReady = () => target() !== undefined && (!isNew() || name().trim() !== "");
  // A post's first message can't open a second post.
  const opensPost = messages?.[0]?.id === source.id;
  const whole = isWholePost ? text.post : text.merge;

  function takes(channel: Channel): boolean {
    if (channel.guild_id !== guildId || !hasMessageAccess(channel)) return false;
    if (!may(channel, "MANAGE_MESSAGES") || !may(channel, "SEND_MESSAGES")) return false;
    if (channel.id === source.id) return mayStartThread(channel);
    if (!isForum(channel)) return isWritten(channel) && (messages !== undefined || !isVoice(channel));
    return isWholePost ? channel.id !== source.parent_id : !opensPost;
  }

  function describe(channel: Channel): string {
    const place = signedName(channel);
    if (!isNew()) return place;
    return isForum(channel) ? text.newPostIn({ place }) : text.newThreadIn({ place });
  }

  /** Say what choosing a row starts, or else where it is. */
  function noteOf(channel: Channel): string {
    const place = signedName(channel);
    if (channel.id === source.id) return text.newThreadIn({ place });
    if (isForum(channel) && !isWholePost) return text.newPostIn({ place });
    const parent = channels[channel.parent_id ?? ""];
    if (!parent) return "";
    return isThread(channel) ? signedName(parent) : channelName(parent);
  }

  let places!: HTMLElement;
  function choose(channel: Channel): void {
    setTarget(channel);
    setTags([]);
    setWarnings([]);
    // The list may shrink.
    requestAnimationFrame(() => places.querySelector("[aria-pressed=true]")?.scrollIntoView({ block: "nearest" }));
  }

  let timer: ReturnType<typeof setTimeout> | undefined;
  function searchSoon(query: string): void {
    clearTimeout(timer);
    timer = setTimeout(() => searchThreads(source, query.trim().slice(0, MAX_NAME_LENGTH)), SEARCH_DELAY_MS);
  }
  onMount(() => searchThreads(source, ""));
  onCleanup(() => clearTimeout(timer));

  function explain({ details }: Refusal, place: string): Error {
    const { reason, author_id: authorId = "" } = details as { reason: keyof typeof text.obstacles; author_id?: Id };
    const author = messages?.find((message) => message.author.id === authorId)?.author;
    const words: string | ((values: { name: string; place: string }) => string) = text.obstacles[reason];
    return new Error(
      typeof words === "string"
        ? words
        : words({ name: author ? authorName(guildId, author) : nameIn(guildId, authorId), place }),
    );
  }

  function warn(warning: MoveWarning): string {
    const place = placeName(target() as Channel);
    const count = publishedCount();
    return warning === "archive" && count ? text.published({ place, count }) : text.warnings[warning]({ place });
  }

  const form = sending(async () => {
    const to = target() as Channel;
    const title = isNew() ? name().trim() : undefined;
    const move = {
      channel_id: to.id,
      messages: messages?.map(({ id }) => id),
      name: title,
      applied_tags: tags(),
      accepted_warnings: warnings(),
    };
    try {
      const moved = await moveMessages(source.id, move);
      props.onClose();
      onDone?.();
      const place = title ? text.quoted({ name: title }) : placeName(to);
      sayWithUndo(text.done({ count: moved.count, place }), () => undoMove(guildId, moved.action_id));
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      if (error.code !== MOVE_NOT_CONFIRMED) throw error.code === MESSAGE_NOT_MOVABLE ? explain(error, placeName(to)) : error;
      if (to !== target()) return;
      const details = error.details as { warnings: MoveWarning[]; published_count?: number };
      setPublishedCount(details.published_count ?? 0);
      setWarnings(details.warnings);
    }
  });
  // On a phone, the end of the dialog is out of view.
  const reveal = (element: HTMLElement) => onMount(() => element.scrollIntoView({ block: "nearest" }));

  return (
    <Dialog
      title={messages ? text.title({ count: messages.length }) : whole.title({ name: channelName(source) })}
      intro={messages ? text.intro : whole.intro}
      onClose={props.onClose}
      onSubmit={() => isReady() && !form.busy() && void form.send()}
      actions={
        <>
          <span class={`grow soft small ${shared.chosen}`}>{target() && describe(target() as Channel)}</span>
          <Button type="submit" kind="primary" busy={form.busy()} disabled={!isReady()}>
            {warnings().length ? text.anyway : messages || movesPost() ? text.action : text.merge.action}
          </Button>
        </>
      }
    >
      <Show when={messages}>
        <div class={shared.shared}>
          <For each={messages?.slice(0, MAX_PREVIEWS)}>
            {(message) => (
              <p class="cut">
                <MessagePreview message={message} guildId={guildId} />
              </p>
            )}
          </For>
        </div>
      </Show>
      <div ref={(element) => (places = element)} class={styles.places} data-chosen={isNew() || undefined}>
        <Places
          label={text.find}
          takes={takes}
          noteOf={noteOf}
          chosen={[target()?.id ?? ""]}
          onChoose={choose}
          onQuery={searchSoon}
        />
      </div>
      <Show when={mayStartThread(target()) && target()?.id !== source.id}>
        <Switch label={text.newThread} checked={wantsThread()} onChange={setWantsThread} />
      </Show>
      <Show when={isNew()}>
        <div ref={reveal}>
          <TextField
            label={text.name}
            maxLength={MAX_NAME_LENGTH}
            autocomplete="off"
            value={name()}
            onInput={(event) => setName(event.currentTarget.value)}
          />
        </div>
      </Show>
      <Show when={isForum(target()) && target()}>
        {(forum) => <PostTags forum={forum()} chosen={tags()} onChange={setTags} />}
      </Show>
      <Show when={warnings().length}>
        <div class={styles.warnings} role="alert" ref={reveal}>
          <For each={warnings()}>
            {(warning) => (
              <p>
                <Icon name="warning" />
                {warn(warning)}
              </p>
            )}
          </For>
        </div>
      </Show>
      <Show when={form.error()}>
        <p class={`bad ${shared.problem}`} role="alert" ref={reveal}>
          {form.error()}
        </p>
      </Show>
    </Dialog>
  );
}
