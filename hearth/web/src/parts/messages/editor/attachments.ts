// Attaches chosen, dropped and pasted files to a new message or post.
import { attach, MOST_FILES } from "../../../actions/messages/media/uploads.ts";
import type { Channel } from "../../../core/api/types.ts";
import { composer } from "../../../i18n/composer.ts";
import { may } from "../../../store/guilds/channels.ts";
import { uploadsIn } from "../../../store/messages/uploads.ts";
import { say } from "../../../ui/toast.tsx";
import { pastedFiles } from "../composer/pasted.ts";
import { maxMessageLength } from "../../../store/shell/serverConfig.ts";

export const textFile = (text: string): File => new File([text], "message.txt", { type: "text/plain" });

export const canAttachMore = (channel: Channel): boolean =>
  may(channel, "ATTACH_FILES") && uploadsIn(channel.id).length < MOST_FILES;

export function attachFiles(channel: Channel, files: File[]): void {
  if (!may(channel, "ATTACH_FILES")) return say(composer.files.notAllowed, true);
  const count = attach(channel.id, files);
  if (count) say(composer.files.tooMany({ count, most: MOST_FILES }), true);
}

/** Attach the files of a paste. Text that is too long for a message becomes a file, if a file can be attached. */
export function attachPaste(event: ClipboardEvent, channel: Channel): void {
  const text = event.clipboardData?.getData("text/plain") ?? "";
  const isLong = text.length > 2 * maxMessageLength() || Array.from(text).length > maxMessageLength();
  const files = isLong && canAttachMore(channel) ? [textFile(text)] : pastedFiles(event.clipboardData);
  if (!files.length || event.defaultPrevented) return;
  event.preventDefault();
  attachFiles(channel, files);
}
