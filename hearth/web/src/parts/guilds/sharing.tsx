// Ways to pass an invite on: its QR code, and the device's own list of apps.
import { type JSX, Show } from "solid-js";
import { isLocalLink } from "../../core/messages/links.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { Button } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import styles from "./sharing.module.css";
import { invites } from "../../i18n/invites.ts";
import { session } from "../../store/users/session.ts";
import { publicOrigin } from "../../store/shell/origins.ts";

const text = dialogs.invite;

/** The QR code of an invite, or what to do if no phone could open it. Without an invite, it keeps its place free. */
export function InviteCode(props: { invite?: { code: string; link: string } }): JSX.Element {
  const help = () => <a href="/console/certificate" target="_blank">{invites.local.setUp}</a>;
  return (
    <Show
      when={isLocalLink(props.invite?.link ?? publicOrigin())}
      fallback={<div class={styles.qr}>{props.invite && <img src={`/qr/invite/${props.invite.code}.svg`} alt={text.qr} />}</div>}
    >
      <div class={styles.local} role="note">
        <b>{text.local}</b>
        <p>{invites.local.others} {session.me?.operator && help()}</p>
      </div>
    </Show>
  );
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
