// Finds the GIFs in messages, and tells when two are the same.
import { hostedUrl } from "../../api/cdn.ts";
import { fileName } from "../media/files.ts";
import { isAnimated } from "../media/preview.ts";
import type { Attachment, Embed, EmbedPicture, Message } from "../../api/types.ts";
import type { DirectGifsObject } from "../../api/schema.ts";
import { isProviderGif, isVideoUrl } from "./providerLinks.ts";

export interface Gif {
  /** A signed URL on this server, or in direct mode a URL of the provider. */
  src: string;
  /** The link that posts this GIF. Uploads have none. */
  url: string | null;
  title: string;
  width: number;
  height: number;
  video: boolean;
  /** Bytes of an upload. */
  size?: number | null;
  /** Whether it was saved from an age-restricted channel. */
  age_restricted?: boolean;
}

export interface GifLibrary {
  favorites: (Gif & { key: string })[];
  recent: Gif[];
  provider: string | null;
}

export function gifOf(media: Attachment | EmbedPicture, title = ""): Gif {
  const src = media.proxy_url ?? media.url;
  return { src, url: null, title, width: media.width ?? 300, height: media.height ?? 200, video: false };
}

export function attachmentGif(file: Attachment): Gif | undefined {
  return isAnimated(file) ? { ...gifOf(file, fileName(file)), size: file.size } : undefined;
}

/** Return whether an embed is shown without a card. Imported GIFs are images with a video. */
export function isBareMedia(embed: Embed): boolean {
  return embed.type === "image" || embed.type === "gifv";
}

export function linkedGif(url: string): Gif {
  return { ...gifOf({ url }), url, video: isVideoUrl(url) };
}

/** Return the GIF of a link preview that browsers load from the provider. Older previews have a copy on this server. */
export function directGif(embed: Embed, provider: DirectGifsObject | null): Gif | undefined {
  const url = (embed.video ?? embed.thumbnail ?? embed).url;
  return url && isBareMedia(embed) && isProviderGif(provider, url) ? linkedGif(url) : undefined;
}

/** Return whether a message's text is only the link of an image or GIF that it displays. */
export function isOnlyMediaLink(
  { content, embeds }: Pick<Message, "content" | "embeds">,
  provider: DirectGifsObject | null = null,
): boolean {
  const embed = embeds?.[0];
  if (!embed || !isBareMedia(embed) || embed.url !== content.trim()) return false;
  return Boolean(directGif(embed, provider) ?? hostedUrl(embed.video?.url) ?? hostedUrl(embed.thumbnail?.url));
}
