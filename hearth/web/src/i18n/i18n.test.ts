import { expect, test } from "vitest";
import { choose, texts } from "./index.ts";

const files = { one: "{count} file", other: "{count} files" };

test("texts are strings, functions and groups", () => {
  const some = texts("some", { send: "Send", to: "Message {channel}", files, slow: { label: "Slow mode" } });
  expect(some.send).toBe("Send");
  expect(some.to({ channel: "#a{b}" })).toBe("Message #a{b}");
  expect([0, 1, 2, 1200].map((count) => some.files({ count }))).toEqual(["0 files", "1 file", "2 files", "1,200 files"]);
  expect(some.slow.label).toBe("Slow mode");
});

test("a gap takes an element", () => {
  const element = ["bold"];
  expect(texts("some", { to: "Message {channel}." }).to({ channel: element })).toEqual(["Message ", element, "."]);
});

test("a region falls back to another of its language", () => {
  const had = ["en", "es", "pt-BR", "zh-CN", "zh-TW"];
  expect(["pt", "pt-PT", "es-419", "zh", "zh-TW"].map((tag) => choose([tag, "en"], had))).toEqual(["pt-BR", "pt-BR", "es", "zh-CN", "zh-TW"]);
});

test("the reader's order of languages decides", () => {
  expect(choose(["fr", "de-AT", "en"], ["en", "de"])).toBe("de");
  expect(choose(["en-GB", "de"], ["en", "de"])).toBe("en");
  expect(choose(["fr"], ["en", "de"])).toBe("en");
});
