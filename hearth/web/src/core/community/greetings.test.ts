import { expect, test } from "vitest";
import { renderGreeting } from "./greetings.ts";

test("the preview fills in other bots' placeholders, as the server does", () => {
  const text = "{member} {User.Mention} {community} {server.name} {count} {server.member_count} {server(members)} {x}";
  expect(renderGreeting(text, "7", "Den", 3)).toBe("<@7> <@7> Den Den 3 3 3 {x}");
});
