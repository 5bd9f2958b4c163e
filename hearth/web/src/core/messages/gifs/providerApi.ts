// The requests and responses of KLIPY's and GIPHY's APIs. hearth/net/outbound/gif_providers.py is the proxy's version.
import { gifPicker } from "../../../i18n/gifPicker.ts";
import type { DirectGifsObject } from "../../api/schema.ts";
import type { Gif } from "./gif.ts";
import { isProviderMedia } from "./providerLinks.ts";

export interface GifPage {
  gifs: Gif[];
  has_more: boolean;
}

const PAGE_SIZE = 24;
const MAX_BYTES = 8 << 20;
const MAX_URL_LENGTH = 1024;
const MAX_TITLE_LENGTH = 100;
const KLIPY_FILTERS = { g: "high", pg: "medium", "pg-13": "low", r: "off" };
/** The sizes to post and those for the thumbnail, best first. */
const SIZES = {
  KLIPY: [
    ["md", "hd", "sm"],
    ["sm", "xs", "md", "hd"],
  ],
  GIPHY: [
    ["original", "downsized"],
    ["fixed_width", "downsized", "original"],
  ],
};

const klipyBase = (provider: DirectGifsObject) => `${provider.api_origin}/api/v1/${encodeURIComponent(provider.key)}/gifs`;

export const klipyItemUrl = (provider: DirectGifsObject, slug: string): string => `${klipyBase(provider)}/items?slugs=${slug}`;

export function searchUrl(provider: DirectGifsObject, q: string, page: number): string {
  const endpoint = q ? `search?${new URLSearchParams({ q })}&` : "trending?";
  if (provider.name === "KLIPY") {
    // All members share one ID, so that it cannot be used to follow them.
    const filter = `customer_id=hearth&content_filter=${KLIPY_FILTERS[provider.rating]}`;
    return `${klipyBase(provider)}/${endpoint}page=${page}&per_page=${PAGE_SIZE}&${filter}`;
  }
  const access = new URLSearchParams({ api_key: provider.key, rating: provider.rating });
  return `${provider.api_origin}/v1/gifs/${endpoint}offset=${(page - 1) * PAGE_SIZE}&limit=${PAGE_SIZE}&${access}`;
}

/** Return a nested field of JSON in which anything may be missing. */
function field(json: unknown, ...path: string[]): unknown {
  return path.reduce((value, key): unknown => (value && typeof value === "object" ? Reflect.get(value, key) : undefined), json);
}

function renditions(provider: DirectGifsObject, item: unknown, size: string) {
  const read = (file: unknown, urlKey = "url", bytesKey = "size") => ({
    url: String(field(file, urlKey)),
    bytes: Number(field(file, bytesKey) ?? 0),
    width: Number(field(file, "width")),
    height: Number(field(file, "height")),
  });
  if (provider.name === "KLIPY") return ["webp", "gif"].map((format) => read(field(item, "file", size, format)));
  const file = field(item, "images", size);
  return [read(file, "webp", "webp_size"), read(file)];
}

function parseItem(provider: DirectGifsObject, item: unknown): Gif | undefined {
  const [full, thumbnail] = SIZES[provider.name].map((sizes) =>
    sizes
      .flatMap((size) => renditions(provider, item, size))
      .filter(({ url }) => isProviderMedia(provider, url) && url.length <= MAX_URL_LENGTH && !/\s/.test(url))
      .find(({ bytes, width, height }) => bytes <= MAX_BYTES && width > 0 && height > 0),
  );
  if (!full || !thumbnail) return undefined;
  const text = field(item, "title");
  const title = typeof text === "string" ? Array.from(text).slice(0, MAX_TITLE_LENGTH).join("") : "";
  return { src: thumbnail.url, url: full.url, title, width: full.width, height: full.height, video: false };
}

function failure(status: number): Error {
  const { errors } = gifPicker;
  // KLIPY's key is part of the path.
  if ([401, 403, 404].includes(status)) return new Error(errors[990202]);
  if (status === 429) return new Error(errors[990203]);
  if (status === 0) return new Error(gifPicker.unreachable);
  return new Error(errors[status >= 500 ? 990204 : 990205]);
}

function hasMore(provider: DirectGifsObject, body: unknown, count: number): boolean {
  if (provider.name === "KLIPY") return Boolean(field(body, "data", "has_next"));
  const total = field(body, "pagination", "total_count");
  return typeof total === "number" ? Number(field(body, "pagination", "offset") ?? 0) + count < total : count >= PAGE_SIZE;
}

/** Return a response's GIFs, or throw an error for the user. Status 0 means that there was no response. */
export function parsePage(provider: DirectGifsObject, httpStatus: number, body: unknown): GifPage {
  const status = httpStatus === 200 ? Number(field(body, "meta", "status") ?? 200) : httpStatus;
  if (status !== 200) throw failure(status);
  // During an outage, GIPHY's CDN answers with 200.
  if (field(body, "meta", "response_id") === "") throw failure(503);
  const items = provider.name === "KLIPY" ? field(body, "data", "data") : field(body, "data");
  if (!Array.isArray(items)) throw failure(status);
  const gifs = items.flatMap((item) => parseItem(provider, item) ?? []);
  if (!gifs.length && items.some((item) => field(item, "type") !== "ad")) throw failure(status);
  return { gifs, has_more: items.length > 0 && hasMore(provider, body, items.length) };
}
