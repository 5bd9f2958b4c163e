// Finds the GIFs in a message and removes duplicates.
import { hostedUrl } from "../../api/cdn.ts";
import { isSpoiler } from "../media/files.ts";
import { isAnimated } from "../media/preview.ts";
import type { Embed, EmbedPicture, Message } from "../../api/types.ts";
import type { DirectGifsObject } from "../../api/schema.ts";
import { type Gif, gifOf, attachmentGif, isBareMedia, directGif } from "./gif.ts";

/** Return one of an embed's images, or its video, if it is a GIF that this server has. */
export function embedGif(embed: Embed, media: EmbedPicture | undefined): Gif | undefined {
  if (!media || !hostedUrl(media.proxy_url ?? media.url)) return undefined;
  const video = media === embed.video;
  if (video ? !isBareMedia(embed) : !isAnimated(media)) return undefined;
  return { ...gifOf(media, embed.title), video, url: (isBareMedia(embed) && embed.url) || null };
}

/** Return the GIFs of a message, except spoilers. */
export function gifsIn(
  message: Pick<Message, "content" | "attachments" | "embeds">,
  provider: DirectGifsObject | null = null,
): Gif[] {
  const embeds = message.content.includes("||") ? [] : message.embeds.filter(isBareMedia);
  return [
    ...message.attachments.filter((file) => !isSpoiler(file)).map(attachmentGif),
    ...embeds.map((embed) => directGif(embed, provider) ?? embedGif(embed, embed.video) ?? embedGif(embed, embed.thumbnail)),
  ].filter((gif) => gif !== undefined);
}

export function isSameGif(a: Gif, b: Gif): boolean {
  if (a.url || b.url) return a.url === b.url;
  // A reposted upload has a new URL.
  if (a.size && b.size) return a.size === b.size && a.width === b.width && a.height === b.height;
  return a.src.split("?")[0] === b.src.split("?")[0];
}

export function uniqueGifs(gifs: Gif[]): Gif[] {
  return gifs.filter((gif, index) => gifs.findIndex((other) => isSameGif(gif, other)) === index);
}
