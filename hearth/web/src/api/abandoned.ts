// Tells the server which changes the page has given up on. Their bytes can still arrive, and must not undo a newer change.

/** The server accepts no more. */
const MAX_ABANDONED = 16;

let abandoned: string[] = [];

/** Make the server reject a change that arrives after any later one. */
export function abandonChange(id: string): void {
  abandoned = [...abandoned.filter((other) => other !== id), id].slice(-MAX_ABANDONED);
}

/** Return the value of `X-Hearth-Change` for an attempt of a change. */
export const changeHeader = (id: string): string => [id, ...abandoned].join();
