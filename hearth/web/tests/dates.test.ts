// Dates as readers of each language and region see them and type them.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Formats } from "../src/core/time/time.ts";
import { reader } from "./support/reader.ts";

/** Wednesday, 3 February 2027. */
const NOW = new Date(2027, 1, 3, 16, 5).getTime();
const MIDNIGHT = new Date(2027, 1, 3, 0, 15).getTime();
const spaced = (text: string) => text.replace(/\s/g, " ");

test.each<[string, string | undefined, Formats, string, string]>([
  ["en-US", undefined, {}, "2/3/27, 4:05 PM", "February 3, 2027"],
  ["en-GB", undefined, {}, "03/02/2027, 16:05", "3 February 2027"],
  ["de-DE de en-US", "en", {}, "03/02/2027, 16:05", "3 February 2027"],
  ["ru", "en", {}, "03/02/2027, 16:05", "3 February 2027"],
  ["zh-TW", undefined, {}, "2027-02-03, 4:05 pm", "3 February 2027"],
  ["th-TH", undefined, {}, "03/02/2027, 16:05", "3 February 2027"],
  ["ar-EG", undefined, {}, "03/02/2027, 4:05 pm", "3 February 2027"],
  ["en-US@posix", undefined, {}, "2/3/27, 4:05 PM", "February 3, 2027"],
  ["en-US", undefined, { clock: "h23" }, "2/3/27, 16:05", "February 3, 2027"],
  ["en-US", undefined, { order: "dmy" }, "03/02/2027, 4:05 pm", "3 February 2027"],
  ["en-GB", undefined, { order: "mdy", clock: "h12" }, "2/3/27, 4:05 PM", "February 3, 2027"],
  ["de-DE", undefined, {}, "03.02.27, 16:05", "3. Februar 2027"],
  ["de-DE", undefined, { order: "ymd" }, "2027-02-03, 16:05", "3. Februar 2027"],
  ["ru", undefined, {}, "03.02.2027, 16:05", "3 февраля 2027 г."],
  ["en-US", "ja", {}, "2/3/27, 午後4:05", "2027年2月3日"],
])("a browser in %s with the language %s and %j shows %s", async (browser, language, formats, short, long) => {
  const { styled, stamp, longDate } = await reader(browser.split(" "), formats, language);
  expect([styled(NOW / 1000, "s", 0), stamp(NOW, 0), longDate(NOW)].map(spaced)).toEqual([short, short, long]);
});

test.each(["zh-TW", "nl", "fa-IR"])("a browser in %s, which has no translation, gets English words", async (tag) => {
  const { styled, ago } = await reader([tag]);
  expect(spaced(styled(NOW / 1000, "F", 0))).toMatch(/^Wednesday,? 3 February 2027[ -~]+$/);
  expect(ago(NOW + 31 * 86_400_000, NOW)).toBe("in 1 month");
});

test.each<[string, Formats["clock"], string]>([
  ["en-US", "h23", "00:15"],
  ["en-GB", "h12", "12:15 am"],
  ["ja", "h12", "午前0:15"],
])("a quarter past midnight in %s with %s is %s", async (tag, clock, expected) => {
  expect(spaced((await reader([tag], { clock })).clockTime(MIDNIGHT))).toBe(expected);
});

const PERIODS: Record<string, Record<string, string | null>> = {
  "en-US": {
    "2026-12-25": "2026-12-25",
    "2026/2/3": "2026-02-03",
    "20261225": "2026-12-25",
    "2/3/2026": "2026-02-03",
    "25/12/2026": "2026-12-25",
    "12/25": "2026-12-25",
    "1/2/27": "2027-01-02",
    "Dec 25th, 2026": "2026-12-25",
    "the 3rd of sept": "2026-09-03",
    "25-Dec-26": "2026-12-25",
    "feb 29": "2024-02-29",
    "٢٠٢٦-١٢-٢٥": "2026-12-25",
    "２０２６／１２／２５": "2026-12-25",
    "२०२६-१२-२५": "2026-12-25",
    Today: "2027-02-03",
    yesterday: "2027-02-02",
    friday: "2027-01-29",
    wed: "2027-02-03",
    "last wednesday": "2027-01-27",
    "3 days ago": "2027-01-31",
    "a week ago": "2027-01-27",
    "2 months ago": "2026-12-03",
    "last week": "2027-01-24..2027-01-30",
    month: "2027-02-01..2027-02-28",
    "last year": "2026-01-01..2026-12-31",
    march: "2026-03-01..2026-03-31",
    "2024-02": "2024-02-01..2024-02-29",
    "2026": "2026-01-01..2026-12-31",
    "2026-11..2026-12-05": "2026-11-01..2026-12-05",
    "2026-02-30": null,
    "2026-13-01": null,
    "13/13/2026": null,
    "25": null,
    "202": null,
    "0026-01-01": null,
    "9999": null,
    ju: null,
    soon: null,
    yesterdy: null,
    "monday 2026-12-25": null,
    "2026-12-25 14:00": null,
    "2026..2025": null,
    "2026..": null,
    "": null,
    "2026 the": null,
  },
  "en-GB": { "2/3/2026": "2026-03-02", "12/25/2026": "2026-12-25", "last week": "2027-01-25..2027-01-31" },
  de: {
    "25.12.": "2026-12-25",
    "3. März 2026": "2026-03-03",
    vorgestern: "2027-02-01",
    "vor 3 Tagen": "2027-01-31",
    yesterday: "2027-02-02",
  },
  es: {
    "3 de marzo de 2026": "2026-03-03",
    ayer: "2027-02-02",
    "semana pasada": "2027-01-25..2027-01-31",
    "hace 3 días": "2027-01-31",
  },
  fr: { "1er août": "2026-08-01", "aujourd'hui": "2027-02-03", "avant-hier": "2027-02-01", "il y a 3 jours": "2027-01-31" },
  "pt-BR": { "3 de março": "2026-03-03", ontem: "2027-02-02", "sexta-feira": "2027-01-29", sexta: "2027-01-29" },
  ru: { "3 мая 2026 г.": "2026-05-03", май: "2026-05-01..2026-05-31", вчера: "2027-02-02", "5 дней назад": "2027-01-29" },
  pl: { "3 września": "2026-09-03", wrzesień: "2026-09-01..2026-09-30", wczoraj: "2027-02-02" },
  ja: {
    "12月25日": "2026-12-25",
    "26/12/25": "2026-12-25",
    "2026年3月": "2026-03-01..2026-03-31",
    昨日: "2027-02-02",
    "３日前": "2027-01-31",
    "2/3/2026": null,
  },
  nl: { gisteren: "2027-02-02", "3 maart 2026": "2026-03-03" },
};

