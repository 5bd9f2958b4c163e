import { expect, test } from "vitest";
import { usages } from "./applications.ts";

test("each subcommand is a usage of its own", () => {
  const fields = [{ type: 8, name: "role", description: "", required: true }, { type: 3, name: "why", description: "" }];
  const add = { type: 1, name: "add", description: "Adds", options: fields };
  const options = [{ type: 2, name: "member", description: "", options: [add] }, { type: 1, name: "list", description: "Lists" }];
  expect(usages({ type: 1, name: "role", description: "", options })).toEqual([["/role member add <role> [why]", "Adds"], ["/role list", "Lists"]]);
});
