import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { libraries } from "./libraries.ts";

const manual = readFileSync(new URL("../../../../../docs/bots/libraries.md", import.meta.url), "utf8");

test.each(libraries("https://chat.example.org"))("the manual has the same lines for $name", ({ lines }) => {
  expect(manual).toContain(`\n${lines}\n\`\`\``);
});
