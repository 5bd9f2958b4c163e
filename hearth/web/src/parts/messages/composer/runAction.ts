// Runs the composer's shorthand that sends no message: +:emoji:, s/old/new, /nick, /thread and the moderators' commands.
import { nameAllEmoji } from "../../../actions/messages/emojiNames.ts";
import { edit, getMessage, newest, react } from "../../../actions/messages/messages.ts";
import type { ActionIntent } from "../../../core/messages/editor/shorthand.ts";
import { substitute } from "../../../core/messages/editor/substitute.ts";
import { parse } from "../../../core/messages/markup/markdown.ts";
import { type Channel, type Emoji, type Id, type Message, MessageFlag } from "../../../core/api/types.ts";
import { editor } from "../../../i18n/editor.ts";
import { messages, stretches } from "../../../store/messages/messages.ts";
import { outgoingIn } from "../../../store/messages/outbox.ts";
import type { ReplyTarget } from "../../../store/messages/targets.ts";
import { memberOf } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { say } from "../../../ui/toast.tsx";
import { openDialog } from "../../shell/dialogs.ts";
import { withNames } from "../editor/labels.ts";
import { openThread } from "../../threads/navigation.ts";
import { isAvailable, lastEditable } from "./builtins.ts";

/** How far back s/old/new looks for the user's last message. */
const MAX_LOOKBACK = 100;

/** The messages whose replacement is on its way. A second one would start from the old text, and undo the first. */
const editing = new Set<Id>();

/** Pick from a channel's latest messages, newest first. Ask the server only if the timeline doesn't have the message. */
async function findLatest(
  channel: Channel,
  limit: number,
  pick: (latest: Message[]) => Message | undefined,
): Promise<Message | undefined> {
  if (outgoingIn(channel.id).some((message) => !message.failed)) throw new Error(editor.errors.stillSending);
  const stretch = stretches[channel.id];
  const loaded = stretch?.atEnd ? stretch.ids.slice(-MAX_LOOKBACK).flatMap((id) => messages[id] ?? []) : [];
  const candidates = loaded.filter((message) => !(message.flags & MessageFlag.EPHEMERAL)).reverse();
  return pick(candidates) ?? pick(await newest(channel.id, limit));
}

async function findEmoji(source: string, channel: Channel): Promise<Emoji> {
  const name = await nameAllEmoji(source, channel.guild_id);
  if (name.startsWith(":")) throw new Error(editor.errors.unknownEmoji({ name }));
  const [node] = parse(name);
  return node?.type === "emoji" ? { id: node.id, name: node.name, animated: node.animated } : { id: null, name };
}

async function runCommand(command: "nick" | "thread", name: string, channel: Channel): Promise<void> {
  const guildId = channel.guild_id;
  if (!guildId || !isAvailable(command, channel)) throw new Error(editor.errors.unavailable({ command }));
  if (command === "nick") {
    const { rename } = await import("../../../actions/guilds/guilds.ts");
    const before = memberOf(guildId, myId())?.nick ?? "";
    await rename(guildId, "@me", name || null);
    if (name !== before) say(name ? editor.nicknameChanged({ name }) : editor.nicknameReset);
  } else if (name) {
    const { startThread } = await import("../../../actions/threads/threads.ts");
    const thread = await startThread(channel, name);
    openThread(thread);
  } else openDialog({ kind: "thread", channelId: channel.id });
}

/**
 * Run an action, or throw an error for the user. A reaction goes to the message being replied to, if any.
 *
 * The text stays a draft until the change can be stored, so closing the page loses neither. `takeText` then empties the
 * composer, or returns false if its text has changed meanwhile.
 */
export async function runAction(
  action: ActionIntent,
  channel: Channel,
  consent: boolean,
  takeText: () => boolean,
  replyTo?: ReplyTarget,
): Promise<void> {
  if (action.kind === "react") {
    const message = replyTo
      ? (messages[replyTo.id] ?? (await getMessage(channel.id, replyTo.id)))
      : await findLatest(channel, 1, ([last]) => last);
    if (!message) throw new Error(editor.errors.nothingToReactTo);
    const emoji = await findEmoji(action.emoji, channel);
    if (takeText()) await react(message, emoji, true);
  } else if (action.kind === "replace") {
    const message = await findLatest(channel, MAX_LOOKBACK, lastEditable);
    if (!message) throw new Error(editor.errors.nothingToEdit);
    if (editing.has(message.id)) throw new Error(editor.errors.stillSending);
    const content = substitute(message.content, action.search, action.replacement);
    const text = withNames(action.search, channel.guild_id);
    if (content === undefined) throw new Error(editor.errors.notFound({ text }));
    const named = await nameAllEmoji(content, channel.guild_id);
    if (!takeText()) return;
    editing.add(message.id);
    await edit(message, named, consent).finally(() => editing.delete(message.id));
  } else if (action.kind === "moderate") {
    const { command, text } = action;
    if (!isAvailable(command, channel)) throw new Error(editor.errors.unavailable({ command }));
    const { prepareCommand } = await import("../../moderation/members/commands.ts");
    const open = await prepareCommand(command, text, channel, replyTo?.author);
    if (takeText()) open();
  } else if (takeText()) await runCommand(action.kind, withNames(action.name, channel.guild_id), channel);
}
