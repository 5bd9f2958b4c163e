// Downloads a translation or a chunk. It imports nothing, because the page's inline script uses it too.

/** A slow link may take any time, as long as data keeps arriving. */
export const STALL_TIMEOUT_MS = 30_000;

/** Return the response for one of the client's files, once its whole body has arrived. */
export async function fetchAsset(name: string, download = fetchWhole): Promise<Response> {
  const response = await download(`/assets/${name}`);
  if (response.status === 404) dispatchEvent(new Event("hearth:missing-chunk"));
  return response;
}

async function fetchWhole(url: string): Promise<Response> {
  const controller = new AbortController();
  const abort = () => controller.abort(new DOMException("The download stalled.", "TimeoutError"));
  let timer = setTimeout(abort, STALL_TIMEOUT_MS);
  try {
    const response = await fetch(url, { signal: controller.signal });
    const reader = response.clone().body?.getReader();
    if (!reader) return response;
    while (!(await reader.read()).done) {
      clearTimeout(timer);
      timer = setTimeout(abort, STALL_TIMEOUT_MS);
    }
    return response;
  } finally {
    clearTimeout(timer);
  }
}
