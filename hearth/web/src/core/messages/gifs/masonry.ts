// Lays out images of equal width in columns, without cropping them.
import type { Size } from "../media/preview.ts";

/** Lengths are multiples of a column's width. */
export interface Cell {
  column: number;
  top: number;
  height: number;
}

const MIN_HEIGHT = 0.4;
const MAX_HEIGHT = 1.5;

/** Put each image into the shortest column. Appending images never moves earlier ones. */
export function masonry(images: Size[], columns: number): Cell[] {
  const bottoms = Array.from({ length: columns }, () => 0);
  return images.map((image) => {
    const top = Math.min(...bottoms);
    const column = bottoms.indexOf(top);
    const height = Math.min(MAX_HEIGHT, Math.max(MIN_HEIGHT, image.height / image.width));
    bottoms[column] = top + height;
    return { column, top, height };
  });
}

/** Return the index of the cell that an arrow key leads to, or -1 at the edge. */
export function neighbor(cells: Cell[], index: number, key: string): number {
  const from = cells[index];
  if (!from) return -1;
  if (key === "ArrowDown") return cells.findIndex((cell) => cell.column === from.column && cell.top > from.top);
  if (key === "ArrowUp") return cells.findLastIndex((cell) => cell.column === from.column && cell.top < from.top);
  const column = from.column + (key === "ArrowRight" ? 1 : -1);
  return cells.findLastIndex((cell) => cell.column === column && cell.top <= from.top + from.height / 2);
}
