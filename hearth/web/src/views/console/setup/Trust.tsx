// The help page of a server in a home network: each device learns once to trust the server's own authority.
import { createSignal, For, type JSX, Show } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { askAuthority } from "../../../actions/console/setup.ts";
import { type Authority, type Device, deviceOf, DEVICES } from "../../../core/console/setup.ts";
import { trust as text } from "../../../i18n/setup.ts";
import { Button } from "../../../ui/Button.tsx";
import { Choice } from "../../../ui/Field.tsx";
import { hash } from "../../../ui/router.ts";
import styles from "./Setup.module.css";
import { saveLink } from "../../../parts/shell/saveFile.ts";
import { Page } from "./SetupParts.tsx";

export default function Trust(): JSX.Element {
  const [authority] = createResource(askAuthority);
  return (
    <Show when={authority()} fallback={!authority.error && <Page title={text.needless} intro={text.needlessIntro} />}>
      {(found) => <Steps authority={found()} />}
    </Show>
  );
}

function Steps(props: { authority: Authority }): JSX.Element {
  const [device, setDevice] = createSignal<Device>(deviceOf(navigator.userAgent, navigator.maxTouchPoints > 0));
  // Claim links and invites lead through this page.
  const claims = () => hash().startsWith("claim=");
  const invited = () => hash().startsWith("invite=");
  const next = () => props.authority.origin + (claims() ? "/welcome" : "/") + (hash() && `#${hash()}`);
  // If one port takes both protocols, whatever address led here also leads to the app.
  const hasMoved = () => props.authority.url.startsWith(`${props.authority.origin.replace("https:", "http:")}/`) && location.port && location.host !== new URL(props.authority.url).host;
  return (
    <Page step={claims() ? 1 : undefined} title={invited() ? text.invited : text.title} intro={invited() ? text.invitedIntro : text.intro}>
      <div class={styles.devices}>
        <Choice label={text.device} value={device()} options={DEVICES.map((each) => [each, text.names[each]])} onChange={setDevice} />
      </div>
      <ol class={styles.steps}>
        <li>
          <a {...(device() === "ios" ? { href: "/trust/hearth.mobileconfig" } : saveLink("/trust/hearth.crt"))}>
            {text.download}
          </a>
        </li>
        <For each={Object.values(text.steps[device()])}>{(step) => <li>{step}</li>}</For>
      </ol>
      <Show when={device() !== "ios" && device() !== "android"}>
        <p class="soft small">{text.firefox}</p>
      </Show>
      <div class="small">
        <p class="soft">{text.compare}</p>
        <code>{props.authority.fingerprint.replace(/((?:\w\w:){7}\w\w):/g, "$1 ")}</code>
      </div>
      <Button kind="primary" wide onClick={() => location.assign(next())}>
        {text.action}
      </Button>
      <p class={styles.foot}>{text.warns}</p>
      <Show when={hasMoved() && !hash()}>
        <p class={styles.foot}>{text.moved({ link: <a href={`https://${location.host}/`}>{location.host}</a> })}</p>
      </Show>
      <div class={styles.share}>
        <img src="/qr/trust.svg" alt={text.qr} />
        <div class="small">
          <p>{text.others({ url: <b>{props.authority.url}</b> })}</p>
        </div>
      </div>
    </Page>
  );
}
