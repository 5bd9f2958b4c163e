// Recognizes the links of a provider that browsers contact directly.
import type { DirectGifsObject } from "../../api/schema.ts";

export function isProviderMedia(provider: DirectGifsObject, url: string): boolean {
  return provider.media_origins.some((origin) => url.startsWith(`${origin}/`));
}

/** Return the ID of the GIF that one of the provider's pages shows. */
export function pageId(provider: DirectGifsObject, url: string): string | undefined {
  return new RegExp(provider.page_pattern).exec(url)?.[1];
}

export function isProviderGif(provider: DirectGifsObject | null, url: string): boolean {
  return provider !== null && (isProviderMedia(provider, url) || pageId(provider, url) !== undefined);
}

export const isVideoUrl = (url: string): boolean => /^[^?#]*\.(mp4|webm)([?#]|$)/.test(url);
