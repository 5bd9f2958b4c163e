// The menu of a thread or post: in its header, in the channel list, and in the lists of threads.
import { addToThread, changeThread, deleteThread, removeFromThread, type ThreadChange } from "../../actions/threads/threads.ts";
import { ChannelFlag, isArchived } from "../../core/threads/threads.ts";
import type { Channel } from "../../core/api/types.ts";
import { shell } from "../../i18n/shell.ts";
import { threads as text } from "../../i18n/threads.ts";
import { channelName, may } from "../../store/guilds/channels.ts";
import { apply } from "../../store/index.ts";
import { isAgeGated } from "../../store/moderation/ageGate.ts";
import { place } from "../../store/shell/place.ts";
import { myId } from "../../store/users/session.ts";
import { publicOrigin } from "../../store/shell/origins.ts";
import { copy } from "../../ui/clipboard.ts";
import type { MenuItem, Spot } from "../../ui/Menu.tsx";
import { navigate } from "../../ui/router.ts";
import { attempt } from "../../ui/toast.tsx";
import { undoOffer } from "../../i18n/undoOffer.ts";
import { sayWithUndo } from "../../ui/undoOffer.tsx";
import { confirm, openDialog } from "../shell/dialogs.ts";
import { copyIdItem } from "../shell/copyId.ts";
import { postAnswerItems } from "../messages/answers/menu.ts";
import { muteItem } from "../notifications/muting.ts";
import { readChannels } from "../notifications/reading.ts";
import { isLocked, isPinned, isPost, isSecret, mayAddPeople, mayEdit, mayReopen, moderates, pathOf, wordsFor } from "./rights.ts";

export const join = (thread: Channel): void => void attempt(() => addToThread(thread.id, myId()));

export const change = (thread: Channel, to: ThreadChange): void => void attempt(() => changeThread(thread.id, to));

/** Run an action that takes a thread away. If the thread is on screen, its channel takes its place. */
async function part(thread: Channel, action: () => Promise<void>): Promise<void> {
  const { id, guild_id, parent_id } = thread;
  if (place().channel === id || place().thread === id) navigate(`/channels/${guild_id}/${parent_id}`, { replace: true });
  await action();
  apply("THREAD_DELETE", { id });
}

function leave(thread: Channel): void {
  const run = () => removeFromThread(thread.id, myId());
  const leaveWithUndo = async () => {
    const done = undoOffer.leftThread({ name: channelName(thread) });
    await run();
    sayWithUndo(done, () => addToThread(thread.id, myId()));
  };
  if (!isSecret(thread) || moderates(thread)) return void attempt(leaveWithUndo);
  confirm({ title: text.leaveTitle({ name: channelName(thread) }), text: text.leaveText, action: text.thread.leave, run: () => part(thread, run) });
}

function askToDelete(thread: Channel): void {
  const run = () => part(thread, () => deleteThread(thread.id));
  confirm({ title: text.deleteTitle({ name: channelName(thread) }), text: text.deleteText, action: wordsFor(thread).delete, run });
}

export function threadMenu(thread: Channel, at: Spot): MenuItem[] {
  const { id: channelId, guild_id: guildId } = thread;
  const words = wordsFor(thread);
  const [archived, locked] = [isArchived(thread), isLocked(thread)];
  const own = readChannels([thread]);
  if (!archived) own.push(thread.member ? { text: words.leave, icon: "logout", run: () => leave(thread) } : { text: words.join, icon: "plus", run: () => join(thread) });
  if (thread.member) own.push(muteItem(at, guildId, channelId), { text: shell.notifications, icon: "bell", run: () => openDialog({ kind: "notify", guildId, channelId }) });
  if (mayAddPeople(thread)) own.push({ text: text.people.add, fold: "phone", icon: "userAdd", run: () => openDialog({ kind: "threadPeople", channelId }) });
  own.push({ text: text.copyLink, icon: "link", run: () => void copy(publicOrigin() + pathOf(thread)) });
  const save = async () => (await import("../messages/transcript.ts")).saveTranscript(thread);
  if (may(thread, "READ_MESSAGE_HISTORY") && !isAgeGated(channelId)) own.push({ text: text.transcript.save, fold: "phone", icon: "download", run: () => void attempt(save) });

  const managing = postAnswerItems(thread);
  if (!archived && mayEdit(thread)) {
    managing.push({ text: words.edit, icon: "pencil", run: () => openDialog({ kind: "editThread", channelId }) });
    managing.push({ text: words.archive, fold: "phone", icon: "archive", run: () => change(thread, { archived: true }) });
  }
  if (archived && mayReopen(thread)) managing.push({ text: words.reopen, icon: "archive", run: () => change(thread, { archived: false }) });
  if (moderates(thread)) {
    const flags = (thread.flags ?? 0) ^ ChannelFlag.PINNED;
    if (isPost(thread)) managing.push({ text: isPinned(thread) ? text.unpin : text.pin, fold: "phone", icon: "pin", run: () => change(thread, { flags, archived: false }) });
    managing.push({ text: locked ? words.unlock : words.lock, fold: "phone", icon: "lock", run: () => change(thread, { locked: !locked }) });
    if (may(thread, "MANAGE_MESSAGES")) managing.push({ text: isPost(thread) ? text.moveOrMerge : text.merge, fold: "phone", icon: "move", run: () => openDialog({ kind: "move", source: thread }) });
  }
  if (moderates(thread) || (isPost(thread) && thread.owner_id === myId() && !locked && !thread.message_count)) {
    managing.push({ text: words.delete, icon: "trash", bad: true, run: () => askToDelete(thread) });
  }
  return [...own, ...managing.map((item, at) => ({ ...item, apart: at === 0 || item.bad })), copyIdItem("thread", channelId)];
}
