// Settings of notifications: this device, what notifies, quiet hours, and the reasons of the last decisions.
import type { JSX } from "solid-js";
import { notifications as text } from "../../i18n/notifications.ts";
import { Here } from "../../parts/notifications/Here.tsx";
import { Preferences } from "../../parts/notifications/Preferences.tsx";
import { Why } from "../../parts/notifications/Why.tsx";
import styles from "../settings/Settings.module.css";

export default function Notifications(): JSX.Element {
  return (
    <div class={styles.section}>
      <h1>{text.heading}</h1>
      <p class="soft">{text.intro}</p>
      <Here />
      <Preferences />
      <Why />
    </div>
  );
}
