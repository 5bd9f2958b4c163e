import { expect, test } from "vitest";
import { fresh } from "./fresh.ts";

test("a list that changes while it loads is loaded again", async () => {
  const answers = [["old"], ["old", "new"]];
  let changes = 0;
  const load = async () => {
    const answer = answers.shift();
    if (answers.length) changes += 1;
    return answer;
  };
  expect(await fresh(load, () => changes)).toEqual(["old", "new"]);
});
