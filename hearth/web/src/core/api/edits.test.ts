import { expect, test } from "vitest";
import { changedFields, withEdits } from "./edits.ts";

const initial = { name: "Kiln", topic: "Clay" as string | null, roles: ["1"] };

test("only changed fields are sent, also a cleared one", () => {
  expect(changedFields(initial, { name: "Kiln", topic: null, roles: ["1"] })).toEqual({ topic: null });
  expect(changedFields(initial, { ...initial, roles: ["1", "2"] })).toEqual({ roles: ["1", "2"] });
});

test("edits keep what somebody else has changed", () => {
  const merged = withEdits({ ...initial, name: "Oven" }, initial, { ...initial, topic: "Glaze" });
  expect(merged).toEqual({ name: "Oven", topic: "Glaze", roles: ["1"] });
});
