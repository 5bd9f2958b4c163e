// The community's retention rule.
import { type JSX, Show } from "solid-js";
import { retentionOf } from "../../actions/moderation/retention/rules.ts";
import type { Id } from "../../core/api/types.ts";
import { settings as text } from "../../i18n/settings.ts";
import { RetentionEditor } from "../../parts/moderation/retention/RetentionEditor.tsx";
import settings from "../settings/Settings.module.css";

export default function Retention(props: { guildId: Id }): JSX.Element {
  return (
    <div class={settings.section}>
      <h1>{text.communityTabs.retention}</h1>
      <section class={settings.part}>
        <Show when={props.guildId} keyed>
          {(id) => <RetentionEditor target={retentionOf("guild", id)} />}
        </Show>
      </section>
    </div>
  );
}
