// A banner about a login or a security change that didn't come from this browser.
import { type JSX, Show } from "solid-js";
import type { SecurityEventObject } from "../../core/api/schema.ts";
import { stampWithin } from "../../core/time/time.ts";
import { securityEvents } from "../../i18n/securityEvents.ts";
import { today } from "../../store/time/clock.ts";
import { dismissAlertsThrough, securityAlerts } from "../../store/users/securityAlerts.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { follow } from "../../ui/router.ts";
import { BannerSlot } from "../shell/Banners.tsx";
import { deviceName } from "./deviceName.ts";
import { beginSecuring, DEVICES_PATH } from "./securing.ts";
import styles from "./SecurityAlert.module.css";
import { eventTitle } from "./securityWords.ts";

const text = securityEvents.banner;

function describe(alert: SecurityEventObject): string {
  const event = alert.type === "login" ? securityEvents.types.login : eventTitle(alert);
  const time = stampWithin(Date.parse(alert.created_at), today());
  return alert.os || alert.platform ? text.onDevice({ event, device: deviceName(alert), time }) : text.plain({ event, time });
}

export default function SecurityAlert(): JSX.Element {
  return (
    <Show when={securityAlerts()[0]}>
      {(alert) => (
        <BannerSlot kind="security">
          <section class={styles.banner} aria-label={text.label}>
            <p role="status">
              {describe(alert())}
              <Show when={securityAlerts().length > 1}>
                {" · "}
                <a href={DEVICES_PATH} onClick={follow}>
                  {text.others({ count: securityAlerts().length - 1 })}
                </a>
              </Show>
            </p>
            <Button kind="quiet" onClick={beginSecuring}>
              {text.notMe}
            </Button>
            <IconButton icon="close" size={18} label={text.dismiss} onClick={() => dismissAlertsThrough(alert().id)} />
          </section>
        </BannerSlot>
      )}
    </Show>
  );
}
