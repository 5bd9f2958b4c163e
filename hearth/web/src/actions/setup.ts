// The first minutes of a server: how people reach it, and its first community.
import { request } from "../api/client.ts";
import { askAuthority, askSetup } from "../api/setup.ts";
import type { Authority, Problem, SetupState, Way } from "../core/setup.ts";
import { ChannelType, type Id } from "../core/types.ts";
import { createInvite, createWithChannels } from "./guilds.ts";

const INVITE_S = 7 * 24 * 3600;

export const setupState = (code: string): Promise<SetupState | Problem> => askSetup({ code });

export const chooseWay = (code: string, way: Way, host: string): Promise<SetupState | Problem> => askSetup({ code, way, host });

export const ownAuthority = (): Promise<Authority | null> => askAuthority().catch(() => null);

/** The names of the first channels of a community, and of their two categories. */
export interface Starter {
  texts: string;
  voices: string;
  text: string[];
  voice: string[];
}

/** Create a community. Return its ID, and that of its first text channel. */
export async function createFirst(name: string, icon: string | null, starter: Starter): Promise<{ guild: Id; channel: Id }> {
  const channels = [
    { id: "1", type: ChannelType.CATEGORY, name: starter.texts },
    ...starter.text.map((name, at) => ({ id: `1${at}`, type: ChannelType.TEXT, name, parent_id: "1" })),
    { id: "2", type: ChannelType.CATEGORY, name: starter.voices },
    ...starter.voice.map((name, at) => ({ id: `2${at}`, type: ChannelType.VOICE, name, parent_id: "2" })),
  ];
  const made = await createWithChannels({ name, channels, system_channel_id: "10", ...(icon && { icon }) });
  return { guild: made.id, channel: made.system_channel_id as Id };
}

/** Return the UDP ports of calls, or none if the server does not tell them. */
export async function voicePorts(): Promise<number[]> {
  try {
    const told: { routes: { protocol: string; port: number }[] } = await request("POST", "/voice/check");
    return [...new Set(told.routes.filter((one) => one.protocol === "udp").map((one) => one.port))];
  } catch {
    return [];
  }
}

/** Return the code of a new invite that is valid for a week. */
export async function firstInvite(channel: Id): Promise<string> {
  return (await createInvite(channel, { max_age: INVITE_S, max_uses: 0 })).code;
}
