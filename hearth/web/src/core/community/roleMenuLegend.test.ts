import { expect, test } from "vitest";
import { withLegend } from "./roleMenuLegend.ts";

const OPTIONS = [
  { emoji: { id: null, name: "🔴" }, role_id: "102" },
  { emoji: { id: "77", name: "spin", animated: true }, role_id: "103" },
];
const LEGEND = "🔴 <@&102>\n<a:spin:77> <@&103>";
const COPIED = "Pick one.\n\n🔴 <@&101>\n1️⃣ <@&104>\n<:pot:78> <@&105>";

test("a menu's legend follows its text", () => {
  expect(withLegend("Pick one.", OPTIONS)).toBe(`Pick one.\n\n${LEGEND}`);
  expect(withLegend("", OPTIONS)).toBe(LEGEND);
});

test("a list that was copied into the text names no former role", () => {
  expect(withLegend(COPIED, OPTIONS)).toBe(`Pick one.\n\n${LEGEND}`);
  expect(withLegend(COPIED, [])).toBe("Pick one.");
});

test("other lines and other messages keep their roles", () => {
  const text = "1. <@&101>\n⚠️ <@&101> can help\nAsk <@&101>";
  expect(withLegend(text, [])).toBe(text);
  expect(withLegend(COPIED, undefined)).toBe(COPIED);
});
