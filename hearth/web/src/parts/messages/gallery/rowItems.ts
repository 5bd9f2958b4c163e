// Extracts the rows of the tabs Files and Links from a message.
import type { Attachment, Message } from "../../../core/api/types.ts";
import { textOf } from "../../../core/bots/components.ts";
import { linksIn } from "../../../core/messages/links.ts";
import { classifyLink } from "../../../core/messages/markup/linkSafety.ts";
import { isPicture, isSpoiler } from "../../../core/messages/media/files.ts";
import { isVideo, uploadsOf } from "../media/pictures.ts";

export interface Item {
  key: string;
  message: Message;
  isSpoiler: boolean;
}

export interface FileItem extends Item {
  file: Attachment;
}

export interface LinkItem extends Item {
  url: string;
  title: string;
  /** The row shows the address as it was written. Any other link asks before it opens another site. */
  isBare: boolean;
}

/** Return the files that aren't in the grid, without voice messages. */
export function fileItems(message: Message): FileItem[] {
  const documents = uploadsOf(message).filter((file) => !isPicture(file) && !isVideo(file) && !file.waveform);
  return documents.map((file) => ({ key: `${message.id}/${file.id}`, message, file, isSpoiler: isSpoiler(file) }));
}

/** Return each web address in a message's text once. A preview's title names it, but never the author's label. */
export function linkItems(message: Message): LinkItem[] {
  const shown = { ...message, ...message.message_snapshots?.[0]?.message };
  const items = new Map<string, LinkItem>();
  for (const { url, hidden, node } of linksIn(textOf(shown))) {
    if (!/^https?:/.test(url)) continue;
    const preview = shown.embeds.find((embed) => embed.type !== "rich" && embed.url === url);
    const { host, pathname, search } = new URL(url);
    items.set(url, {
      key: `${message.id}/${url}`,
      message,
      url,
      title: preview?.title || `${host.replace(/^www\./, "")}${pathname.replace(/\/$/, "")}${search}`,
      isBare: classifyLink(node) === "bare",
      isSpoiler: hidden || Boolean(items.get(url)?.isSpoiler),
    });
  }
  return [...items.values()];
}
