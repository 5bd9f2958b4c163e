// Passes a click on a notification's Answer button to a page that may still be loading.
// It can't be part of the URL, because any link could then turn on the microphone.

const CACHE = "hearth.answer";
const KEY = "/answer";
/** As long as a call rings. */
const MAX_AGE_MS = 30_000;

export async function saveAnswer(channelId: string): Promise<void> {
  await (await caches.open(CACHE)).put(KEY, Response.json([channelId, Date.now()]));
}

/** Return the channel whose call the user has just answered, once. */
export async function takeAnswer(): Promise<string | null> {
  try {
    const saved = await caches.match(KEY, { cacheName: CACHE });
    if (!saved) return null;
    const [channelId, at] = (await saved.json()) as [string, number];
    return (await caches.delete(CACHE)) && Math.abs(Date.now() - at) < MAX_AGE_MS ? channelId : null;
  } catch {
    return null; // Pages without HTTPS have no caches.
  }
}
