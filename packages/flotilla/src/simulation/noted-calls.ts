// Writes the calls of a simulated database into the timeline. A database's own observer would not do: it sees neither locks nor results, and
// reports a call only when that has ended, whereas the calls that never end explain a program that hangs.
import { types } from 'node:util';
import { ClosedError } from '@flotilla/client';
import { shown, type Timeline } from './timeline.ts';

/** The members that lead to an object with further calls. */
const leading = new Set(['collection', 'queue', 'machine', 'by', 'election', 'locks', 'config', 'services']);

/** Notes the calls of all databases of one run. */
export class NotedCalls {
  readonly #timeline: Timeline;
  readonly #followed = new WeakSet<object>();
  #lastCall = 0;
  /** A method that calls another at once makes one call. */
  #isInCall = false;
  #hasEnded = false;

  constructor(timeline: Timeline) {
    this.#timeline = timeline;
  }

  /** No time passes any more, so that a later call would wait for ever. */
  end(): void {
    this.#hasEnded = true;
  }

  /** Gives an object methods of its own, which note each call that returns a promise. `label` names the object. */
  follow<Target>(target: Target, label: string): Target {
    if (typeof target !== 'object' || target === null || this.#followed.has(target)) return target;
    this.#followed.add(target);
    for (const [name, { get, value }] of membersOf(target)) {
      if (typeof value === 'function') {
        Object.defineProperty(target, name, {
          value: this.#noting(value, name, label),
          configurable: true,
          writable: true,
        });
      } else if (get !== undefined && leading.has(name)) {
        const followed = () => this.follow(get.call(target), `${label}.${name}`);
        Object.defineProperty(target, name, { get: followed, configurable: true });
      }
    }
    return target;
  }

  #noting(method: (...args: unknown[]) => unknown, name: string, label: string): unknown {
    return new Proxy(method, {
      apply: (_, target, args: unknown[]) => {
        if (this.#hasEnded && name === 'close') return Promise.resolve();
        if (this.#hasEnded) throw new ClosedError('the simulation of this database has ended');
        if (leading.has(name)) {
          const names = args.map((arg) =>
            typeof arg === 'string' ? arg : (arg as { name?: unknown } | undefined)?.name,
          );
          const shownNames = names.filter((each) => typeof each === 'string').map(shown);
          return this.follow(Reflect.apply(method, target, args), `${label}.${name}(${shownNames.join(', ')})`);
        }
        if (this.#isInCall) return Reflect.apply(method, target, args);
        const text = `${label}.${name}(${args.map(shown).join(', ')})`;
        this.#isInCall = true;
        try {
          const result = Reflect.apply(method, target, args);
          return types.isPromise(result) ? this.#noted(text, result) : result;
        } finally {
          this.#isInCall = false;
        }
      },
    });
  }

  async #noted(text: string, outcome: Promise<unknown>): Promise<unknown> {
    this.#lastCall += 1;
    const call = `#${this.#lastCall} ${text}`;
    this.#timeline.add('call', call);
    try {
      const result = await outcome;
      this.#timeline.add('call', `${call} → ${shown(result)}`);
      return result;
    } catch (error) {
      this.#timeline.add('call', `${call} fails with ${shown(error)}`);
      throw error;
    }
  }
}

/** The properties of an object and of its classes. */
function membersOf(target: object): Map<string, PropertyDescriptor> {
  const members = new Map<string, PropertyDescriptor>();
  for (let owner = target; Object.getPrototypeOf(owner) !== null; owner = Object.getPrototypeOf(owner)) {
    for (const [name, member] of Object.entries(Object.getOwnPropertyDescriptors(owner)))
      members.getOrInsert(name, member);
  }
  members.delete('constructor');
  return members;
}
