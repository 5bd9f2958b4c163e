// The bundled typeface. It's declared here because a stylesheet would download it ahead of the first messages.
const FILES = import.meta.glob<string>(
  "/node_modules/@fontsource-variable/inter/files/inter-{latin,cyrillic,greek,vietnamese}*-wght-*.woff2",
  { eager: true, exhaustive: true, query: "?url", import: "default" },
);

/** Where ranges overlap, the later subset wins. Inter's symbols are left out: they would replace color emoji. */
const SUBSETS = {
  "cyrillic-ext": "U+460-52F, U+20B4",
  cyrillic: "U+301, U+400-45F, U+490-491, U+4B0-4B1, U+2116",
  "greek-ext": "U+1F00-1FFF",
  greek: "U+370-3FF",
  "latin-ext": "U+100-304, U+308, U+1E00-1EFF, U+20A0-20BF",
  vietnamese: "U+1A0-1A1, U+1AF-1B0, U+300-309, U+31B, U+323, U+1EA0-1EF9, U+20AB",
  latin: "U+20-FF, U+131, U+152-153, U+2BB-2BC, U+300-30A, U+327, U+2013-2026, U+2039-203A, U+20AC, U+2191, U+2193, U+2212",
};

/** Declare the typeface. The browser downloads a subset when the page first shows one of its characters. */
export function declareTypeface(): void {
  for (const [subset, unicodeRange] of Object.entries(SUBSETS)) {
    for (const [file, url] of Object.entries(FILES)) {
      if (!file.includes(`-${subset}-wght-`)) continue;
      const style = file.includes("italic") ? "italic" : "normal";
      document.fonts.add(
        new FontFace("inter-bundled", `url(${url})`, { style, unicodeRange, weight: "100 900", display: "swap" }),
      );
    }
  }
}
