// Lets the browser save a file that the page has made or loaded.

/** Time for the browser to begin saving a file. */
const SAVE_MS = 60_000;

export function saveFile(file: Blob, name: string): void {
  const link = Object.assign(document.createElement("a"), { href: URL.createObjectURL(file), download: name });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), SAVE_MS);
}
