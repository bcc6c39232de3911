import { keyText } from '@flotilla/region';
import { TransientMap } from '@flotilla/runtime';

/** Keys that a request holds until it is done. */
export interface HeldKeys {
  release(): void;
}

interface Waiting {
  /** The number of keys on which earlier requests are still ahead of this one. */
  behind: number;
  readonly names: readonly string[];
  readonly proceed: () => void;
}

/**
 * Lets requests that touch a common key take effect one after another. A request stands in line for all its keys at once, so
 * that no two can wait for each other.
 */
export class Latches {
  readonly #lines = new TransientMap<string, Waiting[]>();

  /** The keys once no earlier request holds any of them: at once where that is so already. */
  acquire(keys: readonly Uint8Array[]): HeldKeys | Promise<HeldKeys> {
    const names: string[] = [];
    let resolve: (held: HeldKeys) => void = () => {};
    const waiting: Waiting = { behind: 0, names, proceed: () => resolve(held) };
    const held: HeldKeys = { release: () => this.#release(waiting) };
    for (const key of keys) {
      const name = keyText(key);
      const line = this.#lines.get(name);
      // The request names this key twice.
      if (line?.at(-1) === waiting) continue;
      names.push(name);
      if (line === undefined) {
        this.#lines.set(name, [waiting]);
      } else {
        waiting.behind += 1;
        line.push(waiting);
      }
    }
    if (waiting.behind === 0) return held;
    return new Promise((settle) => {
      resolve = settle;
    });
  }

  /** Keys that are held or waited for. */
  get size(): number {
    return this.#lines.size;
  }

  #release({ names }: Waiting): void {
    for (const name of names) {
      const line = this.#lines.get(name) as Waiting[];
      line.shift();
      const next = line[0];
      if (next === undefined) {
        this.#lines.delete(name);
        continue;
      }
      next.behind -= 1;
      if (next.behind === 0) next.proceed();
    }
  }
}
