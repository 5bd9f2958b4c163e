// The pictures that a message shows.
import { avatarUrl, emojiUrl, stickerUrl } from "../../api/cdn.ts";
import { type MediaItem, mediaItemsOf } from "../../bots/components.ts";
import { embedIconUrl, embedImageUrl } from "../embeds/images.ts";
import { isPicture, isSpoiler } from "./files.ts";
import { MAX_SIZE, tileUrl } from "./layout.ts";
import { type ImageSource, previewUrl } from "./preview.ts";
import type { Message } from "../../api/types.ts";

const EMOJI = /<(a?):\w+:(\d+)>/g;

/** Return the first of these addresses that leads to this server. Pictures of others are not shown. */
const own = (...urls: (string | undefined)[]) => urls.map((url) => url && previewUrl({ url }, MAX_SIZE)).find((url) => url?.startsWith("/"));

const isImage = ({ media }: MediaItem) => !media.attachment_id || Boolean(media.content_type?.startsWith("image/"));

/** Return the first uploaded image of a message that is no spoiler. */
export function coverOf(message: Message): (ImageSource & { description?: string | null }) | undefined {
  const item = mediaItemsOf(message.components ?? []).find((one) => one.media.attachment_id && isImage(one) && !one.spoiler);
  if (item) return { ...item.media, description: item.description };
  return message.attachments.find((file) => isPicture(file) && !isSpoiler(file));
}

/** Return the addresses of a message's pictures, as the client shows them. */
export function picturesOf(message: Message): string[] {
  const { author, content, attachments, embeds, sticker_items: stickers = [], reactions = [] } = message;
  const emojis = [...content.matchAll(EMOJI)].map(([, moves, id]) => ({ id: id as string, animated: Boolean(moves) }));
  const reacted = reactions.flatMap(({ emoji }) => (emoji.id ? [{ id: emoji.id, animated: emoji.animated }] : []));
  return [
    avatarUrl(message.character ?? author),
    avatarUrl(message.referenced_message?.author),
    ...attachments.filter(isPicture).map((file, index, all) => (file.sealed ? undefined : tileUrl(file, index, all.length))),
    ...embeds.flatMap((embed) => [
      embedImageUrl(embed, embed.image),
      embedImageUrl(embed, embed.thumbnail),
      embedIconUrl(embed.author),
      embedIconUrl(embed.footer),
    ]),
    ...mediaItemsOf(message.components ?? []).filter(isImage).map((item) => own(item.media.proxy_url)),
    ...stickers.map(stickerUrl),
    ...[...emojis, ...reacted].map(emojiUrl),
  ].filter((url) => url !== undefined);
}
