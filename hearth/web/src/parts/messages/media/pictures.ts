// Decides which files of messages the viewer and the media grid may show.
import { withCurrentUrls } from "../../../actions/messages/media/fileUrls.ts";
import { hereUrl } from "../../../core/api/cdn.ts";
import { type Attachment, type Id, type Message, MessageFlag } from "../../../core/api/types.ts";
import { fileName, isPicture, isSpoiler } from "../../../core/messages/media/files.ts";
import { tileUrl } from "../../../core/messages/media/layout.ts";
import { ChannelFlag } from "../../../core/threads/threads.ts";
import { channels, hasMessageAccess } from "../../../store/guilds/channels.ts";
import { messages, stretches } from "../../../store/messages/messages.ts";
import { isMessageGated } from "../../../store/moderation/ageGate.ts";
import { isBlocked } from "../../../store/users/relationships.ts";
import { isLeaving } from "../undo.ts";
import { type Picture, setViewing } from "./viewer.ts";

/** TypeScript shares its extensions with a video format that browsers do not play. */
export const isTypeScript = (file: Attachment): boolean => /\.m?ts$/.test(file.filename);

export const isVideo = (file: Attachment): boolean => Boolean(file.content_type?.startsWith("video/")) && !isTypeScript(file);

export function hidesDownloads(channelId: Id | undefined): boolean {
  const parent = channels[channels[channelId ?? ""]?.parent_id ?? ""];
  return Boolean((parent?.flags ?? 0) & ChannelFlag.HIDE_DOWNLOADS);
}

/** Return the files of a message, or of the one that it forwards. */
export function uploadsOf(message: Message): Attachment[] {
  const shown = message.message_snapshots?.[0]?.message ?? message;
  // A bot's layout has spoiler marks of its own, and may leave files out.
  if ((shown.flags ?? 0) & MessageFlag.COMPONENTS_V2) return [];
  return shown.attachments;
}

/** Return a message's images and videos. */
export const filesOf = (message: Message): Attachment[] => uploadsOf(message).filter((file) => isPicture(file) || isVideo(file));

/** Return whether a list may show a message's files and links. `unblockedId` is a blocked user's message that the user chose to show. */
export function isVisible(message: Message, unblockedId?: Id): boolean {
  if (!hasMessageAccess(channels[message.channel_id]) || isMessageGated(message) || isLeaving(message.id)) return false;
  return !isBlocked(message.author.id) || message.id === unblockedId;
}

/** Return files as the viewer takes them. Their thumbnails are those of the timeline, which the browser may have. */
export function toPictures(files: Attachment[], message?: Message): Picture[] {
  const current = files.map(withCurrentUrls);
  const images = current.filter(isPicture);
  return current.map((file) => ({
    ...file,
    key: `${message?.id ?? ""}/${file.id}`,
    url: hereUrl(file.url),
    name: fileName(file),
    width: file.width ?? undefined,
    height: file.height ?? undefined,
    thumbnail: isPicture(file) ? tileUrl(file, images.indexOf(file), images.length) : undefined,
    isSpoiler: isSpoiler(file),
    video: isVideo(file) ? file : undefined,
    message,
  }));
}

/** Return what the user may see of some messages. */
export function picturesOf(list: Message[], unblockedId?: Id): Picture[] {
  return list.flatMap((message) => {
    const files = filesOf(message);
    return files.length && isVisible(message, unblockedId) ? toPictures(files, message) : [];
  });
}

/** Open a file among those of its timeline's loaded messages. Return false if it isn't one of them. */
export function viewInTimeline(messageId: Id, fileId: Id): boolean {
  const message = messages[messageId];
  if (!message) return false;
  const channelId = message.channel_id;
  const unblockedId = isBlocked(message.author.id) ? messageId : undefined;
  const pictures = () => picturesOf(stretches[channelId]?.ids.flatMap((id) => messages[id] ?? []) ?? [], unblockedId);
  const at = () => pictures().findIndex(({ key }) => key === `${messageId}/${fileId}`);
  if (at() < 0) return false;
  setViewing({
    get pictures() {
      return pictures();
    },
    get at() {
      return at();
    },
    hideDownload: hidesDownloads(channelId),
  });
  return true;
}
