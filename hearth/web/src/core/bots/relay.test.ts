import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { composeFile } from "./relay.ts";

test("the page shows the Compose file that the sidecar is tested with", () => {
  const file = readFileSync(new URL("../../../../../packaging/compose.bot.yaml", import.meta.url), "utf8");
  expect(`${composeFile("https://chat.example.org")}\n`).toBe(file.replace(/^#.*\n/, ""));
});
