// The name of a move's destination in a sentence.
import type { Channel } from "../../../core/api/types.ts";
import { isThread } from "../../../core/threads/threads.ts";
import { moves as text } from "../../../i18n/moves.ts";
import { signedName } from "../../../store/guilds/channels.ts";

/** A title can be a sentence itself, so it is quoted. */
export function placeName(channel: Channel): string {
  return isThread(channel) ? text.quoted({ name: signedName(channel) }) : signedName(channel);
}
