import { expect, test } from "vitest";
import { parseInvite } from "./invites.ts";

const HOME = "https://chat.example";

test.each([
  " a-B_1 ",
  "https://chat.example/invite/a-B_1/",
  "http://CHAT.example/invite/a-B_1?event=1#top",
  "chat.example/invite/a-B_1",
  "Join us (https://chat.example/invite/a-B_1).",
  "<https://chat.example/invite/a-B_1>",
  "http://chat.example:8080/trust#invite=a-B_1",
])("%s is an invite to this server", (text) => {
  expect(parseInvite(text, ["http://192.168.7.7:8080", HOME])).toEqual({ kind: "local", code: "a-B_1" });
});

test.each([
  ["https://other.example/invite/a", "other.example"],
  ["other.example/invite/a", "other.example"],
  ["discord.gg/a", "discord.gg"],
  ["https://chat.example:8443/invite/a", "chat.example:8443"],
  ["https://chat.example@other.example/invite/a", "other.example"],
  ["https://chat.example.other.example/invite/a", "chat.example.other.example"],
  ["http://other.example/trust#invite=a", "other.example"],
])("%s belongs to %s", (text, host) => {
  expect(parseInvite(text, ["http://192.168.7.7:8080", HOME])).toMatchObject({ kind: "foreign", host });
});

test.each(["", "two words", "javascript:alert(1)//a", "https://chat.example/channels/1/2"])("%s is invalid", (text) => {
  expect(parseInvite(text, ["http://192.168.7.7:8080", HOME])).toEqual({ kind: "invalid" });
});
