// Notifications and sounds of this device, and the other devices that get notifications.
import { createSignal, type JSX, Show } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { type Device, listDevices, obstacle, testDevices, turnOff, turnOn } from "../../actions/notifications/push.ts";
import { playAlert, tryAlert } from "../../actions/voice/sounds.ts";
import { ago } from "../../core/time/time.ts";
import { notifications } from "../../i18n/notifications.ts";
import { faultText } from "../../i18n/pushFaults.ts";
import { callSound, messageSound, reached, setCallSound, setMessageSound, setVolume, volume, wanted } from "../../store/notifications/alertPrefs.ts";
import { now } from "../../store/time/clock.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { Slider, Switch } from "../../ui/Field.tsx";
import { deviceIcon, Icon } from "../../ui/Icon.tsx";
import { loaded } from "../../ui/loaded.ts";
import { Rows } from "../../ui/Rows.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import { showTest } from "./alerts.ts";
import styles from "./notifications.module.css";

const text = notifications.here;
const words = notifications.sounds;

export function Here(): JSX.Element {
  const [blocked, setBlocked] = createSignal(obstacle());
  const [busy, setBusy] = createSignal(false);
  const [devices, { refetch }] = createResource(async () => (await listDevices()).devices);
  // A browser can take the permission back, and only a tap may ask for it again.
  const on = () => wanted() && !blocked() && (busy() || Notification.permission === "granted");
  const change = async (next: boolean) => {
    setBusy(true);
    await attempt(next ? turnOn : turnOff);
    setBlocked(obstacle());
    setBusy(false);
    void refetch();
  };
  const test = () =>
    attempt(async () => {
      if (!reached()) await showTest();
      else {
        const [fault] = await testDevices();
        void refetch();
        if (fault) throw new Error(faultText(fault.reason_name, fault.reason));
      }
      say(text.tested);
    });
  const hint = () => {
    const why = blocked();
    if (why) return text[why];
    if (!on()) return text.off;
    return reached() === false ? text.open : text.on;
  };
  return (
    <>
      <div class={styles.part}>
        <Switch label={text.label} hint={hint()} checked={on()} disabled={busy() || blocked() !== null} onChange={(next) => void change(next)} />
        <Show when={on()}>
          <div>
            <Button icon="bell" disabled={busy()} onClick={() => void test()}>
              {text.test}
            </Button>
          </div>
        </Show>
        <Show when={loaded(devices)?.length}>
          <section class={styles.devices}>
            <h2>{notifications.devices.title}</h2>
            <Rows found={devices} nothing="">
              {(one) => <Row device={one} />}
            </Rows>
            <p class="soft small">{notifications.devices.hint}</p>
          </section>
        </Show>
      </div>
      <section class={styles.part}>
        <h2>{words.title}</h2>
        <div class={styles.sound}>
          <Switch label={words.message} hint={words.messageHint} checked={messageSound()} onChange={setMessageSound} />
          <IconButton icon="play" label={words.try} onClick={() => tryAlert("message")} />
        </div>
        <div class={styles.sound}>
          <Switch label={words.call} checked={callSound()} onChange={setCallSound} />
          <IconButton icon="play" label={words.try} onClick={() => tryAlert("ring")} />
        </div>
        <Slider
          label={
            <>
              <span>{words.volume}</span>
              <span>{words.percent({ count: volume() })}</span>
            </>
          }
          min="0"
          max="100"
          step="5"
          value={volume()}
          onInput={(event) => setVolume(Number(event.currentTarget.value))}
          onChange={() => playAlert("message")}
        />
      </section>
    </>
  );
}

function Row(props: { device: Device }): JSX.Element {
  const last = () => props.device.last_sent_at;
  return (
    <>
      <Icon name={deviceIcon(props.device.name ?? "")} size={24} />
      <span class="grow">
        <b>{props.device.name || notifications.devices.unknown}</b>
        <Show when={props.device.fault} fallback={<span class="soft small">{last() ? notifications.devices.last({ when: ago(Date.parse(last() as string), now()) }) : notifications.devices.never}</span>}>
          {(fault) => <span class="bad small">{faultText(props.device.fault_name, fault())}</span>}
        </Show>
      </span>
    </>
  );
}
