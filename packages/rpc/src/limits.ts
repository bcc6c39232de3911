/** The longest message that a client takes in. A longer one ends its connection, with all calls on it. */
export const maxReceivedBytes: number = 32 * 1024 * 1024;
/** The longest answer that a server sends, which leaves room for what surrounds it in a message. */
export const maxAnswerBytes: number = 30 * 1024 * 1024;
/** A connection that has brought no whole request within this time is closed. */
export const firstRequestMs: number = 60_000;
