// Runs the composer's shorthand that sends no message: +:emoji:, s/old/new, /nick and /thread.
import { nameAllEmoji } from "../../../actions/messages/emojiNames.ts";
import { edit, getMessage, newest, react } from "../../../actions/messages/messages.ts";
import type { ActionIntent } from "../../../core/messages/editor/shorthand.ts";
import { substitute } from "../../../core/messages/editor/substitute.ts";
import { parse } from "../../../core/messages/markup/markdown.ts";
import { type Channel, type Emoji, type Message } from "../../../core/api/types.ts";
import { editor } from "../../../i18n/editor.ts";
import { outgoingIn } from "../../../store/messages/outbox.ts";
import type { ReplyTarget } from "../../../store/messages/targets.ts";
import { say } from "../../../ui/toast.tsx";
import { openDialog } from "../../shell/dialogs.ts";
import { withNames } from "../editor/labels.ts";
import { openThread } from "../../threads/navigation.ts";
import { isAvailable, lastEditable } from "./builtins.ts";

/** How far back s/old/new looks for the user's last message. */
const MAX_LOOKBACK = 100;

/** Ask the server, because the timeline may show an older part of the channel. */
function latestMessages(channel: Channel, limit: number): Promise<Message[]> {
  if (outgoingIn(channel.id).some((message) => !message.failed)) throw new Error(editor.errors.stillSending);
  return newest(channel.id, limit);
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
    await rename(guildId, "@me", name || null);
    say(name ? editor.nicknameChanged({ name }) : editor.nicknameReset);
  } else if (name) {
    const { startThread } = await import("../../../actions/threads/threads.ts");
    const thread = await startThread(channel, name);
    openThread(thread);
  } else openDialog({ kind: "thread", channelId: channel.id });
}

/** Run an action, or throw an error for the user. A reaction goes to the message being replied to, if any. */
export async function runAction(action: ActionIntent, channel: Channel, consent: boolean, replyTo?: ReplyTarget): Promise<void> {
  if (action.kind === "react") {
    const message = replyTo ? await getMessage(channel.id, replyTo.id) : (await latestMessages(channel, 1))[0];
    if (!message) throw new Error(editor.errors.nothingToReactTo);
    await react(message, await findEmoji(action.emoji, channel), true);
  } else if (action.kind === "replace") {
    const message = lastEditable(await latestMessages(channel, MAX_LOOKBACK));
    if (!message) throw new Error(editor.errors.nothingToEdit);
    const content = substitute(message.content, action.search, action.replacement);
    const text = withNames(action.search, channel.guild_id);
    if (content === undefined) throw new Error(editor.errors.notFound({ text }));
    await edit(message, content, consent);
  } else await runCommand(action.kind, withNames(action.name, channel.guild_id), channel);
}
