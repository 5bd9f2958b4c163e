// Ways to pass an invite on: its QR code, and the device's own list of apps.
import { type JSX, Show } from "solid-js";
import { dialogs } from "../../i18n/dialogs.ts";
import { Button } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import styles from "./sharing.module.css";

const text = dialogs.invite;

/** A warning if only this computer can open the address of this page. */
export const localHint = /^(localhost|127\..*|\[::1\])$/.test(location.hostname) ? text.local : undefined;

/** The QR code of an invite. Without a code, it keeps its place free. */
export function InviteCode(props: { code?: string }): JSX.Element {
  return <div class={styles.qr}>{props.code && <img src={`/qr/invite/${props.code}.svg`} alt={text.qr} />}</div>;
}

/** A button that hands the link to another app. Browsers that cannot share have no button. */
export function ShareInvite(props: { community: string; link: string }): JSX.Element {
  const share = () => {
    const { link } = props;
    return navigator.share({ title: props.community, text: text.message({ community: props.community }), url: link }).catch((error: Error) => {
      if (error.name !== "AbortError") void copy(link);
    });
  };
  return (
    <Show when={"share" in navigator}>
      <Button icon="share" disabled={!props.link} onClick={() => void share()}>
        {text.share}
      </Button>
    </Show>
  );
}
