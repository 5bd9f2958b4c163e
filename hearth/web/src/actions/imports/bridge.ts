// Requests for the Discord bridge.
import { request } from "../../api/client.ts";
import type { BridgeObject, BridgeToggle } from "../../core/api/schema.ts";
import type { Id } from "../../core/api/types.ts";

export const getBridge = (guildId: Id): Promise<BridgeObject> => request("GET", `/guilds/${guildId}/bridge`);

export const setChannelBridge = (channelId: Id, enabled: boolean, dropsBacklog: boolean): Promise<void> =>
  request("PUT", `/channels/${channelId}/bridge`, { body: { enabled, drop_backlog: dropsBacklog } });

export const finishBridge = (guildId: Id, notice: string, force: boolean): Promise<void> =>
  request("POST", `/guilds/${guildId}/bridge/finish`, { body: { notice, force } });

export const getBridgeConsent = (guildId: Id): Promise<BridgeToggle> => request("GET", `/users/@me/bridge-consents/${guildId}`);

export const setBridgeConsent = (guildId: Id, enabled: boolean): Promise<void> =>
  request("PUT", `/users/@me/bridge-consents/${guildId}`, { body: { enabled } });
