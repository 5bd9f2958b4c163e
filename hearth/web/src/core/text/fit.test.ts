import { expect, test } from "vitest";
import { fit } from "./fit.ts";

test("better matches have higher numbers", () => {
  const names = ["kiln", "kiln-room", "the kiln", "the_kiln-2", "akiln", "king of lnd", "garden"];
  expect(names.map((name) => fit(name, "Kiln"))).toEqual([5, 4, 3, 3, 2, 1, 0]);
  expect(fit("anything", "")).toBe(1);
  expect(fit("anything", "  ")).toBe(1);
});

test("any text can be searched, and finds itself", () => {
  const marks = [..." !\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~äß🔥é\u0301\n\0"];
  for (const mark of marks) {
    for (const query of [mark, `${mark}${mark}`, `a${mark}`, `${mark}b`, `(${mark}`, `\\${mark}`]) {
      expect(fit(`x ${query}y`, query), JSON.stringify(query)).toBeGreaterThan(0);
      expect(fit("", query), JSON.stringify(query)).toBe(query.trim() ? 0 : 1);
    }
  }
});
