// A dot in the color of a role.
import type { JSX } from "solid-js";
import { hexColor } from "../../core/people/profile.ts";
import type { Role } from "../../core/types.ts";
import styles from "./Profile.module.css";

export function RoleDot(props: { role: Role }): JSX.Element {
  return <span class={styles.dot} style={{ background: hexColor(props.role.color || null) }} />;
}
