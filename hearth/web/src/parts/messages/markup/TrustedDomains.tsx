// The setting that lists and clears the domains whose masked links open without confirmation.
import { type JSX, Show } from "solid-js";
import { markup } from "../../../i18n/markup.ts";
import { setTrustedHosts, trustedHosts } from "../../../store/messages/trustedHosts.ts";
import { Button } from "../../../ui/Button.tsx";

export function TrustedDomains(): JSX.Element {
  return (
    <Show when={trustedHosts().length}>
      <p class="soft">{markup.link.trusted({ domains: trustedHosts().join(", ") })}</p>
      <div>
        <Button onClick={() => setTrustedHosts([])}>{markup.link.forget}</Button>
      </div>
    </Show>
  );
}
