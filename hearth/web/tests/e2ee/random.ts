// The seeds and choices of the walks.
import { env } from "node:process";

/** Return the seeds that `HEARTH_SEEDS=7,100-149` selects, or the first few. */
export function seeds(few: number): number[] {
  return (env.HEARTH_SEEDS || `0-${few - 1}`).split(",").flatMap((part) => {
    const [first = 0, last = first] = part.split("-").map(Number);
    return Array.from({ length: last - first + 1 }, (_, index) => first + index);
  });
}

export class Random {
  #state: number;

  constructor(seed: number) {
    // Neighboring seeds would otherwise start with similar choices.
    this.#state = (Math.imul(seed + 1, 0x9e37_79b1) >>> 2) + 1;
  }

  below(limit: number): number {
    this.#state = (this.#state * 48_271) % 0x7fff_ffff;
    return this.#state % limit;
  }

  oneIn(count: number): boolean {
    return this.below(count) === 0;
  }

  pick<T>(list: T[]): T | undefined {
    return list[this.below(list.length || 1)];
  }

  /** Pick a name with a chance in proportion to its weight. */
  weighted<Name extends string>(weights: Record<Name, number>): Name {
    const names = Object.entries<number>(weights).flatMap(([name, weight]) => Array<string>(weight).fill(name));
    return this.pick(names) as Name;
  }
}