test.each(Object.entries(PERIODS))("typed days and periods in %s", async (tag, cases) => {
  const { parsePeriod } = await reader([tag]);
  expect(Object.fromEntries(Object.keys(cases).map((text) => [text, parsePeriod(text, NOW, "past")]))).toEqual(cases);
});

const MOMENTS: Record<string, Record<string, string | null>> = {
  "en-US": {
    "2070-03-23T19:00": "2070-03-23T19:00",
    "tomorrow at 4pm": "2027-02-04T16:00",
    "4 am friday": "2027-02-05T04:00",
    "jan 5 noon": "2028-01-05T12:00",
    "12:15 a.m.": "2027-02-04T00:15",
    "17:00": "2027-02-03T17:00",
    "in 2 hours": "2027-02-03T18:05",
    "in an hour": "2027-02-03T17:05",
    "in 1.5h": "2027-02-03T17:35",
    "in 10 min": "2027-02-03T16:15",
    "in 1h or so": null,
    tomorrow: null,
    "3 feb 2027": null,
    "march 4:00": null,
    "tomorrow 25:00": null,
    "tomorrow 13pm": null,
    "2070-03-23T19:00Z": null,
  },
  de: { "morgen um 16 Uhr": "2027-02-04T16:00", "am 5.3. 9.30": "2027-03-05T09:30", "5.3": null },
  es: { "mañana a las 16:00": "2027-02-04T16:00" },
  fr: { "demain à 16h30": "2027-02-04T16:30", "5 mars 9 h": "2027-03-05T09:00" },
  ru: { "завтра в 9:00": "2027-02-04T09:00" },
  ja: { 明日の午後4時半: "2027-02-04T16:30", "3月5日16時5分": "2027-03-05T16:05" },
};

test.each(Object.entries(MOMENTS))("typed moments in %s", async (tag, cases) => {
  const { parseField } = await reader([tag]);
  expect(Object.fromEntries(Object.keys(cases).map((text) => [text, parseField("datetime-local", text, NOW)]))).toEqual(cases);
});

const BROWSERS = "en-US en-GB en-CA de es es-MX fr fr-CA pt-BR ru pl ja ko".split(" ");

test.each(BROWSERS)("every date and time that a reader in %s sees can be typed again", async (tag) => {
  const formats: Formats = {};
  const { fieldText, fieldTime, parseField, parsePeriod, periodText, numericDate, full } = await reader([tag], formats);
  for (const order of [undefined, "dmy", "mdy", "ymd"] as const) {
    for (const clock of ["h12", "h23"] as const) {
      Object.assign(formats, { order, clock });
      for (const ms of [NOW, MIDNIGHT, new Date(2027, 2, 9, 12, 0).getTime()]) {
        const [day = "", time] = fieldTime(ms).split("T");
        for (const text of [fieldText("datetime-local", ms), full(ms)])
          expect(parseField("datetime-local", text, NOW), text).toBe(fieldTime(ms));
        for (const text of [numericDate(ms), periodText(day)]) expect(parsePeriod(text, NOW, "past"), text).toBe(day);
        expect(parseField("time", fieldText("time", ms), NOW)).toBe(time);
      }
    }
  }
});

test("days are counted by the calendar, also when the clocks change", async () => {
  vi.stubEnv("TZ", "America/New_York");
  onTestFinished(() => void vi.unstubAllEnvs());
  const { parsePeriod } = await reader(["en-US"]);
  expect(parsePeriod("yesterday", new Date(2027, 2, 15, 0, 30).getTime(), "past")).toBe("2027-03-14");
  expect(parsePeriod("a month ago", new Date(2027, 2, 31, 23, 30).getTime(), "past")).toBe("2027-02-28");
});

test("only the time modules format dates, and only DateField asks for them", () => {
  const cwd = join(import.meta.dirname, "../src");
  // The first script only warms up Intl, and quiet hours compute the time in another zone.
  // The service worker has no catalogs, which the time modules need.
  const exclude = ["core/time/**", "**/*.test.ts", "gateway/bootstrap.ts", "core/notifications/quiet.ts", "worker/e2ee.ts"];
  const own =
    /Intl\.RelativeTimeFormat|Intl\.DateTimeFormat\((?!\)\.resolved)|toLocale(Date|Time)String|Date\(.*\)\.toLocaleString|<(input|TextField)\b[^<]*type="(date|time|month|week)/;
  expect(globSync("**/*.{ts,tsx}", { cwd, exclude }).filter((path) => own.test(readFileSync(join(cwd, path), "utf8")))).toEqual(
    [],
  );
});
