// Decides whether this page may contact the GIF provider.
import type { DirectGifsObject } from "../../../core/api/schema.ts";
import { serverConfig } from "../../shell/serverConfig.ts";
import { settings } from "../../users/settings.ts";

export const directProvider = (): DirectGifsObject | null => serverConfig().direct_gifs;

export const hasGifConsent = (): boolean => settings.gif_consent === directProvider()?.name;

/** Return the provider if the user has agreed, and the page was loaded with a policy that allows it. */
export function allowedProvider(): DirectGifsObject | undefined {
  const provider = directProvider();
  if (!provider || !hasGifConsent()) return undefined;
  const policy = document.querySelector("meta[name=gifs]")?.getAttribute("content")?.split(" ") ?? [];
  return [provider.api_origin, ...provider.media_origins].every((origin) => policy.includes(origin)) ? provider : undefined;
}
