// Jumps to a message in any channel.
import { isUnmet, loadThread } from "../../actions/threads/meeting.ts";
import type { Message } from "../../core/api/types.ts";
import { channels } from "../../store/guilds/channels.ts";
import { navigate, path } from "../../ui/router.ts";
import { attempt } from "../../ui/toast.tsx";

/** Open the channel of a message and highlight the message, also if it was highlighted before. */
export function jumpTo(message: Pick<Message, "id" | "channel_id">): void {
  if (isUnmet(message.channel_id)) return void attempt(() => loadThread(message.channel_id, { mayFail: true }).then(() => jumpTo(message)));
  const channel = `/channels/${channels[message.channel_id]?.guild_id ?? "@me"}/${message.channel_id}`;
  const to = `${channel}/${message.id}`;
  if (path() === to) for (const step of [channel, to]) navigate(step, { replace: true });
  navigate(to);
}
