import { expect, test } from "vitest";
import { parseSetupCode } from "./setupCode.ts";

const CODE = "7KQM-20HD-9RT1-W4NC";

test.each([
  CODE,
  " 7kqm 2ohd 9rtl w4nc\n",
  "7KQM20HD9RTIW4NC",
  "“7KQM–20HD‑9RT1-\u200bW4NC”.",
  "７ＫＱＭー２０ＨＤー９ＲＴ１ーＷ４ＮＣ",
  `2027-01-02 03:04:05.678901+00:00Setup code: ${CODE}2027-01-02`,
  "hearth-1  | Setup code: 7KQM-20HD- 9RT1-W4NC",
  `{"log":"Setup code: ${CODE}\\n","stream":"stderr"}`,
  `Setup code: AAAA-BBBB-CCCC-DDDD ready Setup code: ${CODE} Open Hearth`,
  `http://172.18.0.2:8080/setup#${CODE}`,
])("the code is found in %j", (input) => {
  expect(parseSetupCode(input)).toBe(CODE);
});

test("the code of a claim link keeps its spelling", () => {
  const code = "aB_-lO".padEnd(32, "x");
  expect([code, `http://127.0.0.1:8080/#claim=${code}`].map(parseSetupCode)).toEqual([code, code]);
});

test.each(["", CODE.slice(1), `${CODE}A`])("%j is no code", (input) => {
  expect(parseSetupCode(input)).toBeNull();
});
