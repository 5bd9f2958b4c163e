import { expect, test } from "vitest";
import { refusalOf } from "../../api/client.ts";
import { fieldWords, wordsOf } from "./refusals.ts";

test("codes become sentences, and unknown codes keep the server's message", () => {
  expect(wordsOf(10006, "Unknown Invite")).toBe("This invite has expired. Ask for a new one.");
  expect(wordsOf(999999, "Something new")).toBe("Something new");
});

test("length limits name the numbers", () => {
  expect(fieldWords("BASE_TYPE_BAD_LENGTH", "Must be between 8 and 128 in length.")).toBe("Use 8 to 128 characters.");
  expect(fieldWords("BASE_TYPE_MAX_LENGTH", "Must be 32 or fewer in length.")).toBe("Use at most 32 characters.");
});

test("each field of a refused form has its own sentence", () => {
  const errors = {
    username: { _errors: [{ code: "USERNAME_INVALID", message: "Username is reserved." }] },
    password: { _errors: [{ code: "BASE_TYPE_BAD_LENGTH", message: "Must be between 8 and 128 in length." }] },
  };
  const refusal = refusalOf(400, { code: 50035, message: "Invalid Form Body", errors });
  expect(refusal.fields).toEqual({
    username: "This username is reserved. Choose another.",
    password: "Use 8 to 128 characters.",
  });
});

test("a refusal names its cause", () => {
  expect(refusalOf(503, { code: 130000, message: "Overloaded", reason: "disk full" }).message).toMatch("disk is full");
  expect(refusalOf(503, { code: 130000, message: "Overloaded", reason: "database away" }).message).toMatch("storage");
  expect(refusalOf(413, { code: 40005, message: "Too large", reason: "user quota" }).message).toMatch("your file storage");
  expect(refusalOf(413, null).message).toMatch("too large");
  expect(fieldWords("BASE_TYPE_MAX_LENGTH", "Must be 200 or fewer saved messages.")).toMatch("saved messages");
});
