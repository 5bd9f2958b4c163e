// The actions of a person on a message, for its toolbar, its menu and its keys.
import { createSignal } from "solid-js";
import * as actions from "../../actions/messages/messages.ts";
import { hasThreads, isArchived } from "../../core/threads/threads.ts";
import { type Channel, ChannelType, type Emoji, type Message, MessageFlag } from "../../core/api/types.ts";
import { messages as words } from "../../i18n/messages.ts";
import { channels, isReadOnly, may } from "../../store/guilds/channels.ts";
import { dmLockOf } from "../../store/users/dmLocks.ts";
import { dismissMessage } from "../../store/messages/ephemeral.ts";
import { startSelection } from "../../store/messages/selection.ts";
import { setEditing, setReplyingTo } from "../../store/messages/targets.ts";
import { myId } from "../../store/users/session.ts";
import { attempt, say } from "../../ui/toast.tsx";
import { setPinned } from "../moderation/retention/setPinned.ts";
import { focusComposer } from "./composer/active.ts";
import { openDialog } from "../shell/dialogs.ts";
import { openPicker } from "./pickers/EmojiPickerHost.tsx";
import { messageKey } from "./messageKeys.ts";
import { hasReacted } from "./reactions/quickReactions.tsx";
import { isLeaving, removeSoon } from "./undo.ts";
import { memberOf } from "../../store/guilds/guilds.ts";
import { isGuestPage } from "../../core/shell/storage.ts";
import { isEncrypted } from "../../store/e2ee/keys.ts";

/** The message whose deletion waits for a confirmation. */
const [doomed, setDoomed] = createSignal<Message | null>(null);
export { doomed, setDoomed };

/** Ask whether a message is to be deleted. */
export function attemptDelete(message: Message): void {
  setDoomed(message);
}

/** Types of messages that people write; all others are the system's. */
const WRITTEN = new Set([0, 19, 20, 23]);

/** Types of system messages that nobody can delete. */
const UNDELETABLE = new Set([1, 2, 3, 4, 5, 21]);

export function isWrittenByPerson(message: Message): boolean {
  return WRITTEN.has(message.type) && !message.moved && !message.encryption;
}

export const isEphemeral = (message: Message) => Boolean(message.flags & MessageFlag.EPHEMERAL);
export const hidesEmbeds = (message: Message) => Boolean(message.flags & MessageFlag.SUPPRESS_EMBEDS);

export const isEditable = (message: Message): boolean =>
  !(message.flags & MessageFlag.VOICE || message.poll || message.roll || message.message_snapshots) &&
  (!isEncrypted(message.channel_id) || message.sealed?.status === "open");

/** An archived thread is no obstacle, because saving opens it again. */
function canEditPage({ author, page }: Message, channel: Channel | undefined): boolean {
  const roleIds = [channel?.guild_id, ...(memberOf(channel?.guild_id, myId())?.roles ?? [])];
  const isEditor = author.id === myId() || Boolean(page?.role_ids.some((id) => roleIds.includes(id)));
  return isEditor && may(channel, "SEND_MESSAGES") && may(channel, "READ_MESSAGE_HISTORY") && !isReadOnly(channel?.guild_id);
}

function ask(question: "askToPublish" | "askToEndPoll", message: Message): void {
  void attempt(async () => (await import("./copies/questions.ts"))[question](message));
}

/** The actions of a message; undefined if the person lacks the right. */
export interface MessageActions {
  react?: (beside: Element) => void;
  /** Adds a reaction, or removes the person's own. */
  quick?: (emoji: Emoji) => void;
  /** Asks, then removes everyone's reactions with one emoji, or with any. */
  clearReactions?: (emoji?: Emoji) => void;
  reply?: () => void;
  thread?: () => void;
  forward?: () => void;
  move?: () => void;
  publish?: () => void;
  endPoll?: () => void;
  edit?: () => void;
  /** Asks which roles may edit it as a shared page. */
  share?: () => void;
  pin?: () => void;
  /** Removes the embeds, or shows them again. */
  embeds?: () => void;
  /** Asks first, unless Shift is pressed. */
  remove?: (event?: { shiftKey: boolean }) => void;
  /** Starts a selection of several messages with this one. */
  select?: () => void;
  unread?: () => void;
  later?: () => void;
}

