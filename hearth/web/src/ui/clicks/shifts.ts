// Keeps a click from a row or a command that has just taken the place of the one that the user aimed at.
import { type Accessor, createEffect, on, onCleanup } from "solid-js";
import { closest, isControl, repeaterOf, swallow } from "./controls.ts";

/** The time that a person needs to notice a change and hold back a click. */
const REACTION_MS = 400;
/** A pointer that has moved farther was aimed anew. */
const MAX_DRIFT_PX = 16;
const ROWS = "li, tr, article";

interface Aim {
  row: Element;
  top: number;
}

/** The row that the user has moved the mouse to. */
let aim: Aim | undefined;
let position = { x: NaN, y: NaN };
/** The button that the user has moved the mouse to. */
let aimedButton: Element | null = null;
/** When and where something else came under the mouse. */
let shift: { atMs: number; x: number; y: number } | undefined;

function isNear(event: MouseEvent, { x, y }: typeof position): boolean {
  return Math.hypot(event.clientX - x, event.clientY - y) <= MAX_DRIFT_PX;
}

function isDisplaced({ row, top }: Aim, successor: Element): boolean {
  // A reloaded list has new elements for the same rows.
  if (!row.isConnected) return row.textContent !== successor.textContent;
  return Math.abs(row.getBoundingClientRect().top - top) > 1;
}

/** Follow the mouse. Browsers also send `pointerover` when the content moves under it. */
function follow(event: PointerEvent): void {
  if (event.pointerType !== "mouse") return;
  const row = closest(event.target, ROWS);
  if (aim && row !== aim.row) {
    if (row && isNear(event, position) && isDisplaced(aim, row)) shift = { atMs: event.timeStamp, ...position };
    aim = undefined;
  }
  const hasMoved = event.clientX !== position.x || event.clientY !== position.y;
  position = { x: event.clientX, y: event.clientY };
  if (!hasMoved) return;
  aimedButton = closest(event.target, "button");
  // A move aims anew, so an earlier shift no longer counts.
  if (row) aim = { row, top: row.getBoundingClientRect().top };
}

/** Note that a button's label has changed, such as from Start to End because somebody else was first. */
export function noteRelabel(button: Element): void {
  if (button === aimedButton && !repeaterOf(button)) shift = { atMs: performance.now(), ...position };
}

/** Forget the aim, because the user expects what their own input moves. */
function forget(): void {
  aim = shift = undefined;
  aimedButton = null;
}

function dropMisdirected(event: MouseEvent): void {
  const isSudden = shift && event.timeStamp - shift.atMs < REACTION_MS && isNear(event, shift);
  if (isSudden && event.detail > 0 && isControl(event.target)) swallow(event);
  forget();
}

/** Install the guard for the mouse, which covers every list. Call this before the first render. */
export function guardShifts(): void {
  const options = { capture: true, passive: true };
  for (const type of ["pointerover", "pointermove", "pointerdown"] as const) addEventListener(type, follow, options);
  for (const type of ["wheel", "keydown", "contextmenu", "dragstart"]) addEventListener(type, forget, options);
  addEventListener("click", dropMisdirected, true);
}

/** Return what identifies an item across reloads of its list. */
const keyOf = (item: unknown): unknown => (item as { id?: unknown } | null)?.id ?? item;

/** Make a list ignore touches for a moment after its items have moved. Nothing tells where a finger is aiming. */
export function guardTouches(items: Accessor<readonly unknown[]>, list: () => Element | null | undefined): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const keys = () => items().map(keyOf);
  createEffect(
    on(keys, (after, before = []) => {
      const indexes = new Map(before.map((key, index) => [key, index]));
      if (after.every((key, index) => (indexes.get(key) ?? index) === index)) return;
      const element = list();
      element?.setAttribute("data-shifted", "");
      clearTimeout(timer);
      timer = setTimeout(() => element?.removeAttribute("data-shifted"), REACTION_MS);
    }),
  );
  onCleanup(() => clearTimeout(timer));
}
