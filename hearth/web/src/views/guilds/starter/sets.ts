// The starter sets: channels and roles for several kinds of community.
import type { Named, Starter, StarterChannel, StarterRole } from "../../../core/guilds/starter.ts";
import { welcome } from "../../../i18n/starter.ts";

export type SetName = keyof typeof welcome.sets;
type Name = keyof typeof welcome.names;

const SETS: Record<SetName, [channels: { [name in Name]?: StarterChannel["kind"] }, roles: { [name in Name]?: StarterRole["kind"] }]> = {
  friends: [{ general: "text", photos: "text", plans: "text", livingRoom: "voice" }, { admin: "admin" }],
  games: [
    { general: "text", news: "readOnly", group: "text", clips: "text", moderators: "staff", lobby: "voice", squad: "voice" },
    { admin: "admin", moderator: "moderator", regular: "label" },
  ],
  team: [
    { general: "text", news: "readOnly", events: "text", questions: "text", boardRoom: "staff", meeting: "voice" },
    { admin: "admin", board: "moderator", member: "label" },
  ],
  project: [
    { general: "text", news: "readOnly", help: "questions", development: "text", maintainers: "staff", meeting: "voice" },
    { admin: "admin", maintainer: "moderator", contributor: "label" },
  ],
  plain: [{ general: "text", voice: "voice" }, {}],
};

export const SET_NAMES = Object.keys(SETS) as SetName[];

function named<Kind>(kinds: { [name in Name]?: Kind }): Named<Kind>[] {
  return Object.entries(kinds).map(([name, kind]) => ({ name: welcome.names[name as Name], kind }));
}

/** Return a set in the reader's language. */
export const starterOf = (name: SetName): Starter => ({ channels: named(SETS[name][0]), roles: named(SETS[name][1]) });
