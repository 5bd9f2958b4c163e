// The sizes and URLs of an embed's images. The offline cache must request the same URLs as the screen.
import { hostedUrl } from "../../api/cdn.ts";
import { fit } from "../media/files.ts";
import { previewUrl, type Size } from "../media/preview.ts";
import type { Embed, EmbedPicture } from "../../api/types.ts";

export const ICON_SIZE = { width: 20, height: 20 };
const THUMBNAIL_BOX = { width: 80, height: 80 };
const MEDIA_BOX = { width: 400, height: 300 };

/** Return whether an image stands beside the text instead of below it. */
export function isSmall(embed: Embed, image: EmbedPicture): boolean {
  return image === embed.thumbnail && ["rich", "link"].includes(embed.type ?? "rich");
}

const boxFor = (embed: Embed, image: EmbedPicture) => (isSmall(embed, image) ? THUMBNAIL_BOX : MEDIA_BOX);

export function displaySize(embed: Embed, media: EmbedPicture | undefined): Size | undefined {
  return media?.width && media.height ? fit(media.width, media.height, boxFor(embed, media)) : undefined;
}

/** Return the URL of an image in its displayed size, if this server has it. */
export function embedImageUrl(embed: Embed, image: EmbedPicture | undefined, still = false): string | undefined {
  return image && hostedUrl(previewUrl(image, boxFor(embed, image), { still }));
}

/** Return a large still copy of the thumbnail. */
export function posterUrl({ thumbnail }: Embed): string | undefined {
  return thumbnail && hostedUrl(previewUrl(thumbnail, MEDIA_BOX, { still: true }));
}

export function embedIconUrl(owner: Embed["author" | "footer"]): string | undefined {
  const url = owner?.proxy_icon_url ?? owner?.icon_url;
  return url ? hostedUrl(previewUrl({ url }, ICON_SIZE, { still: true })) : undefined;
}
