// The server's retention rule.
import type { JSX } from "solid-js";
import { consoleCall } from "../../../actions/console/console.ts";
import type { RetentionTarget } from "../../../actions/moderation/retention/rules.ts";
import { consoleFrame } from "../../../i18n/console.ts";
import { RetentionEditor } from "../../../parts/moderation/retention/RetentionEditor.tsx";
import settings from "../../settings/Settings.module.css";
import { Page } from "../pieces.tsx";

const SERVER: RetentionTarget = {
  level: "server",
  load: () => consoleCall("get_server_retention"),
  preview: (limits) => consoleCall("preview_server_retention", limits),
  save: (limits) => consoleCall("set_server_retention", limits),
};

export default function Retention(): JSX.Element {
  return (
    <Page title={consoleFrame.names.retention}>
      <section class={settings.part}>
        <RetentionEditor target={SERVER} />
      </section>
    </Page>
  );
}
