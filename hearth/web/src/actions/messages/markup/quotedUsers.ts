// Loads the users that reports and logs mention. They may have left, or share no community with an operator.
import { request } from "../../../api/client.ts";
import { Refusal } from "../../../core/api/refusal.ts";
import type { Id, User } from "../../../core/api/types.ts";
import { learn, users } from "../../../store/users/users.ts";

/** Spam can mention a hundred users, and each costs a request. */
const MAX_USERS_PER_TEXT = 10;

const requested = new Set<Id>();
let queue = Promise.resolve();

async function loadUser(id: Id): Promise<void> {
  try {
    learn(await request<User>("GET", `/users/${id}`));
  } catch (error) {
    if (error instanceof Refusal && error.passing) requested.delete(id);
  }
}

/** Load the unknown users that a text mentions, one at a time. */
export function loadQuotedUsers(text: string): Promise<void> {
  const ids = [...new Set(text.match(/(?<=<@!?)\d{1,19}(?=>)/g))].slice(0, MAX_USERS_PER_TEXT);
  return loadUsers(ids);
}

/** Load those of these users who are unknown. */
export function loadUsers(ids: Id[]): Promise<void> {
  for (const id of ids) {
    if (users[id] || requested.has(id)) continue;
    requested.add(id);
    queue = queue.then(() => loadUser(id));
  }
  return queue;
}
