import { renameSync, writeFileSync } from 'node:fs';
import type { WallClocks } from '@flotilla/sim/everything';

/** How a wall clock differs from the machine's. */
export interface ClockError {
  readonly offsetMs: number;
  /** The machine's time at which the clock has stopped. */
  readonly stoppedAtMs?: number | undefined;
}

/** The variable that names the file from which nodes read their `ClockError`. */
export const clockFileVariable = 'FLOTILLA_TEST_CLOCK_FILE';

const machineNow = Date.now;

/** Has `Date.now` of this thread show a wrong time. That does not reach `processClock`, by which a thread renews leases. */
export function setClock({ offsetMs, stoppedAtMs }: ClockError): void {
  Date.now = () => (stoppedAtMs ?? machineNow()) + offsetMs;
}

/** The wall clock of this process, and of the nodes that were started with `environment`. */
export class WrongClock implements WallClocks, Disposable {
  readonly environment: Readonly<Record<string, string>>;
  readonly #file: string;
  #error: ClockError = { offsetMs: 0 };

  constructor(file: string) {
    const preload = `--import=${new URL('wrong-clock-preload.js', import.meta.url).href}`;
    this.environment = { [clockFileVariable]: file, NODE_OPTIONS: preload };
    this.#file = file;
    this.#set(this.#error);
  }

  jump(byMs: number): void {
    this.#set({ ...this.#error, offsetMs: this.#error.offsetMs + byMs });
  }

  standStill(isStill: boolean): void {
    this.#set({ offsetMs: Date.now() - machineNow(), stoppedAtMs: isStill ? machineNow() : undefined });
  }

  [Symbol.dispose](): void {
    Date.now = machineNow;
  }

  #set(error: ClockError): void {
    this.#error = error;
    setClock(error);
    writeFileSync(`${this.#file}.new`, JSON.stringify(error));
    renameSync(`${this.#file}.new`, this.#file);
  }
}
