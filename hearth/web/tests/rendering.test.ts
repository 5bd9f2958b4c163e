// Screens show users' texts through the renderer, and times through the shared clock.
import { globSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";

const SOURCES = `${import.meta.dirname}/../src`;
const files = globSync("{parts,views}/**/*.{ts,tsx}", { cwd: SOURCES, exclude: ["**/*.test.ts"] });

const FIELD = String.raw`(?:content|topic|bio|description|greeting|(?:question|poll_media|footer)\??\.text)`;
/** A field that can hold markup, as a child of an element or as a dialog's intro. `text` and `words` are catalogs. */
const RAW_FIELD = new RegExp(
  String.raw`(?:[>\s]|intro=)\{(?!text\.|words\.|content\})(?:[\w?!]+(?:\(\))?\??\.)*${FIELD}(?:\(\))?(?:\}| \|\| | \?\? )`,
);
/** The same field, passed through `<Show>`. */
const RAW_SHOWN = new RegExp(String.raw`when=\{[^{}]*\.${FIELD}\}>\s*\{\((\w+)\) =>[\s(]*<[a-z][^>]*>\s*\{\1\(\)\}`);
const FROZEN_TIME = /\b(?:stamp|stampWithin|sinceWhen|ago)\(.*, Date\.now\(\)\)/;

/** Files that show such a field as written, because Discord has no markup there either. */
const LITERAL: Record<string, string> = {
  "parts/shell/Confirm.tsx": "the client's own question",
  "parts/voice/room/Stage.tsx": "a stage's title",
  "parts/messages/viewer/Viewer.tsx": "alt text",
  "parts/bots/commands/CommandForm.tsx": "a command's description",
  "parts/bots/commands/Commands.tsx": "a command's description",
  "parts/bots/components/Collapsible.tsx": "an item's description, which is part of a button",
  "parts/bots/components/Fields.tsx": "an option's description",
  "parts/bots/components/Media.tsx": "alt text",
  "views/guilds/Invite.tsx": "a community's description",
  "views/bots/applications/Commands.tsx": "a command's description",
  "views/community/discovery/Discover.tsx": "a stage's title",
  "views/community/discovery/ListedCard.tsx": "a community's description",
  "views/community/discovery/UseTemplate.tsx": "a template's description",
};

const matching = (...patterns: RegExp[]) =>
  files.filter((file) => patterns.some((pattern) => pattern.test(readFileSync(`${SOURCES}/${file}`, "utf8"))));

test("the patterns find raw texts", () => {
  expect("<p>{props.channel?.topic}</p>").toMatch(RAW_FIELD);
  expect("<Show when={user.bio}>{(about) => <p>{about()}</p>}</Show>").toMatch(RAW_SHOWN);
  expect("<Markdown text={message.content} />").not.toMatch(RAW_FIELD);
});

test("texts with markup go through the renderer", () => {
  expect(matching(RAW_FIELD, RAW_SHOWN).filter((file) => !LITERAL[file])).toEqual([]);
});

test("displayed times follow the clock", () => {
  expect(matching(FROZEN_TIME)).toEqual([]);
});
