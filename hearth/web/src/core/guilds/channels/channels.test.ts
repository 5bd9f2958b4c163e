import { expect, test } from "vitest";
import { linkedPlace } from "../../messages/links.ts";
import { P } from "../permissions.ts";
import type { Overwrite } from "../../api/types.ts";
import { trimChannelName } from "./name.ts";
import { applyPrivacy, type PrivacyEdit } from "./privacy.ts";
import { parsePlace } from "./route.ts";

const { VIEW_CHANNEL: VIEW, SEND_MESSAGES: SEND, CONNECT } = P;
const rule = (id: string, allow: bigint, deny: bigint): Overwrite => ({
  id,
  type: 0,
  allow: String(allow),
  deny: String(deny),
});
const staff = (allowed: boolean): PrivacyEdit => ({ access: { staff: { type: 0, allowed } } });

test("privacy leaves other permissions alone, in both directions", () => {
  const readOnly = [rule("all", 0n, SEND)];
  const hidden = applyPrivacy(readOnly, "all", { isPrivate: true, ...staff(true) });
  expect(hidden).toEqual([rule("all", 0n, SEND | VIEW), rule("staff", VIEW, 0n)]);
  expect(applyPrivacy(applyPrivacy(hidden, "all", staff(false)), "all", { isPrivate: false })).toEqual(readOnly);
});

test("the switch overrides an explicit allow for @everyone", () => {
  expect(applyPrivacy([rule("all", VIEW, 0n)], "all", { isPrivate: true })).toEqual([rule("all", 0n, VIEW)]);
});

test("choices that were taken back change nothing", () => {
  const saved = [rule("all", 0n, VIEW), rule("staff", 0n, VIEW)];
  expect(applyPrivacy(saved, "all", staff(false))).toEqual(saved);
  expect(applyPrivacy([], "all", { isPrivate: false, ...staff(true) })).toEqual([]);
});

test("access to an imported private voice channel includes connecting", () => {
  const saved = [rule("all", 0n, VIEW | CONNECT)];
  expect(applyPrivacy(saved, "all", staff(true))).toContainEqual(rule("staff", VIEW | CONNECT, 0n));
  expect(applyPrivacy(saved, "all", { isPrivate: false })).toEqual([]);
});

test.each([
  ["/discover", true, { guild: null, channel: null, message: null }],
  ["/channels/%40me/", true, { guild: "@me", channel: null, message: null }],
  ["/channels/1/2/3", false, { guild: "1", channel: "2", message: "3" }],
  ["/channels/1/2/threads/4", true, { guild: "1", channel: "2", message: null, thread: "4" }],
  ["/channels/1/2/3/threads/4", true, { guild: "1", channel: "2", message: "3", thread: "4" }],
  ["/channels/1/2/3/threads/4", false, { guild: "1", channel: "4", message: null }],
])("%s, wide: %s", (path, wide, place) => {
  expect(parsePlace(path, () => wide)).toEqual(place);
});

test("a copied split-view URL links to the thread", () => {
  const origin = "https://chat.example";
  expect(linkedPlace(`${origin}/channels/1/2/threads/4`)).toEqual({ guild: "1", channel: "4", message: null });
});

test("a typed name loses its outer hyphens, unless it has nothing else", () => {
  expect(["-game-night--", "---"].map(trimChannelName)).toEqual(["game-night", "---"]);
});
