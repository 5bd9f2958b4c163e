// Applications as their owners see them, their request logs, and the link that adds a bot.
import { P } from "../guilds/permissions.ts";
import type { Id, User } from "../api/types.ts";

export interface Application {
  id: Id;
  name: string;
  description: string;
  icon: string | null;
  flags: number;
  bot: User;
  owner: User;
  bot_public: boolean;
  bot_require_code_grant: boolean;
  redirect_uris: string[];
  interactions_endpoint_url: string | null;
  verify_key: string;
  install_params?: { scopes: string[]; permissions: string };
  approximate_guild_count: number;
  has_token: boolean;
  has_secret: boolean;
}

/** An entry of a request log. It stands for `count` equal refusals, the last of them at `at_ms`. */
export interface LogEntry {
  source: "rest" | "gateway" | "interaction";
  subject: string;
  reason: string;
  remedy: string;
  code: number;
  status: number;
  details: string[];
  at_ms: number;
  count: number;
}

/** A registered command, as far as its list shows it. Options of the types 1 and 2 are subcommands and their groups. */
export interface ListedCommand {
  type: number;
  name: string;
  description: string;
  required?: boolean;
  options?: ListedCommand[];
}

/** The two flags of each privileged intent. One of them is enough. */
export const INTENTS = { GUILD_MEMBERS: 3 << 14, GUILD_PRESENCES: 3 << 12, MESSAGE_CONTENT: 3 << 18 };

export const INSTALL_SCOPES = ["bot", "applications.commands"];

/** The permissions of a link until the owner chooses others. */
const USUAL = P.VIEW_CHANNEL | P.SEND_MESSAGES | P.READ_MESSAGE_HISTORY | P.EMBED_LINKS | P.ATTACH_FILES | P.ADD_REACTIONS;

export function installPermissions(application: Application): bigint {
  return application.install_params ? BigInt(application.install_params.permissions) : USUAL;
}

/** Return the address of the page that adds a bot to a community. */
export function installLink(origin: string, id: Id, permissions: bigint): string {
  return `${origin}/oauth2/authorize?client_id=${id}&scope=${INSTALL_SCOPES.join("+")}&permissions=${permissions}`;
}

export function applicationIconUrl({ id, icon }: Pick<Application, "id" | "icon">): string | undefined {
  return icon ? `/cdn/app-icons/${id}/${icon}.webp?size=128` : undefined;
}

/** Return each way to type a slash command, such as "/role add <role> [reason]", with its description. */
export function usages(command: ListedCommand, before = "/"): [usage: string, description: string][] {
  const options = command.options ?? [];
  if (options.some((one) => one.type <= 2)) return options.flatMap((one) => usages(one, `${before}${command.name} `));
  const fields = options.map((one) => (one.required ? ` <${one.name}>` : ` [${one.name}]`));
  return [[before + command.name + fields.join(""), command.description]];
}
