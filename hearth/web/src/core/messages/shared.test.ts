import { expect, test } from "vitest";
import { textOf } from "./shared.ts";

test.each([
  ["A page", "", "https://kiln.example/1", "https://kiln.example/1"],
  ["A page", "https://kiln.example/1", "", "https://kiln.example/1"],
  ["A page", "Look: https://kiln.example/1", "https://kiln.example/1", "A page\nLook: https://kiln.example/1"],
  ["Shopping", "Milk", "", "Shopping\nMilk"],
  ["Milk", "Milk and bread", "", "Milk and bread"],
  ["A title alone", "", "", "A title alone"],
  ["", "Read this", "https://kiln.example/1", "Read this\nhttps://kiln.example/1"],
  ["", "", "", ""],
])("%j, %j and %j become a draft", (title, text, url, draft) => expect(textOf(title, text, url)).toBe(draft));
