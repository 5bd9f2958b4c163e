// The request that creates a community from a starter set.
import { expect, test } from "vitest";
import { type Starter, starterForm } from "./starter.ts";

const categories = { texts: "Text", voices: "Voice" };

test("stronger roles rank higher, and rows without a name are left out", () => {
  const roles: Starter["roles"] = [{ name: "Mod", kind: "moderator" }, { name: " ", kind: "admin" }, { name: "Fan", kind: "label" }, { name: "Boss", kind: "admin" }];
  const form = starterForm({ channels: [{ name: " Two Words ", kind: "text" }, { name: "", kind: "voice" }], roles }, categories);
  expect(form.roles.map((one) => ("name" in one ? one.name : "@everyone"))).toEqual(["@everyone", "Fan", "Mod", "Boss"]);
  expect(form.channels.map((one) => one.name)).toEqual(["Text", "two-words"]);
});

test("newcomers never arrive in a private channel", () => {
  const channels: Starter["channels"] = [{ name: "mods", kind: "staff" }, { name: "news", kind: "readOnly" }];
  const form = starterForm({ channels, roles: [] }, categories);
  expect(form.channels.find((one) => one.id === form.system_channel_id)?.name).toBe("news");
  expect(starterForm({ channels: channels.slice(0, 1), roles: [] }, categories).system_channel_id).toBeUndefined();
});

test("a help forum takes questions, has tags, and is no entrance", () => {
  const form = starterForm({ channels: [{ name: "help", kind: "questions" }], roles: [] }, categories, ["Bug"]);
  expect(form.channels[1]).toMatchObject({ name: "help", type: 15, questions: true, available_tags: [{ name: "Bug" }] });
  expect(form.system_channel_id).toBeUndefined();
});
