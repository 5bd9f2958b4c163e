import { expect, test } from "vitest";
import { marker } from "../messages/search.ts";
import { fromFirstHit } from "./excerpt.ts";

const excerpt = (text: string, query: string) =>
  fromFirstHit(marker(query)(text))
    ?.map(([piece, isHit]) => (isHit ? `[${piece}]` : piece))
    .join("");

test.each([
  ["The codec fails", "codec", "The [codec] fails"],
  ["Codec first", "codec", "[Codec] first"],
  ["Ever since the last release it says that the codec fails", "codec", "…it says that the [codec] fails"],
  [`${"😀".repeat(40)}文字化け`, "文字", `…${"😀".repeat(24)}[文字]化け`],
  ["Nothing here", "codec", undefined],
])("the excerpt of %s starts near its first hit", (text, query, expected) => {
  expect(excerpt(text, query)).toBe(expected);
});
