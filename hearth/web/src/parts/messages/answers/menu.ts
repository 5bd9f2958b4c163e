// The menu items that mark and unmark the answer of a post.
import { markAnswer, unmarkAnswer } from "../../../actions/threads/answers.ts";
import type { Channel, Message } from "../../../core/api/types.ts";
import { answers as text } from "../../../i18n/answers.ts";
import { channels, may } from "../../../store/guilds/channels.ts";
import { myId } from "../../../store/users/session.ts";
import type { MenuItem } from "../../../ui/Menu.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { openDialog } from "../../shell/dialogs.ts";
import { isWrittenByPerson } from "../messageMenu.ts";

/** Return whether a channel is a post in a forum of questions. */
export const isQuestion = (post: Channel): boolean => Boolean(channels[post.parent_id ?? ""]?.questions);

function mayMark(post: Channel): boolean {
  if (!isQuestion(post) || !may(post, "READ_MESSAGE_HISTORY")) return false;
  return may(post, "MANAGE_THREADS") || (post.owner_id === myId() && may(post, "SEND_MESSAGES"));
}

const unmark = (post: Channel) => () => void attempt(() => unmarkAnswer(post.id));

/** Return the item for a message's menu. The question itself has the post's. */
export function messageAnswerItems(message: Message, post: Channel): MenuItem[] {
  if (message.id === post.id) return postAnswerItems(post);
  if (!mayMark(post) || !isWrittenByPerson(message)) return [];
  if (post.answer_id === message.id) return [{ text: text.unmark, icon: "solved", run: unmark(post) }];
  const mark = () => void attempt(() => markAnswer(post.id, { message_id: message.id }));
  return [{ text: text.mark, icon: "solved", run: mark }];
}

/** Return the item for a post's menu. */
export function postAnswerItems(post: Channel): MenuItem[] {
  if (!mayMark(post)) return [];
  if (post.solved) return [{ text: text.unmarkPost, icon: "solved", fold: "phone", run: unmark(post) }];
  const choose = () => openDialog({ kind: "chooseAnswer", channelId: post.id });
  return [{ text: text.markPost, icon: "solved", fold: "phone", run: choose }];
}
