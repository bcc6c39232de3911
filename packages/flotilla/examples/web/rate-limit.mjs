// A store for @fastify/rate-limit. Copy it into your project; ../../docs/web.md shows its use.
// A client's window is one entry { count, endsAt }, which its first request creates and which expires by itself.
import { createHash } from 'node:crypto';
import { outside } from 'flotilla';

const longestBackoffMs = 365 * 86_400_000;

/** Names the limit that a store counts for, alike in every process. */
function scopeOf({ routeInfo, groupId, max, timeWindow }) {
  if (groupId !== undefined) return `group ${groupId}`;
  if (routeInfo === undefined) return 'global';
  if (routeInfo.url !== undefined) return `${routeInfo.method} ${routeInfo.url}`;
  return `${max} in ${timeWindow}`;
}

/** A key may come from a header, which can be longer than the key of an entry. */
const shortened = (text) => (text.length > 200 ? createHash('sha256').update(text).digest('hex') : text);

/** A request counts whatever becomes of a transaction from which it is made. */
function answer(done, call) {
  const stateOf = ({ count = 0, endsAt = 0 } = {}) => ({ current: count, ttl: Math.max(0, endsAt - Date.now()) });
  outside(call).then((window) => done(null, stateOf(window)), done);
}

/** The option `store` of the plugin. `name` is the collection of the counts. */
export function flotillaStore(db, name = 'rateLimits') {
  const windows = db.collection(name, { keys: 'tuple' });

  return class Store {
    #options;
    #scope;

    constructor(options) {
      this.#options = options;
      this.#scope = shortened(scopeOf(options));
    }

    child(options) {
      return new Store(options);
    }

    incr(client, done, windowMs, max) {
      answer(done, () => this.#count(this.#keyOf(client), windowMs, max));
    }

    read(client, done) {
      answer(done, () => windows.get(this.#keyOf(client)));
    }

    decr(client, done) {
      const refund = (window) => window && { ...window, count: Math.max(0, window.count - 1) };
      answer(done, () => windows.update(this.#keyOf(client), refund));
    }

    #keyOf(client) {
      return [this.#scope, shortened(String(client))];
    }

    async #count(key, windowMs, max) {
      const initial = { count: 0, endsAt: Date.now() + windowMs };
      const window = await windows.patch(key, { increment: { count: 1 }, initial }, { ttlMs: windowMs });
      const { continueExceeding, exponentialBackoff } = this.#options;
      if (window.count <= max || !(continueExceeding || exponentialBackoff)) return window;
      const ttlMs = continueExceeding ? windowMs : Math.min(windowMs * 2 ** (window.count - max - 1), longestBackoffMs);
      const endsAt = Date.now() + ttlMs;
      await windows.patch(key, { set: { endsAt }, initial: window }, { ttlMs, keepTtl: false });
      return { ...window, endsAt };
    }
  };
}
