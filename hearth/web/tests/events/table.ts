// The form of the tables that handlers.test.ts runs.

/** Each function delivers the row's event, and compares what `read` returns before and after. */
export interface Delivery {
  /** The value becomes `expected`, and was something else before. */
  sets: (payload: object, read: () => unknown, expected: unknown) => void;
  /** The same, for a handler that finishes later. */
  eventuallySets: (payload: object, read: () => unknown, expected: unknown) => Promise<void>;
  /** The value is replaced, which makes open screens reload their data. */
  invalidates: (payload: object, read: () => unknown) => void;
  keeps: (payload: object, read: () => unknown) => void;
}

export type Row = (delivery: Delivery) => void | Promise<void>;

/** Tests by source file and event name. */
export type Table = Record<string, Record<string, Row>>;
