// Files of the API that need the token, so that a plain link cannot load them.
import { Refusal } from "../core/api/refusal.ts";
import { refusals } from "../i18n/refusals.ts";
import { refusalOf } from "./client.ts";
import { sendRepeatable } from "./interruption.ts";
import { watchedFetch } from "./watchedFetch.ts";

/** Return the file at a path of this server. Throws `Refusal`. */
export async function download(path: string, token: string): Promise<Blob> {
  try {
    const reply = await sendRepeatable(() => watchedFetch(path, { headers: { Authorization: token } }, { repeat: "after", isFile: true }));
    if (!reply.ok) throw refusalOf(reply.status, await reply.json());
    return await reply.blob();
  } catch (error) {
    throw error instanceof Refusal ? error : new Refusal(0, 0, refusals.silent);
  }
}
