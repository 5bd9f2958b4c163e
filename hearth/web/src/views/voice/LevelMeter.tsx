// A microphone's level, which turns green when it is loud enough to be heard.
import type { JSX } from "solid-js";
import { LOWEST_DB } from "../../store/voice/voiceDevice.ts";
import styles from "./VoiceSettings.module.css";

export const AUDIBLE_DB = -50;

export function LevelMeter(props: { label: string; db: number }): JSX.Element {
  const db = () => Math.max(LOWEST_DB, Math.min(0, props.db));
  return (
    <div
      class={styles.meter}
      role="meter"
      aria-label={props.label}
      aria-valuemin={LOWEST_DB}
      aria-valuemax={0}
      aria-valuenow={Math.round(db())}
      data-loud={db() > AUDIBLE_DB ? "" : undefined}
    >
      <span style={{ width: `${100 - (100 * db()) / LOWEST_DB}%` }} />
    </div>
  );
}
