// Closes a DM or leaves a group.
import { request } from "../../api/client.ts";
import type { Id } from "../../core/api/types.ts";
import { leaving } from "../../store/shell/place.ts";

export async function closeDm(channelId: Id): Promise<void> {
  leaving(channelId);
  await request("DELETE", `/channels/${channelId}`);
}
