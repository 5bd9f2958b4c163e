import { expect, test } from "vitest";
import type { Message } from "../api/types.ts";
import { guessMenu, withEmojis } from "./roleMenus.ts";

const ROLES = [
  { id: "101", name: "Red" },
  { id: "102", name: "Dark red" },
  { id: "103", name: "🎨 Художник" },
  { id: "104", name: "C++" },
];

function guess(content: string, emojis: string[], more: object = {}): string[] {
  const reactions = emojis.map((name) => ({ emoji: /^\d+$/.test(name) ? { id: name, name: "red" } : { id: null, name } }));
  const message = { content, embeds: [], reactions, ...more } as unknown as Message;
  return guessMenu(message, ROLES).options.map((option) => `${option.emoji?.name ?? ""}=${option.role_id}`);
}

test.each([
  ["🍎 <@&101>\n🍷 <@&102>", ["🍷", "🍎"], ["🍷=102", "🍎=101"]],
  ["<@&101> - ❤\n**Dark Red**: 🍷", ["❤️", "🍷"], ["❤️=101", "🍷=102"]],
  ["Press 🍎 for red, 🖌 for художник or 💻 for C++!", ["🍎", "🖌️", "💻"], ["🍎=101", "🖌️=103", "💻=104"]],
  ["<:red:77> c++", ["77"], ["red=104"]],
  ["🍎 bored\n🍷 <@&999> red", ["🍎", "🍷", "😂"], ["🍎=", "🍷=", "😂="]],
  ["🇫🇷 <@&101>\n<@&102> <:red:77>\n🍎 <@&103>", ["🍎"], ["🍎=103", "🇫🇷=101", "red=102"]],
  ["We have <@&103> and <@&101>, <@&101>", [], ["=103", "=101"]],
])("%j gives each reaction its role", (content, emojis, expected) => {
  expect(guess(content, emojis)).toEqual(expected);
});

test("embeds and components name roles too", () => {
  const embeds = [{ description: "🍎 Red", fields: [{ name: "🍷", value: "<@&102>" }] }];
  expect(guess("", ["🍎", "🍷"], { embeds })).toEqual(["🍎=101", "🍷=102"]);
  const buttons = [
    { type: 2, custom_id: "rr_104", label: "Code" },
    { type: 2, custom_id: "x", label: "dark red" },
    { type: 2, url: "http://localhost/", label: "Red" },
  ];
  const select = { type: 3, options: [{ value: "103", label: "Art", emoji: { name: "🎨" } }] };
  const components = [buttons, [select]].map((row) => ({ type: 1, components: row }));
  expect(guess("", ["😂"], { components })).toEqual(["=104", "=102", "🎨=103"]);
});

test("each reaction gets an emoji of its own", () => {
  const options = withEmojis([
    { role_id: "101", emoji: null, label: "" },
    { role_id: "102", emoji: { id: null, name: "🔴" }, label: "" },
    { role_id: "103", emoji: { id: "77", name: "spin", animated: true }, label: "" },
  ]);
  expect(options.map(({ emoji }) => emoji?.name)).toEqual(["🟠", "🔴", "spin"]);
});

test("an emoji that two roles share is replaced", () => {
  const options = ["101", "102"].map((role_id) => ({ role_id, emoji: { id: null, name: "🔴" }, label: "" }));
  expect(withEmojis(options).map(({ emoji }) => emoji?.name)).toEqual(["🔴", "🟠"]);
});
