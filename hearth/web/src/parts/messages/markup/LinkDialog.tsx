// The confirmation that shows where a masked link leads.
import { createSignal, type JSX, Show } from "solid-js";
import { render } from "solid-js/web";
import { isInternational } from "../../../core/messages/markup/linkSafety.ts";
import { markup } from "../../../i18n/markup.ts";
import { trustHost } from "../../../store/messages/trustedHosts.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog, DismissButton } from "../../../ui/Dialog.tsx";
import { Switch } from "../../../ui/Field.tsx";
import styles from "./LinkDialog.module.css";

const text = markup.link;
const container = document.body.appendChild(document.createElement("div"));

/** Ask before opening a URL. The dialog has its own root, because it must outlive the popover that holds the link. */
export function confirmLink(url: URL): void {
  if (container.hasChildNodes()) return;
  const close: () => void = render(() => <LinkDialog url={url} onClose={() => close()} />, container);
}

function LinkDialog(props: { url: URL; onClose: () => void }): JSX.Element {
  const { href, protocol, host, pathname, search, hash } = props.url;
  const [trusted, setTrusted] = createSignal(false);
  const visit = () => {
    if (trusted()) trustHost(host);
    window.open(href, "_blank", "noopener,noreferrer");
    props.onClose();
  };
  return (
    <Dialog
      title={text.title}
      intro={text.intro}
      onClose={props.onClose}
      onSubmit={visit}
      actions={
        <>
          <DismissButton autofocus onClick={props.onClose}>
            {text.back}
          </DismissButton>
          <Button type="submit" kind="primary">
            {protocol === "mailto:" ? text.email : text.visit}
          </Button>
        </>
      }
    >
      <p class={styles.url} dir="ltr">
        {host ? `${protocol}//` : protocol}
        <strong>{host}</strong>
        {pathname + search + hash}
      </p>
      <Show when={isInternational(props.url)}>
        <p class="bad small">{text.lookalike}</p>
      </Show>
      <Show when={host}>
        <Switch label={text.trust({ domain: host })} checked={trusted()} onChange={setTrusted} />
      </Show>
    </Dialog>
  );
}
