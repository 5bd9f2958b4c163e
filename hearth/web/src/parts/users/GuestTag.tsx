// The mark after a guest's name. It is an element of its own with an outline, which no name can imitate.
import type { JSX } from "solid-js";
import { profile } from "../../i18n/profile.ts";
import styles from "./UserBadges.module.css";

export function GuestTag(): JSX.Element {
  return <span class={styles.guest}>{profile.guest}</span>;
}
