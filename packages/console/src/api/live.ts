/** The interval of the event `alive` on `/api/live`. It keeps proxies from cutting the connection, and lets a page notice a node that hangs. */
export const aliveIntervalMs = 4_000;
