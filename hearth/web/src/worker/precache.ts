// Stores one of the client's files for use without a server.
import { pageResponderOf, responderOf } from "../core/api/responder.ts";

/** A proxy's maintenance or login page can answer any path with status 200. */
async function isOwn(path: string, response: Response): Promise<boolean> {
  const responder = path === "/" ? await pageResponderOf(response) : await responderOf(response);
  return response.ok && responder === "hearth";
}

/** Add a file to a cache, or fail. An asset's name has a hash of its content, so an earlier version's copy will do. */
export async function precache(cache: Cache, path: string): Promise<void> {
  const earlier = path.startsWith("/assets/") ? await caches.match(path) : undefined;
  if (earlier && (await isOwn(path, earlier))) return cache.put(path, earlier);
  // The browser may have cached a proxy's page, which only the second attempt passes.
  for (const mode of [path === "/" ? "no-cache" : "default", "reload"] as const) {
    const response = await fetch(path, { cache: mode, redirect: "manual" });
    if (await isOwn(path, response)) return cache.put(path, response);
  }
  throw new TypeError(path);
}
