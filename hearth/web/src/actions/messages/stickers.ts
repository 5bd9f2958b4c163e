// Creates, changes and deletes a guild's stickers.
import { request } from "../../api/client.ts";
import type { Id, Sticker } from "../../core/api/types.ts";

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
  const body = new FormData();
  for (const [name, value] of Object.entries(formed(form))) body.set(name, value);
  body.set("file", picture, picture.type === "image/gif" ? "sticker.gif" : "sticker.png");
  await request("POST", `/guilds/${guildId}/stickers`, { body });
}

export async function changeSticker(guildId: Id, stickerId: Id, form: StickerForm): Promise<void> {
  await request("PATCH", `/guilds/${guildId}/stickers/${stickerId}`, { body: formed(form) });
}

export async function deleteSticker(guildId: Id, stickerId: Id): Promise<void> {
  await request("DELETE", `/guilds/${guildId}/stickers/${stickerId}`);
}
