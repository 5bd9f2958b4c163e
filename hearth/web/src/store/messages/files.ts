// Files that are not posted yet, in the browser's database. A reload can therefore go on with them.
import { ROOM } from "../../core/shell/room.ts";
import { objectStore } from "../shell/database.ts";

const NAME = "hearth-files";
const STORE = "files";
/** Larger files are attached again after a reload, because a copy would take too long. */
const LARGEST_BYTES = 100 * 1024 * 1024;

/** Without a database, or without room, files are attached again after a reload. */
const run = objectStore(NAME, STORE);

export async function keepFile(key: string, file: File): Promise<void> {
  if (file.size > LARGEST_BYTES) return;
  await run("readwrite", (store) => store.put(file, key));
  // Keys begin with the time, so the oldest file comes first.
  const keys = (await run("readonly", (store) => store.getAllKeys())) ?? [];
  const files = (await run<File[]>("readonly", (store) => store.getAll())) ?? [];
  let bytes = files.reduce((sum, one) => sum + one.size, 0);
  for (const [at, one] of files.entries()) {
    if (bytes <= ROOM.files) return;
    bytes -= one.size;
    await dropFile(String(keys[at]));
  }
}

export function keptFile(key: string): Promise<File | undefined> {
  return run<File>("readonly", (store) => store.get(key) as IDBRequest<File>);
}

export async function dropFile(key: string): Promise<void> {
  await run("readwrite", (store) => store.delete(key));
}

/** Delete the files for which `old` returns true: all at a log-out, and those of closed tabs later. */
export async function dropFiles(old: (key: string) => boolean): Promise<void> {
  const keys = (await run("readonly", (store) => store.getAllKeys())) ?? [];
  for (const key of keys) if (old(String(key))) await dropFile(String(key));
}
