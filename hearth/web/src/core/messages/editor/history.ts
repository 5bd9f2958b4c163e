// The browser's undo restores only text. This history finds the tokens that belonged to that text.
import type { Doc } from "./document.ts";

const MAX_VERSIONS = 3000;

export class DocHistory {
  private versions: Doc[];
  private index = 0;

  constructor(initial: Doc) {
    this.versions = [initial];
  }

  record(doc: Doc): void {
    this.versions = [...this.versions.slice(0, this.index + 1), doc].slice(-MAX_VERSIONS);
    this.index = this.versions.length - 1;
  }

  /** Move to the nearest version with this text. One native undo step can span many versions. */
  travel(direction: -1 | 1, text: string): Doc | undefined {
    for (let index = this.index + direction; this.versions[index]; index += direction) {
      if (this.versions[index]?.text !== text) continue;
      this.index = index;
      return this.versions[index];
    }
    return undefined;
  }
}
