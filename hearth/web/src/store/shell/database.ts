// The client's only access to IndexedDB.
//
// Each transaction has its own connection. iOS drops connections while a page is suspended, and an open one would
// delay the database's removal at a logout.

/** WebKit can leave a request to open a database unanswered. */
const OPEN_TIMEOUT_MS = 10_000;
const MAX_ATTEMPTS = 2;

type Work<T> = (store: IDBObjectStore) => IDBRequest<T> | null;
type Run = <T>(mode: IDBTransactionMode, work: Work<T>) => Promise<T | undefined>;

function open(name: string, store: string): Promise<IDBDatabase> {
  return new Promise((done, fail) => {
    const request = indexedDB.open(name, 1);
    const timer = setTimeout(() => {
      request.onsuccess = () => request.result.close();
      fail(new DOMException(name, "TimeoutError"));
    }, OPEN_TIMEOUT_MS);
    request.onupgradeneeded = () => void request.result.createObjectStore(store);
    request.onerror = () => fail(request.error ?? new DOMException(name));
    request.onsuccess = () => {
      clearTimeout(timer);
      done(request.result);
    };
  });
}

async function transact<T>(name: string, store: string, mode: IDBTransactionMode, work: Work<T>): Promise<T | undefined> {
  const database = await open(name, store);
  try {
    return await new Promise((done, fail) => {
      const transaction = database.transaction(store, mode);
      const request = work(transaction.objectStore(store));
      transaction.oncomplete = () => done(request?.result);
      transaction.onabort = () => fail(transaction.error ?? new DOMException(name));
    });
  } finally {
    database.close();
  }
}

/** Return a function that runs a transaction on a database's only store. Its result is undefined after a failure. */
export function objectStore(name: string, store: string): Run {
  return async (mode, work) => {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
      try {
        return await transact(name, store, mode, work);
      } catch (error) {
        // A suspension aborts the running transactions, so anything but a full disk is worth another attempt.
        if (error instanceof DOMException && error.name === "QuotaExceededError") break;
      }
    }
    return undefined;
  };
}
