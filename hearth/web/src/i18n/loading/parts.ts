// Downloads the parts of a translation, which vite.catalogs.ts builds.
import type { Catalog } from "../translator.ts";
import { fetchAsset } from "./assets.ts";
import { language } from "./language.ts";

export interface Part {
  catalog: Catalog;
  /** The server's English messages, by which their translations are found. */
  sources: Catalog;
}

declare global {
  interface Window {
    /** The inline script's request for the first part. */
    firstTexts?: Promise<Part | undefined>;
  }
}

/** Return the texts of the main bundle or all others, or nothing after a failure. */
export async function fetchPart(part: "first" | "rest"): Promise<Part | undefined> {
  if (import.meta.env.DEV) {
    const files = import.meta.glob<Catalog>("../languages/*.json", { import: "default" });
    const [catalog = {}, sources = {}] = await Promise.all(
      [language, "en"].map(async (tag) => files[`../languages/${tag}.json`]?.()),
    );
    return { catalog, sources };
  }
  const version = document.querySelector<HTMLMetaElement>("meta[name=catalogs]")?.content;
  try {
    const response = await fetchAsset(`${language}-${part}-${version}.json`);
    return response.ok ? ((await response.json()) as Part) : undefined;
  } catch {
    return undefined;
  }
}
