import { expect, onTestFinished, test, vi } from "vitest";
import source from "./languages/en.json";
import { type Catalog, createTranslator, type Entry } from "./translator.ts";

const FILES = { one: "One file", other: "{count} files" };
const SLAVIC = { one: "one", few: "few", many: "many" };

test.each<[string, Entry, number[], string]>([
  ["ru", SLAVIC, [0, 1, 2, 11, 21, 1.5, NaN], "many one few many one few many"],
  ["pl", SLAVIC, [1, 12, 21, 22], "one many many few"],
  ["ru", { ...SLAVIC, many: "" }, [2, 5], "few English"],
  ["fr", { one: "one", many: "many", other: "other" }, [0, 1.5, 2, 1e6], "one one other many"],
  ["es", { one: "one", many: "", other: "other" }, [0, 1e6], "other other"],
  ["ja", "all", [1, 2], "all all"],
])("%s selects from %j", (language, files, counts, expected) => {
  const translator = createTranslator(language, { files });
  expect(counts.map((count) => translator.text("files", FILES, count) ?? "English").join(" ")).toBe(expected);
});

test.each<Entry>(["", " ", "Hallo", "Hallo {user}", "{name} {extra}", "{name} {", { other: "{count} {name}" }])(
  "%j falls back to English",
  (hello) => expect(createTranslator("de", { hello }).text("hello", "Hello {name}", NaN)).toBeUndefined(),
);

test("server messages keep their values and limits", () => {
  const translator = createTranslator(
    "de",
    { "api.a": "Voll", "api.b": "{name}? {reason}", "api.c": { one: "Eine Datei", other: "{count} Dateien" } },
    { "api.a": "Full", "api.b": "Not {name}: {reason}", "api.c": FILES },
  );
  const messages = ["Full (20)", "Not Full: Full", "Not $& {reason}: x", "1,000 files", "New"];
  expect(messages.map((text) => translator.message(text))).toEqual([
    "Voll (20)",
    "Full? Voll",
    "$& {reason}? x",
    "1.000 Dateien",
    "New",
  ]);
});

test("a message that wraps another one is translated whole", () => {
  const translator = createTranslator(
    "de",
    { "api.a": "Bei {position}: {reason}", "api.b": "{source} geht nicht." },
    { "api.a": "At {position}: {reason}", "api.b": "{source} is not supported." },
  );
  expect(translator.message("At 3: (?= is not supported.")).toBe("Bei 3: (?= geht nicht.");
});

test("every extracted server message finds its translation", () => {
  const templates = Object.entries(source as Catalog)
    .filter(([key]) => key.startsWith("api."))
    .map(([key, entry]) => [key, typeof entry === "string" ? entry : (entry.other ?? "")] as const);
  const translator = createTranslator("de", Object.fromEntries(templates.map(([key, text]) => [key, `»${text}`])), source);
  const messages = templates.map(([, text]) => text.replace(/\{\w+\}/g, "7"));
  expect(messages.length).toBeGreaterThan(300);
  expect(messages.map((text) => translator.message(text))).toEqual(messages.map((text) => `»${text}`));
});

test("a German reader gets German refusals and dates", async () => {
  vi.stubGlobal("navigator", { languages: ["rm", "de-CH"] });
  vi.resetModules();
  const catalogs = {
    en: { "api.a": "Maximum number of reactions reached", "api.b": "Must be {count} or fewer saved messages." },
    de: { "api.a": "Höchstzahl an Reaktionen erreicht", "api.b": "Höchstens {count}" },
  };
  for (const [tag, catalog] of Object.entries(catalogs)) {
    vi.doMock(`./languages/${tag}.json`, () => ({ default: catalog }));
    onTestFinished(() => vi.doUnmock(`./languages/${tag}.json`));
  }
  const { fieldWords, wordsOf } = await import("../core/api/refusals.ts");
  const { longDate } = await import("../core/time/time.ts");
  expect(wordsOf(30010, "Maximum number of reactions reached (20)")).toBe("Höchstzahl an Reaktionen erreicht (20)");
  expect(fieldWords("BASE_TYPE_MAX_LENGTH", "Must be 200 or fewer saved messages.")).toBe("Höchstens 200");
  expect(fieldWords("UNLISTED", "Must be 5 or fewer saved messages.")).toBe("Höchstens 5");
  expect(longDate(Date.UTC(2026, 9, 15))).toContain("Oktober");
});

test.each([
  ["ru", "16 декабря"],
  ["pl", "16 grudnia"],
])("the day after 'since' is grammatical in %s", async (language, expected) => {
  vi.stubGlobal("navigator", { languages: [language] });
  vi.resetModules();
  const { sinceWhen } = await import("../core/time/time.ts");
  expect(sinceWhen(new Date(2026, 11, 16).getTime(), new Date(2026, 11, 18).getTime())).toBe(expected);
});
