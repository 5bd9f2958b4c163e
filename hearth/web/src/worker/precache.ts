// Stores one of the client's files for use without a server.

/** A proxy's maintenance or login page can answer any path with status 200. */
const isFile = (response: Response): boolean => response.ok && !response.headers.get("Content-Type")?.startsWith("text/html");

/** Add a file to a cache, or fail. An asset's name has a hash of its content, so an earlier version's copy will do. */
export async function precache(cache: Cache, path: string): Promise<void> {
  let response = path.startsWith("/assets/") ? await caches.match(path) : undefined;
  if (!response || !isFile(response)) response = await fetch(path);
  if (!isFile(response)) throw new TypeError(path);
  await cache.put(path, response);
}
