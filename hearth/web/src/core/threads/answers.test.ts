import { expect, test } from "vitest";
import type { Channel, Message } from "../api/types.ts";
import { hasStatus } from "./answers.ts";

test.each(["unanswered", "open"] as const)("a post that starts with a shared page is never %s", (status) => {
  expect(hasStatus({} as Channel, status, {} as Message)).toBe(true);
  expect(hasStatus({} as Channel, status, { page: {} } as Message)).toBe(false);
});
