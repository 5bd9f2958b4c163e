// The actions of a person on a message, for its toolbar, its menu and its keys.
import { createSignal } from "solid-js";
import * as actions from "../../actions/messages/messages.ts";
import { textOf } from "../../core/bots/components.ts";
import { hasThreads, isArchived } from "../../core/threads/threads.ts";
import { type Channel, ChannelType, type Emoji, type Id, isWebhook, type Message, MessageFlag } from "../../core/api/types.ts";
import { messages as words } from "../../i18n/messages.ts";
import { threadLinks } from "../../i18n/threadLinks.ts";
import { channels, isReadOnly, may } from "../../store/guilds/channels.ts";
import { dismissMessage } from "../../store/messages/ephemeral.ts";
import { setEditing, setReplyingTo } from "../../store/messages/targets.ts";
import { myId } from "../../store/users/session.ts";
import { copy } from "../../ui/clipboard.ts";
import type { MenuItem } from "../../ui/Menu.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import { setPinned } from "../moderation/retention/setPinned.ts";
import { commandHooks } from "../bots/commands/hooks.ts";
import { focusComposer } from "./composer/active.ts";
import { openDialog } from "../shell/dialogs.ts";
import { openPicker } from "./pickers/EmojiPickerHost.tsx";
import { copyIdItem } from "../shell/copyId.ts";
import { joinSections } from "../shell/sections.ts";
import { imageItems } from "./media/imageItems.ts";
import { messageKey } from "./messageKeys.ts";
import { hasReacted, quickReactionItems } from "./reactions/quickReactions.tsx";
import { removeSoon } from "./undo.ts";

/** The message whose deletion waits for a confirmation. */
const [doomed, setDoomed] = createSignal<Message | null>(null);
export { doomed, setDoomed };

/** Ask whether a message is to be deleted. */
export function attemptDelete(message: Message): void {
  setDoomed(message);
}

/** Types of messages that people write; all others are the system's. */
const WRITTEN = new Set([0, 19, 20, 23]);

export function isWrittenByPerson(message: Message): boolean {
  return WRITTEN.has(message.type);
}

const isEphemeral = (message: Message) => Boolean(message.flags & MessageFlag.EPHEMERAL);
const hidesEmbeds = (message: Message) => Boolean(message.flags & MessageFlag.SUPPRESS_EMBEDS);

export const isEditable = (message: Message): boolean => !(message.flags & MessageFlag.VOICE || message.poll || message.message_snapshots);

function ask(question: "askToPublish" | "askToEndPoll", message: Message): void {
  void attempt(async () => (await import("./copies/questions.ts"))[question](message));
}

function linkTo(message: Message, guildId: Id | undefined): string {
  return `${location.origin}/channels/${guildId ?? "@me"}/${message.channel_id}/${message.id}`;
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
  publish?: () => void;
  endPoll?: () => void;
  edit?: () => void;
  pin?: () => void;
  /** Removes the embeds, or shows them again. */
  embeds?: () => void;
  /** Asks first, unless Shift is pressed. */
  remove?: (event?: { shiftKey: boolean }) => void;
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
  const open = !isArchived(channel) && !isReadOnly(of.guild_id);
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
  if (open && written && may(channel, "PIN_MESSAGES")) found.pin = () => void attempt(() => setPinned(message, !message.pinned));
  const { poll, flags } = message;
  const copiable = written && !poll && !(flags & MessageFlag.LOADING);
  if (copiable && may(channel, "READ_MESSAGE_HISTORY")) found.forward = () => openDialog({ kind: "forward", message });
  const unpublished = copiable && of.type === ChannelType.ANNOUNCEMENT && !message.message_snapshots && !(flags & (MessageFlag.PUBLISHED | MessageFlag.FOLLOWED));
  if (unpublished && may(channel, "SEND_MESSAGES") && (own || may(channel, "MANAGE_MESSAGES"))) found.publish = () => ask("askToPublish", message);
  if (own && poll && !poll.results?.is_finalized && !isReadOnly(of.guild_id)) found.endPoll = () => ask("askToEndPoll", message);
  if (may(channel, "READ_MESSAGE_HISTORY")) {
    found.unread = () => void attempt(() => actions.unread(message));
    found.later = () => void attempt(async () => {
      await (await import("../../actions/messages/saved.ts")).save(message);
      say(words.saved);
    });
  }
  if (own || may(channel, "MANAGE_MESSAGES")) {
    found.remove = (event) => (event?.shiftKey ? removeSoon(message) : attemptDelete(message));
    if (open && written && message.content && (message.embeds.length || hidesEmbeds(message))) found.embeds = () => void attempt(() => actions.showEmbeds(message, hidesEmbeds(message)));
  }
  return found;
}

