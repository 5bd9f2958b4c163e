// The jobs that a community would otherwise need a bot for. Each job is a `Section` in a file of its own.
import { type JSX, Show } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { settings } from "../../../i18n/settings.ts";
import { mayIn } from "../../../store/guilds/channels.ts";
import styles from "../../settings/Settings.module.css";
import { AutoRole } from "./AutoRole.tsx";
import { Contact } from "./Contact.tsx";
import { RoleMenus } from "./RoleMenus.tsx";
import { Feeds } from "./Feeds.tsx";
import { Greetings } from "./Greetings.tsx";
import { VoiceRooms } from "./VoiceRooms.tsx";

export default function Automations(props: { guildId: Id }): JSX.Element {
  return (
    <div class={styles.section}>
      <h1>{settings.communityTabs.automations}</h1>
      <Show when={mayIn(props.guildId, "MANAGE_ROLES")}>
        <RoleMenus guildId={props.guildId} />
        <AutoRole guildId={props.guildId} />
      </Show>
      <Greetings guildId={props.guildId} />
      <Contact guildId={props.guildId} />
      <VoiceRooms guildId={props.guildId} />
      <Feeds guildId={props.guildId} />
    </div>
  );
}
