// Previews, adds, lists, changes and checks feeds. Deleting its webhook deletes a feed.
import { request } from "../../api/client.ts";
import type { FeedAddress, FeedCreate, FeedObject, FeedPatch, FeedPreviewObject } from "../../core/api/schema.ts";
import type { Id } from "../../core/api/types.ts";
import { noteWebhookChange } from "../../store/webhooks/webhooks.ts";

/** These wait for another site, so they must not hold up the user's other changes. */
const SLOW = { isRepeatable: true, timeoutMs: 20_000 };

export const listFeeds = (guildId: Id): Promise<FeedObject[]> => request<FeedObject[]>("GET", `/guilds/${guildId}/feeds`);

export function previewFeed(channelId: Id, body: FeedAddress): Promise<FeedPreviewObject> {
  return request<FeedPreviewObject>("POST", `/channels/${channelId}/feeds/preview`, { ...SLOW, body });
}

export async function createFeed(channelId: Id, body: FeedCreate): Promise<void> {
  await request("POST", `/channels/${channelId}/feeds`, { body });
  noteWebhookChange();
}

export async function changeFeed(id: Id, body: FeedPatch): Promise<void> {
  await request("PATCH", `/webhooks/${id}/feed`, { body });
  noteWebhookChange();
}

export async function checkFeed(id: Id): Promise<void> {
  await request("POST", `/webhooks/${id}/feed/check`, SLOW);
  noteWebhookChange();
}
