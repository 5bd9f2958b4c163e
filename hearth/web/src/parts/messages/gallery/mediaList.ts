// The messages with media, files or links: loaded page by page, and kept current by events.
import { batch, createSignal, onCleanup } from "solid-js";
import { findMedia, type MediaPage, type MediaPlace } from "../../../actions/messages/media/gallery.ts";
import { compare } from "../../../core/api/snowflake.ts";
import type { Id, Message } from "../../../core/api/types.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { listen } from "../../../store/index.ts";
import { createLoadReporter, showInline } from "../../../ui/loading/failures.ts";
import { isEphemeral } from "../messageMenu.ts";

const RETRY_S = 5;

type Phase = "loading" | "indexing" | "more" | "all" | "failed";
type Change = (list: Message[]) => Message[];
type ItemsOf = (message: Message) => unknown[];
type Payload = Message & { ids?: Id[] };

export interface MediaList {
  /** The newest message comes first. */
  messages: () => Message[];
  phase: () => Phase;
  error: () => unknown;
  isBehind: () => boolean;
  loadMore: () => void;
  reload: () => void;
}

function covers(place: MediaPlace, channelId: Id): boolean {
  if ("channelId" in place) return place.channelId === channelId;
  const channel = channels[channelId];
  return place.forumId ? channel?.parent_id === place.forumId : channel?.guild_id === place.guildId;
}

/** `cursor` is the ID below which nothing is loaded yet. */
function changeFor(name: string, d: Payload, cursor: Id | undefined, itemsOf: ItemsOf): Change | undefined {
  // A moved message keeps its ID, and is deleted only in its old channel.
  const isDeleted = ({ id, channel_id }: Message) => channel_id === d.channel_id && (d.ids ?? [d.id]).includes(id);
  if (name === "MESSAGE_DELETE" || name === "MESSAGE_DELETE_BULK") return (list) => list.filter((message) => !isDeleted(message));
  // A bot often adds its image by an edit.
  const isWhole = name === "MESSAGE_CREATE" || (name === "MESSAGE_UPDATE" && "author" in d && "attachments" in d);
  const isListed = isWhole && !isEphemeral(d) && itemsOf(d).length > 0 && compare(d.id, cursor ?? "0") >= 0;
  if (isListed) return (list) => [{ ...d }, ...list.filter(({ id }) => id !== d.id)];
  if (name === "MESSAGE_UPDATE") return (list) => list.map((message) => (message.id === d.id ? { ...message, ...d } : message));
  return undefined;
}

/** `has` selects the messages on the server, and `itemsOf` those of events. */
export function createMediaList(source: MediaPlace, has: string[], itemsOf: ItemsOf): MediaList {
  const [messages, setMessages] = createSignal<Message[]>([]);
  const [phase, setPhase] = createSignal<Phase>("loading");
  const [error, setError] = createSignal<unknown>();
  const [isBehind, setBehind] = createSignal(false);
  const report = createLoadReporter();
  showInline((load) => load.error() === error());
  /** The next page starts below this ID. */
  let cursor: Id | undefined;
  /** The events since the latest request began, which are newer than its page. It also identifies that request. */
  let changes: Change[] = [];
  let timer: ReturnType<typeof setTimeout> | undefined;

  function cancel(): void {
    clearTimeout(timer);
    changes = [];
  }

  function apply(...steps: Change[]): void {
    setMessages((list) => steps.reduce((result, step) => step(result), list).toSorted((a, b) => compare(b.id, a.id)));
  }

  /** Replace the part of the list that a page covers. */
  function place(page: MediaPage): void {
    const above = cursor;
    const oldest = page.hasMore ? page.messages.at(-1)?.id : undefined;
    const newer = messages().filter(({ id }) => above && compare(id, above) >= 0);
    const older = messages().filter(({ id }) => oldest && compare(id, oldest) < 0);
    cursor = oldest;
    batch(() => {
      apply(() => [...newer, ...page.messages, ...older], ...changes);
      setBehind((was) => page.isBehind || (was && above !== undefined));
      setPhase(oldest ? "more" : "all");
    });
    // A reload goes on until it has checked all that was shown.
    if (older.length) void load();
  }

  async function load(): Promise<void> {
    cancel();
    const own = changes;
    if (phase() !== "indexing") setPhase("loading");
    try {
      const reply = await findMedia(source, has, cursor);
      if (own !== changes) return;
      report();
      if ("messages" in reply && (reply.messages.length || !reply.hasMore)) return place(reply);
      // An empty page before further ones has only deleted messages, which the index is about to drop.
      setPhase("indexing");
      timer = setTimeout(() => void load(), ("retry_after" in reply ? reply.retry_after : RETRY_S) * 1000);
    } catch (failure) {
      if (own !== changes) return;
      batch(() => {
        setError(failure);
        setPhase("failed");
        report(failure, loadMore);
      });
    }
  }

  function loadMore(): void {
    if (phase() === "more" || phase() === "failed") void load();
  }

  function reload(): void {
    cursor = undefined;
    void load();
  }

  const stop = listen((name, data) => {
    const d = data as Payload | undefined;
    // A new session has missed events.
    if (name === "READY") return reload();
    // A deletion can overtake the page that brings its thread.
    if (!d?.channel_id || !(name.startsWith("MESSAGE_DELETE") || covers(source, d.channel_id))) return;
    if (name === "MESSAGES_RESTORE") return reload();
    const change = changeFor(name, d, cursor, itemsOf);
    if (!change) return;
    if (phase() === "loading" || phase() === "indexing") changes.push(change);
    apply(change);
  });
  onCleanup(stop);
  onCleanup(cancel);
  void load();
  return { messages, phase, error, isBehind, loadMore, reload };
}
