// Whether the operator lets this user create communities.
import { serverConfig } from "../shell/serverConfig.ts";
import { session } from "../users/session.ts";

export const canCreateGuilds = (): boolean => serverConfig().guild_creators === "everyone" || !!session.me?.operator;
