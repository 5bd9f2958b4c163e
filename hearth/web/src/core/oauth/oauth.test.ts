// Links that add a bot, and the addresses that the page for them leads to.
import { expect, test } from "vitest";
import { linkedApplication } from "../messages/links.ts";
import { destinationOf, isSafeToOpen } from "./oauth.ts";

test("only Discord's links to the page name an application", () => {
  const found = { id: "12", path: "/oauth2/authorize?client_id=12&scope=bot" };
  for (const start of ["https://discord.com", "https://discordapp.com/api", "https://discord.com/api/v10"]) {
    expect(linkedApplication(`${start}/oauth2/authorize?client_id=12&scope=bot`)).toEqual(found);
  }
  for (const url of ["https://discord.com.example/oauth2/authorize?client_id=12", "https://discord.com/oauth2/authorize?client_id=../x", "x"]) {
    expect(linkedApplication(url)).toBeNull();
  }
});

test("a redirect is shown by its real host, and never run", () => {
  expect(destinationOf("https://good.example@other.example/a")).toBe("other.example");
  expect(destinationOf("myapp://good.example")).toBe("myapp:");
  expect(["https://a.example", "myapp://back", " JavaScript:alert(1)", "data:text/html,x"].map(isSafeToOpen)).toEqual([true, true, false, false]);
});
