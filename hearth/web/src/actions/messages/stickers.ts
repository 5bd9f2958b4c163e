// Creates, changes and deletes a guild's stickers.
import { request } from "../../api/client.ts";
import { changedFields } from "../../core/api/edits.ts";
import type { Id, Sticker } from "../../core/api/types.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { requireUniqueName } from "./uniqueName.ts";

export interface StickerForm {
  name: string;
  description: string;
  tags: string;
}

/** Return the required tags of a sticker: its name, if the person gave none. */
const formed = (form: StickerForm) => ({ ...form, tags: form.tags.trim() || form.name });

export interface StickerPack {
  id: Id;
  name: string;
  stickers: Omit<Sticker, "guild_id" | "available">[];
}

/** Return the stickers that everybody on the server can send. */
export async function listStickerPacks(): Promise<StickerPack[]> {
  return (await request<{ sticker_packs: StickerPack[] }>("GET", "/sticker-packs")).sticker_packs;
}

/** Return a guild's stickers. People who can create stickers also get the creator of each. */
export function listStickers(guildId: Id): Promise<Sticker[]> {
  return request<Sticker[]>("GET", `/guilds/${guildId}/stickers`);
}

export async function createSticker(guildId: Id, form: StickerForm, picture: Blob): Promise<void> {
  requireUniqueName(form.name, guilds[guildId]?.stickers ?? []);
  const body = new FormData();
  for (const [name, value] of Object.entries(formed(form))) body.set(name, value);
  body.set("file", picture, picture.type === "image/gif" ? "sticker.gif" : "sticker.png");
  await request("POST", `/guilds/${guildId}/stickers`, { body });
}

/** Save what a form has changed since it opened with `initial`. */
export async function changeSticker(guildId: Id, stickerId: Id, initial: StickerForm, form: StickerForm): Promise<void> {
  const body = changedFields(initial, formed(form));
  if (body.name) requireUniqueName(body.name, guilds[guildId]?.stickers?.filter(({ id }) => id !== stickerId) ?? []);
  await request("PATCH", `/guilds/${guildId}/stickers/${stickerId}`, { body });
}

export async function deleteSticker(guildId: Id, stickerId: Id): Promise<void> {
  await request("DELETE", `/guilds/${guildId}/stickers/${stickerId}`);
}
