// The pictures that a message shows.
import { avatarUrl, emojiUrl, stickerUrl } from "../../api/cdn.ts";
import type { Component, Media } from "../../bots/components.ts";
import { embedIconUrl, embedImageUrl } from "../embeds/images.ts";
import { isPicture } from "./files.ts";
import { MAX_SIZE, tileUrl } from "./layout.ts";
import { previewUrl } from "./preview.ts";
import type { Message } from "../../api/types.ts";

const EMOJI = /<(a?):\w+:(\d+)>/g;

/** Return the first of these addresses that leads to this server. Pictures of others are not shown. */
const own = (...urls: (string | undefined)[]) => urls.map((url) => url && previewUrl({ url }, MAX_SIZE)).find((url) => url?.startsWith("/"));

function mediaIn(components: Component[]): Media[] {
  return components.flatMap((one) => {
    if (one.type === 9 || one.type === 17) return mediaIn(one.type === 9 ? [one.accessory] : one.components);
    const items = one.type === 11 ? [one] : one.type === 12 ? one.items : [];
    return items.map((item) => item.media).filter((media) => !media.attachment_id || media.content_type?.startsWith("image/"));
  });
}

/** Return the addresses of a message's pictures, as the client shows them. */
export function picturesOf(message: Message): string[] {
  const { author, content, attachments, embeds, sticker_items: stickers = [], reactions = [] } = message;
  const emojis = [...content.matchAll(EMOJI)].map(([, moves, id]) => ({ id: id as string, animated: Boolean(moves) }));
  const reacted = reactions.flatMap(({ emoji }) => (emoji.id ? [{ id: emoji.id, animated: emoji.animated }] : []));
  return [
    avatarUrl(author),
    avatarUrl(message.referenced_message?.author),
    ...attachments.filter(isPicture).map((file, index, all) => tileUrl(file, index, all.length)),
    ...embeds.flatMap((embed) => [
      embedImageUrl(embed, embed.image),
      embedImageUrl(embed, embed.thumbnail),
      embedIconUrl(embed.author),
      embedIconUrl(embed.footer),
    ]),
    ...mediaIn(message.components ?? []).map((one) => own(one.proxy_url)),
    ...stickers.map(stickerUrl),
    ...[...emojis, ...reacted].map(emojiUrl),
  ].filter((url) => url !== undefined);
}
