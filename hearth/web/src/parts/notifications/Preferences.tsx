// The notification preferences of all devices, which can be edited only once they have loaded.
import { type JSX, Show } from "solid-js";
import { loadPreferences } from "../../actions/notifications/push.ts";
import { hasPreferences } from "../../store/notifications/alerts.ts";
import { LoadError } from "../../ui/loading/LoadError.tsx";
import { createResource } from "../../ui/loading/resource.ts";
import { Placeholder } from "../shell/LoadStatus.tsx";
import { Quiet } from "./Quiet.tsx";
import { TimeZone } from "./TimeZone.tsx";
import { What } from "./What.tsx";

export function Preferences(): JSX.Element {
  const [load] = createResource(() => !hasPreferences(), loadPreferences);
  const pending = () => (
    <LoadError of={load}>
      <Placeholder />
    </LoadError>
  );
  return (
    <Show when={hasPreferences()} fallback={pending()}>
      <What />
      <Quiet />
      <TimeZone />
    </Show>
  );
}
