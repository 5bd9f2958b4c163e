// Searches the GIF provider from the browser. Callers get the provider from `allowedProvider`.
import { callProvider } from "../../../api/gifProvider.ts";
import type { DirectGifsObject } from "../../../core/api/schema.ts";
import { type GifPage, klipyItemUrl, parsePage, searchUrl } from "../../../core/messages/gifs/providerApi.ts";
import { pageId } from "../../../core/messages/gifs/providerLinks.ts";

const MAX_PAGES = 20;

/** Files by slug, so that scrolling back to a message doesn't use up the key's quota. */
const klipyFiles = new Map<string, string>();

export async function searchProvider(provider: DirectGifsObject, q: string, page: number): Promise<GifPage> {
  const result = parsePage(provider, ...(await callProvider(searchUrl(provider, q, page))));
  return { ...result, has_more: result.has_more && page < MAX_PAGES };
}

/** Return the file behind a link, which may lead to a page. */
export async function resolveMedia(provider: DirectGifsObject, link: string): Promise<string> {
  const id = pageId(provider, link);
  if (!id) return link;
  if (provider.name === "GIPHY") return `${provider.media_origins[0]}/media/${id}/giphy.gif`;
  const url = klipyFiles.get(id) ?? parsePage(provider, ...(await callProvider(klipyItemUrl(provider, id)))).gifs[0]?.url;
  if (!url) throw new Error("unknown GIF");
  klipyFiles.set(id, url);
  return url;
}
