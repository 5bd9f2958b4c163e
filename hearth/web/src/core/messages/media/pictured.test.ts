import { expect, test } from "vitest";
import { coverOf, picturesOf } from "./pictured.ts";
import type { Message } from "../../api/types.ts";

test("the pictures of a message are those of this server", () => {
  const here = (path: string) => `https://chat.example.org${path}`;
  const message = {
    author: { id: "1", username: "ann", avatar: "abc" },
    content: "hot <a:fire:7> and <:pot:8>",
    attachments: [
      { id: "2", filename: "a.png", content_type: "image/png", width: 4, height: 3, url: here("/cdn/a.png"), proxy_url: here("/media/attachments/1/2/a.png") },
      { id: "3", filename: "a.txt", content_type: "text/plain", url: here("/cdn/a.txt") },
    ],
    embeds: [{ thumbnail: { url: "https://kiln.example/1.png", proxy_url: here("/media/attachments/1/3/b.png") }, image: { url: "https://kiln.example/2.png" } }],
    sticker_items: [{ id: "4", name: "wave", format_type: 1 }],
    reactions: [{ count: 1, me: false, emoji: { id: null, name: "🔥" } }, { count: 1, me: false, emoji: { id: "9", name: "pot" } }],
  } as unknown as Message;
  expect(picturesOf(message)).toEqual([
    "/cdn/avatars/1/abc.webp?size=128", "/media/attachments/1/2/a.png", "/media/attachments/1/3/b.png", "/cdn/stickers/4.png",
    "/cdn/emojis/7.gif?size=64", "/cdn/emojis/8.webp?size=64", "/cdn/emojis/9.webp?size=64",
  ]);
});

test("a cover comes from any depth of a layout, but never from a spoiler", () => {
  const image = (url: string, spoiler = false) => ({ media: { url, attachment_id: "1", content_type: "image/png" }, spoiler });
  const gallery = { type: 12, items: [image("hidden", true), { media: { url: "external" } }, image("shown")] };
  const faq = { type: 24, items: [{ label: "Maps", components: [gallery] }] };
  const coverIn = (spoiler: boolean) => coverOf({ attachments: [], components: [{ type: 17, spoiler, components: [faq] }] } as unknown as Message);
  expect(coverIn(false)?.url).toBe("shown");
  expect(coverIn(true)).toBeUndefined();
});
