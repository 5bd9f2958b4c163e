// Addresses of pictures and files.
import type { Channel, Emoji, Guild, StickerItem, User } from "./types.ts";

const SIZE = 128;
/** Other sites have /media/ and /cdn/ folders too, so the rest of the path must look like this server's. */
const SERVER_PATH = /^\/(cdn|media)\/([a-z-]+\/\d+([/.?]|$)|embed\/avatars\/|widget-avatars\/|gifs\/[\w-]{64})/;

/** Return the address of a server file relative to the page. The server may know itself by another host name. */
export function hereUrl(url: string): string {
  if (!URL.canParse(url)) return url;
  const { pathname, search } = new URL(url);
  return SERVER_PATH.test(pathname) ? pathname + search : url;
}

/** Return the relative URL of a file on this server, and nothing for other hosts: they would learn who reads. */
export function hostedUrl(url: string | undefined): string | undefined {
  const here = url && hereUrl(url);
  return here && SERVER_PATH.test(here) ? here : undefined;
}

/** Return the address that saves a file. After a redirect to a bucket, browsers ignore `download` of a link. */
export function saveUrl(url: string): string {
  const here = hereUrl(url);
  return /^\/(cdn|media)\/attachments\/.*\?/.test(here) ? `${here}&download=true` : here;
}

function format(hash: string): string {
  return hash.startsWith("a_") ? "gif" : "webp";
}

export function avatarUrl(user: Pick<User, "id" | "avatar"> | undefined): string | undefined {
  return user?.avatar ? `/cdn/avatars/${user.id}/${user.avatar}.${format(user.avatar)}?size=${SIZE}` : undefined;
}

export function memberAvatarUrl(guildId: string, userId: string, hash: string | null | undefined): string | undefined {
  return hash ? `/cdn/guilds/${guildId}/users/${userId}/avatars/${hash}.${format(hash)}?size=${SIZE}` : undefined;
}

export function iconUrl(guild: Pick<Guild, "id" | "icon">): string | undefined {
  return guild.icon ? `/cdn/icons/${guild.id}/${guild.icon}.${format(guild.icon)}?size=${SIZE}` : undefined;
}

export function guildBannerUrl(guild: Pick<Guild, "id" | "banner">): string | undefined {
  return guild.banner ? `/cdn/banners/${guild.id}/${guild.banner}.webp?size=512` : undefined;
}

export function groupIconUrl(channel: Pick<Channel, "id" | "icon">): string | undefined {
  return channel.icon ? `/cdn/channel-icons/${channel.id}/${channel.icon}.${format(channel.icon)}?size=${SIZE}` : undefined;
}

/** Return the address of a sticker in its original size: animated PNGs lose their animation in other sizes. */
export function stickerUrl(sticker: Pick<StickerItem, "id" | "format_type">): string {
  return `/cdn/stickers/${sticker.id}.${sticker.format_type === 4 ? "gif" : "png"}`;
}

export function emojiUrl(emoji: Pick<Emoji, "id" | "animated">): string {
  return `/cdn/emojis/${emoji.id}.${emoji.animated ? "gif" : "webp"}?size=64`;
}
