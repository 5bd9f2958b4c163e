import { expect, test } from "vitest";
import { linkedHere, linkedPlace, shorten, spoilerLinks } from "./links.ts";

const here = "https://chat.example";

test.each([
  [`${here}/channels/1/2`, { guild: "1", channel: "2", message: null }],
  ["https://discord.com/channels/1/2/3", { guild: "1", channel: "2", message: "3" }],
  ["https://ptb.discord.com/channels/@me/2/", { guild: "@me", channel: "2", message: null }],
  ["https://discordapp.com/channels/1", { guild: "1", channel: null, message: null }],
  ["https://old.example/channels/1/2/threads/3/4?a=b", { guild: "1", channel: "3", message: "4" }],
  ["https://discord.com/channels/one/2", null],
  ["https://discord.com/invite/abc", null],
  ["not an address", null],
])("%s", (url, place) => expect(linkedPlace(url)).toEqual(place));

const place = { guild: "1", channel: "2", message: null };

test.each([
  [`join ${here}/invite/abc-D_1!`, [{ invite: "abc-D_1" }]],
  [`**${here}/channels/1/2** [there](https://discord.com/channels/1/2/3)`, [place, { ...place, message: "3" }]],
  [`${here}/channels/1/2 ${here}/channels/1/2`, [place]],
  [`<${here}/channels/1/2> \`${here}/invite/a\` ||${here}/invite/b||`, []],
  ["https://old.example/channels/1/2 http://192.168.7.7/invite/a", [place, { invite: "a" }]],
  ["-# File on Discord: https://other.example/channels/1/2\n-# Sent today", []],
  ["-# Log in on Discord: https://other.example/channels/1/2", [place]],
  ["http://chat.example:8080/trust#invite=abc", [{ invite: "abc" }]],
  ["http://other.example/trust#invite=abc http://chat.example/trust#claim=abc", []],
  ["https://other.example/invite/abc https://discord.gg/abc", []],
  [`- ${here}/invite/a\n> ${here}/invite/b`, [{ invite: "a" }, { invite: "b" }]],
])("cards for %s", (text, cards) => expect(linkedHere(text, ["http://192.168.7.7", here])).toEqual(cards));

test("links within a spoiler hide their previews", () => {
  expect(spoilerLinks("https://a.example/ ||see **https://b.example**||")).toEqual(["https://b.example/"]);
});

test.each([
  [`${here}/channels/1584055011627761664/1584055012508565504/1584055033085820928`, "chat.example/channels/"],
  [`${here}/invite/${"a".repeat(12)}`, `chat.example/invite/${"a".repeat(12)}`],
  [`https://en.example.org/wiki/${"Kiln_".repeat(9)}`, "en.example.org/wiki/Kiln_Kiln_Kiln_Ki"],
  [`https://${"long.".repeat(12)}example/a/b`, `${"long.".repeat(12)}example/`],
])("the address %s shows %s", (url, shown) => {
  expect(shorten(url)?.[1]).toBe(shown);
  expect(shorten(url)?.join("")).toBe(url);
});

test("addresses that fit or name a user are shown whole", () => {
  for (const url of [`${here}/invite/abc`, `https://chat.example@${"a".repeat(50)}.example/`, `mailto:${"a".repeat(50)}@a.example`]) {
    expect(shorten(url), url).toBeUndefined();
  }
});
