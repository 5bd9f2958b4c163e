// A figure with its history. An unseen slider lies over the graph, so keys, fingers and screen readers reach each value.
import { createMemo, createSignal, type JSX, Show } from "solid-js";
import { stamp } from "../../../core/time/time.ts";
import { consoleServer } from "../../../i18n/consoleServer.ts";
import { today } from "../../../store/time/clock.ts";
import { pathsOf } from "./lines.ts";
import styles from "./server.module.css";

const text = consoleServer.overview;

export function Graph(props: {
  name: string;
  now: number | undefined;
  /** One value for each period. */
  values: (number | undefined)[];
  /** Return the start of a period, in epoch milliseconds. */
  timeOf: (at: number) => number;
  write: (value: number) => string;
  /** The least value at the top, so that noise does not look like a peak. */
  least: number;
  /** Whether the lowest value matters, and not the highest. */
  low?: boolean;
}): JSX.Element {
  const [chosen, choose] = createSignal<number>();
  const last = () => props.values.length - 1;
  const at = () => Math.min(chosen() ?? last(), last());
  const known = createMemo(() => props.values.filter((value) => value !== undefined));
  const paths = createMemo(() => pathsOf(props.values, Math.max(props.least, ...known()) * 1.05));
  const point = () => {
    const value = props.values[at()];
    return text.point({ time: stamp(props.timeOf(at()), today()), value: value === undefined ? text.gap : props.write(value) });
  };
  const summary = () => {
    if (!known().length) return text.empty;
    // The history can lag behind the present value.
    const all = props.now === undefined ? known() : [...known(), props.now];
    return props.low ? text.lowest({ value: props.write(Math.min(...all)) }) : text.highest({ value: props.write(Math.max(...all)) });
  };
  const hover = (event: PointerEvent & { currentTarget: HTMLElement }) => {
    const box = event.currentTarget.getBoundingClientRect();
    choose(Math.max(0, Math.floor(((event.clientX - box.left) / box.width) * props.values.length)));
  };
  return (
    <div class={styles.figure}>
      <h3>{props.name}</h3>
      <p class={styles.now}>{props.now === undefined ? "–" : props.write(props.now)}</p>
      <div class={styles.graph} dir="ltr">
        <svg viewBox={`0 0 ${props.values.length} 100`} preserveAspectRatio="none" aria-hidden="true">
          <path class={styles.area} d={paths().area} />
          <path class={styles.line} d={paths().line} />
          <Show when={chosen() !== undefined}>
            <path class={styles.cursor} d={`M${at() + 0.5} 0V100`} />
          </Show>
        </svg>
        <input
          type="range"
          max={last()}
          value={at()}
          aria-label={text.history({ name: props.name })}
          aria-valuetext={point()}
          onInput={(event) => choose(event.currentTarget.valueAsNumber)}
          onFocus={() => choose(at())}
          onBlur={() => choose(undefined)}
          onPointerMove={hover}
          onPointerLeave={(event) => event.pointerType === "mouse" && choose(undefined)}
        />
      </div>
      <p class="soft small">{chosen() === undefined ? summary() : point()}</p>
    </div>
  );
}
