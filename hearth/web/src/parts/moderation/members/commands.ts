// Opens the dialog for /ban, /kick, /timeout or /purge. A command never acts without that confirmation.
import { MAX_BULK_MESSAGES } from "../../../actions/messages/deleteMany.ts";
import { searchMembers } from "../../../actions/messages/editor/mentions.ts";
import { loadUsers } from "../../../actions/messages/markup/quotedUsers.ts";
import { newest } from "../../../actions/messages/messages.ts";
import { type Channel, type Id, isWebhook, type User } from "../../../core/api/types.ts";
import type { ModeratorCommand } from "../../../core/messages/editor/shorthand.ts";
import { matchMember, parseArguments } from "../../../core/moderation/commandArguments.ts";
import { editor } from "../../../i18n/editor.ts";
import { moderatorCommands as text } from "../../../i18n/moderatorCommands.ts";
import { guilds, memberOf, nameIn } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { learn, users } from "../../../store/users/users.ts";
import { withNames } from "../../messages/editor/labels.ts";
import { allows } from "../../messages/selection/choose.ts";
import { askToDelete } from "../../messages/selection/remove.ts";
import { isLeaving } from "../../messages/undo.ts";
import { openDialog } from "../../shell/dialogs.ts";
import { isFormerGuest, moderationRights } from "../../users/rights.ts";

const MAX_TIMEOUT_S = 28 * 86_400;

async function findByName(guildId: Id, name: string, reason: string): Promise<Id> {
  const member = matchMember(await searchMembers(guildId, name.toLowerCase().slice(0, 100)), name, reason);
  if (!member) throw new Error(text.unknownMember({ name }));
  learn(member.user);
  return member.user.id;
}

function mayTarget(command: ModeratorCommand, guildId: Id, userId: Id): boolean {
  if (command === "purge") return userId !== myId();
  // A large community's members aren't all loaded, so the server decides.
  if (!memberOf(guildId, userId) && guilds[guildId]?.large) return !isFormerGuest(guildId, userId);
  return moderationRights(guildId, userId)[command];
}

async function preparePurge(channel: Channel, count: number, userId: Id | undefined): Promise<() => void> {
  if (count < 1 || count > MAX_BULK_MESSAGES) throw new Error(text.purgeUsage({ limit: MAX_BULK_MESSAGES }));
  const latest = await newest(channel.id, MAX_BULK_MESSAGES);
  const candidates = latest.filter(({ id, author }) => !isLeaving(id) && (!userId || author.id === userId)).slice(0, count);
  const doomed = candidates.filter((message) => !message.pinned && allows("remove", message));
  if (!doomed.length) throw new Error(text.nothingToPurge);
  return () => askToDelete(doomed.toReversed(), 0);
}

/** Return a function that opens the command's dialog, or throw an error for the user. */
export async function prepareCommand(
  command: ModeratorCommand,
  source: string,
  channel: Channel,
  repliedAuthor?: User,
): Promise<() => void> {
  const guildId = channel.guild_id;
  if (!guildId) throw new Error(editor.errors.unavailable({ command }));
  const { name, count, seconds, reason, ...given } = parseArguments(command, source, repliedAuthor !== undefined);
  if (given.hasUnclearDuration) throw new Error(text.unclearDuration);
  const namedId = name ? await findByName(guildId, name, reason) : given.userId;
  const userId = namedId ?? repliedAuthor?.id;
  if (count !== undefined) return preparePurge(channel, count, userId);
  if (!userId || (!namedId && repliedAuthor && isWebhook(repliedAuthor)))
    throw new Error(command === "purge" ? text.purgeUsage({ limit: MAX_BULK_MESSAGES }) : text.noMember({ command }));
  if (!users[userId]) await loadUsers([userId]);
  if (!users[userId]) throw new Error(text.unknownMember({ name: userId }));
  if (!mayTarget(command, guildId, userId)) throw new Error(text.notAllowed({ command, name: nameIn(guildId, userId) }));
  if (seconds !== undefined && (seconds < 1 || seconds > MAX_TIMEOUT_S)) throw new Error(text.badDuration);
  const what = command === "purge" ? "messages" : command;
  return () => openDialog({ kind: "moderate", guildId, userId, what, seconds, reason: withNames(reason, guildId) });
}
