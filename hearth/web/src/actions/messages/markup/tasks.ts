// Saves a click on a task box as an ordinary edit.
import type { Id } from "../../../core/api/types.ts";
import { setTask } from "../../../core/messages/markup/tasks.ts";
import { sawNotice } from "../../../store/community/notice.ts";
import { messages } from "../../../store/messages/messages.ts";
import { edit } from "../messages.ts";

let queue = Promise.resolve();

/** Check or clear a box. Each click waits for the one before, whose change it would otherwise overwrite. */
export function saveTask(messageId: Id, index: number, done: boolean): Promise<void> {
  const saved = queue.then(async () => {
    const message = messages[messageId];
    if (!message) return;
    const content = setTask(message.content, index, done);
    if (content !== message.content) await edit(message, content, sawNotice(message.channel_id));
  });
  queue = saved.catch(() => {});
  return saved;
}
