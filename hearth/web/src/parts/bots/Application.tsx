// The picture of an application, and the scopes that it has or asks for.
import { For, type JSX } from "solid-js";
import { applicationIconUrl } from "../../core/bots/applications.ts";
import { avatarUrl } from "../../core/api/cdn.ts";
import type { PublicApplication } from "../../core/oauth/oauth.ts";
import { oauth as text } from "../../i18n/oauth.ts";
import { Avatar } from "../../ui/Avatar.tsx";
import { Icon } from "../../ui/Icon.tsx";
import styles from "./Bots.module.css";

const SCOPES: Record<string, string> = {
  identify: text.scopes.identify,
  profile: text.scopes.identify,
  openid: text.scopes.openid,
  email: text.scopes.email,
  connections: text.scopes.connections,
  guilds: text.scopes.guilds,
  "guilds.members.read": text.scopes.members,
  "guilds.join": text.scopes.join,
  "gdm.join": text.scopes.groups,
  bot: text.scopes.bot,
  "applications.commands": text.scopes.commands,
  "applications.commands.update": text.scopes.ownCommands,
  "applications.commands.permissions.update": text.scopes.limits,
  "webhook.incoming": text.scopes.webhook,
};

export function ApplicationIcon(props: { application: PublicApplication; size: number }): JSX.Element {
  const src = () => applicationIconUrl(props.application) ?? avatarUrl(props.application.bot);
  return <Avatar id={props.application.id} name={props.application.name} src={src()} size={props.size} square />;
}

export function Scopes(props: { scopes: string[] }): JSX.Element {
  return (
    <ul class={styles.scopes}>
      <For each={[...new Set(props.scopes.map((scope) => SCOPES[scope] ?? scope))]}>
        {(words) => (
          <li>
            <Icon name="check" size={18} /> {words}
          </li>
        )}
      </For>
    </ul>
  );
}
