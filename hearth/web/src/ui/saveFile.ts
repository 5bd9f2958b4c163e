// Hands a file to the browser's downloads.

/** Time for the browser to begin saving a file. */
const SAVE_MS = 60_000;

/** Download the file at an address of this server. Without `name`, the server names it. */
export function saveFrom(href: string, name = ""): void {
  Object.assign(document.createElement("a"), { href, download: name }).click();
}

export function saveFile(file: Blob, name: string): void {
  const href = URL.createObjectURL(file);
  saveFrom(href, name);
  setTimeout(() => URL.revokeObjectURL(href), SAVE_MS);
}
