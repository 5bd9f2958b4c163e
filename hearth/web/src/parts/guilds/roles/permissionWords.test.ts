import { expect, test } from "vitest";
import { ALL, names } from "../../../core/guilds/permissions.ts";
import { GROUPS, hintOf, wordsOf } from "./permissionWords.ts";

test("each permission in the editor has a name and a sentence", () => {
  const shown = GROUPS.flatMap(([, list]) => list);
  expect(new Set(shown).size).toBe(shown.length);
  for (const permission of shown) {
    expect(wordsOf(permission)).toMatch(/^[A-Z]/);
    expect(hintOf(permission), permission).toMatch(/\.$/);
  }
});

test.each(names(ALL))("%s has a label", (permission) => {
  expect(wordsOf(permission)).toMatch(/^[A-Z][a-z]/);
});

test("each permission with an effect is in the editor", () => {
  const shown = new Set(GROUPS.flatMap(([, list]) => list));
  expect(names(ALL).filter((name) => !shown.has(name))).toEqual([
    "SEND_TTS_MESSAGES",
    "VIEW_GUILD_INSIGHTS",
    "USE_EMBEDDED_ACTIVITIES",
    "VIEW_CREATOR_MONETIZATION_ANALYTICS",
    "USE_EXTERNAL_APPS",
  ]);
});