export function actionsOf(message: Message, of: Channel): MessageActions {
  if (isEphemeral(message)) return { remove: () => dismissMessage(message) };
  const channel = channels[of.id];
  const own = message.author.id === myId();
  const written = isWrittenByPerson(message);
  const add = (emoji: Emoji) => void attempt(() => actions.react(message, emoji, true));
  const found: MessageActions = {};
  // An archived thread takes new messages and deletions only. A read-only member can only delete.
  const open = !isArchived(channel) && !isReadOnly(of.guild_id) && !dmLockOf(channel);
  if (open && may(channel, "ADD_REACTIONS") && may(channel, "READ_MESSAGE_HISTORY")) {
    found.react = (beside) => openPicker(beside, of.guild_id, add, "reactions");
    found.quick = (emoji) => void attempt(() => actions.react(message, { ...emoji }, !hasReacted(message, emoji)));
  }
  if (open && of.guild_id && message.reactions?.length && may(channel, "MANAGE_MESSAGES")) {
    found.clearReactions = (emoji) => void attempt(async () => (await import("./reactions/questions.ts")).askToClearReactions(message, emoji));
  }
  if (written && may(channel, "SEND_MESSAGES")) {
    found.reply = () => {
      setReplyingTo(message.channel_id, message);
      focusComposer(message.channel_id);
    };
  }
  if (written && hasThreads(channel) && !(message.flags & MessageFlag.HAS_THREAD) && may(channel, "CREATE_PUBLIC_THREADS")) {
    found.thread = () => openDialog({ kind: "thread", channelId: of.id, message });
  }
  if (open && own && written && isEditable(message)) found.edit = () => void setEditing(message.channel_id, message.id);
  if (message.page && canEditPage(message, channel)) found.edit = () => void setEditing(message.channel_id, message.id);
  const guildId = of.guild_id;
  const canShare = own ? may(channel, "SEND_MESSAGES") : message.page && may(channel, "MANAGE_MESSAGES");
  if (open && guildId && canShare && written && isEditable(message) && message.bridge !== "inbound") {
    found.share = () => openDialog({ kind: "sharePage", guildId, message });
  }
  if (open && written && may(channel, "PIN_MESSAGES")) found.pin = () => void attempt(() => setPinned(message, !message.pinned));
  const { poll, flags } = message;
  const copiable = written && !poll && !(flags & MessageFlag.LOADING);
  const canCopy = copiable && may(channel, "READ_MESSAGE_HISTORY");
  if (canCopy && !isEncrypted(of.id)) found.forward = () => openDialog({ kind: "forward", messages: [message] });
  if (written && of.guild_id && may(channel, "MANAGE_MESSAGES") && may(channel, "READ_MESSAGE_HISTORY")) found.move = () => openDialog({ kind: "move", source: of, messages: [message] });
  const unpublished = copiable && of.type === ChannelType.ANNOUNCEMENT && !message.message_snapshots && !(flags & (MessageFlag.PUBLISHED | MessageFlag.FOLLOWED));
  if (unpublished && may(channel, "SEND_MESSAGES") && (own || may(channel, "MANAGE_MESSAGES"))) found.publish = () => ask("askToPublish", message);
  if (own && poll && !poll.results?.is_finalized && !isReadOnly(of.guild_id) && !dmLockOf(channel)) found.endPoll = () => ask("askToEndPoll", message);
  if (may(channel, "READ_MESSAGE_HISTORY")) {
    found.unread = () => void attempt(() => actions.unread(message));
    found.later = () => void attempt(async () => {
      const { saveOnce } = await import("../../actions/messages/saved.ts");
      say((await saveOnce(message)) ? words.saved : words.alreadySaved);
    });
  }
  if (((own && !message.page?.has_coauthors) || may(channel, "MANAGE_MESSAGES")) && !UNDELETABLE.has(message.type)) {
    found.remove = (event) => (event?.shiftKey ? removeSoon([message]) : attemptDelete(message));
    if (open && written && !isEncrypted(of.id) && message.content && (message.embeds.length || hidesEmbeds(message))) found.embeds = () => void attempt(() => actions.showEmbeds(message, hidesEmbeds(message)));
  }
  if ((found.remove || canCopy) && !isLeaving(message.id)) found.select = () => startSelection(message);
  if (isGuestPage) return { react: found.react, quick: found.quick, reply: found.reply, edit: found.edit, remove: found.remove };
  return found;
}

/** Run the command that a letter means on a message; return whether there is one. */
export function runKey(event: KeyboardEvent, message: Message, of: Channel, row: Element): boolean {
  const can = actionsOf(message, of);
  const commands: Record<string, (() => void) | undefined> = {
    r: can.reply,
    e: can.edit,
    f: can.forward,
    t: can.thread,
    p: can.pin,
    u: can.unread,
    s: can.later,
    x: can.select,
    "+": can.react && (() => can.react?.(row)),
    delete: can.remove && (() => can.remove?.(event)),
    backspace: can.remove && (() => can.remove?.(event)),
  };
  const run = commands[messageKey(event)];
  run?.();
  return run !== undefined;
}
