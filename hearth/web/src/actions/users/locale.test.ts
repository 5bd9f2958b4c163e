// @vitest-environment happy-dom
import { expect, test, vi } from "vitest";

/** Start the client in a browser with this language. Return the bodies of its requests. */
function browser(tag: string, response: object): unknown[] {
  const bodies: unknown[] = [];
  vi.resetModules();
  vi.stubGlobal("navigator", { languages: [tag, "en"], userAgent: "" });
  vi.stubGlobal("fetch", (_: string, { body }: { body?: string }) => {
    if (body) bodies.push(JSON.parse(body));
    return Promise.resolve(Response.json(response));
  });
  return bodies;
}

test.each([
  ["es-MX", "en-US", false, [{ locale: "es-419" }]],
  ["es-MX", "en-US", true, []],
  ["es-MX", "it", false, []],
  ["en-GB", "en-US", false, []],
])("a browser in %s finds an account in %s (confirmed: %s)", async (tag, locale, locale_confirmed, expected) => {
  const bodies = browser(tag, { locale, locale_confirmed });
  const { adoptLanguage } = await import("./locale.ts");
  await adoptLanguage();
  expect(bodies).toEqual(expected);
});
