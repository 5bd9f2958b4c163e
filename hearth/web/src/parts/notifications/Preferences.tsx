// The notification preferences of all devices, which can be edited only once they have loaded.
import type { JSX } from "solid-js";
import { loadPreferences } from "../../actions/notifications/push.ts";
import { hasPreferences } from "../../store/notifications/alerts.ts";
import { Loaded } from "../../ui/loading/Loaded.tsx";
import { createResource } from "../../ui/loading/resource.ts";
import { Quiet } from "./Quiet.tsx";
import { TimeZone } from "./TimeZone.tsx";
import { What } from "./What.tsx";

export function Preferences(): JSX.Element {
  // The page also loads them in the background, which ends the wait here.
  const [load] = createResource(
    () => ({ isKnown: hasPreferences() }),
    ({ isKnown }) => (isKnown ? undefined : loadPreferences()),
  );
  return (
    <Loaded of={load}>
      {() => (
        <>
          <What />
          <Quiet />
          <TimeZone />
        </>
      )}
    </Loaded>
  );
}
