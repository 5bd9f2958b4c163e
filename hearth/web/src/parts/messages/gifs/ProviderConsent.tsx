// Asks before the browser contacts the GIF provider.
import { type JSX, Show } from "solid-js";
import { changeSettings } from "../../../actions/users/settings.ts";
import { gifConsent as text } from "../../../i18n/gifConsent.ts";
import { allowedProvider, directProvider, hasGifConsent } from "../../../store/messages/gifs/consent.ts";
import { Button } from "../../../ui/Button.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { reload } from "../../shell/update.ts";
import styles from "./Provider.module.css";

/** `onAllow` should move the focus, because the button disappears. */
export function ProviderConsent(props: { onAllow: () => void }): JSX.Element {
  const values = () => ({ provider: directProvider()?.name ?? "" }) as const;
  function allow(): void {
    props.onAllow();
    void attempt(() => changeSettings({ gif_consent: values().provider }));
  }
  return (
    <Show when={directProvider() && !allowedProvider()}>
      <div class={styles.consent}>
        <p>{hasGifConsent() ? text.needsReload(values()) : text.question(values())}</p>
        <Button onClick={() => (hasGifConsent() ? reload() : allow())}>
          {hasGifConsent() ? text.reload : text.allow(values())}
        </Button>
      </div>
    </Show>
  );
}