/** Return the menu of a message; a picker opens beside `row`. */
export function menuOf(message: Message, of: Channel, row: Element, pressed?: Element): MenuItem[] {
  const can = actionsOf(message, of);
  const copying = imageItems(row, pressed);
  if (textOf(message)) copying.push({ text: words.copyText, icon: "copy", run: () => void copy(textOf(message)) });
  if (isEphemeral(message)) return joinSections(copying, [{ text: words.dismiss, icon: "close", run: () => dismissMessage(message) }]);
  const canReport = isWrittenByPerson(message) && message.author.id !== myId();
  const report = () => openDialog({ kind: "report", guildId: of.guild_id, userId: message.author.id, message });
  return joinSections(
    [
      ...(can.quick ? quickReactionItems(message, of, can.quick, () => can.react?.(row)) : []),
      can.reply && { text: words.reply, icon: "reply", run: can.reply },
      can.edit && { text: words.edit, icon: "pencil", run: can.edit },
      can.edit && message.attachments.length > 0 && { text: words.editAttachments, icon: "clip", fold: "phone", run: () => openDialog({ kind: "attachments", message }) },
      can.forward && { text: words.forward, icon: "forward", run: can.forward },
      can.thread && { text: threadLinks.start, icon: "thread", fold: "phone", run: can.thread },
      can.publish && { text: words.publish, icon: "megaphone", run: can.publish },
      can.endPoll && { text: words.endPoll, icon: "poll", run: can.endPoll },
    ],
    [...copying, { text: words.copyLink, icon: "link", fold: "phone", run: () => void copy(linkTo(message, of.guild_id)) }],
    [
      Boolean(message.reactions?.length) && { text: words.reactors, icon: "smile", run: () => openDialog({ kind: "reactors", message }) },
      can.pin && { text: message.pinned ? words.unpin : words.pin, icon: "pin", fold: "phone", run: can.pin },
      can.unread && { text: words.markUnread, icon: "eye", fold: "phone", run: can.unread },
      can.later && { text: words.save, icon: "bookmark", fold: "always", run: can.later },
      can.later && { text: words.remind, icon: "clock", fold: "always", run: () => openDialog({ kind: "remind", message }) },
      can.embeds && { text: hidesEmbeds(message) ? words.showEmbeds : words.removeEmbeds, icon: hidesEmbeds(message) ? "eye" : "close", fold: "phone", run: can.embeds },
      isWebhook(message.author) && { text: words.webhook, icon: "key", fold: "always", run: () => openDialog({ kind: "webhook", message }) },
      ...(commandHooks()?.menu(3, message.id) ?? []),
    ],
    [
      can.clearReactions && { text: words.clearReactions, icon: "close", bad: true, fold: "always", run: () => can.clearReactions?.() },
      canReport && { text: words.report, icon: "warning", bad: true, fold: can.remove && "phone", run: report },
      can.remove && { text: words.delete, icon: "trash", bad: true, run: can.remove },
    ],
    [copyIdItem("message", message.id)],
  );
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
    "+": can.react && (() => can.react?.(row)),
    delete: can.remove && (() => can.remove?.(event)),
    backspace: can.remove && (() => can.remove?.(event)),
  };
  const run = commands[messageKey(event)];
  run?.();
  return run !== undefined;
}
