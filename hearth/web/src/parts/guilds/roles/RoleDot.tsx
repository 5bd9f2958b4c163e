// A role's color as a dot, which is gray if it has none.
import type { JSX } from "solid-js";
import { hexColor } from "../../../core/users/profile.ts";
import styles from "./roles.module.css";

export function RoleDot(props: { color: number }): JSX.Element {
  return <i class={styles.dot} style={{ "--dot": props.color ? hexColor(props.color) : undefined }} />;
}
