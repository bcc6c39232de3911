import type { Touches } from './call-kinds.ts';
import type { KeySketch } from './key-sketch.ts';
import type { Area, SpaceAccount } from './key-space.ts';
import type { ClientAccount, Second } from './second.ts';
import type { Tally } from './tally.ts';

const noKey = new Uint8Array(0);

/** Books the call that ends now. One object serves all calls. */
export class Booking implements Touches {
  readonly #sketch: KeySketch;
  #second!: Second;
  #client!: ClientAccount;
  #area: Area = 'raw';
  #work: 'read' | 'write' | 'refused' = 'read';
  #timeMs = 0;
  #calls = 1;
  #call = 0;
  #isCounted = false;

  constructor(sketch: KeySketch) {
    this.#sketch = sketch;
  }

  begin(
    second: Second,
    client: ClientAccount,
    area: Area,
    work: 'read' | 'write' | 'refused',
    timeMs: number,
    calls: number,
  ): void {
    this.#second = second;
    this.#client = client;
    this.#area = area;
    this.#work = work;
    this.#timeMs = timeMs;
    this.#calls = calls;
    this.nextCall();
  }

  nextCall(): void {
    this.#call += 1;
    this.#isCounted = false;
  }

  key(key: Uint8Array, bytesIn: number, bytesOut: number): void {
    const account = this.#touch(key, bytesIn, bytesOut);
    if (key.length > 0 && this.#work !== 'refused' && account.space.kind !== 'upkeep')
      this.#sketch.note(account, key, this.#work === 'write', this.#calls);
  }

  place(key: Uint8Array, bytesOut: number): void {
    this.#touch(key, 0, bytesOut);
  }

  query(key: Uint8Array, bytesOut: number, examinedRows: number, cachedRows: number): void {
    for (const { tally } of [this.#touch(key, 0, bytesOut), this.#client]) {
      tally.examinedRows += examinedRows * this.#calls;
      tally.cachedRows += cachedRows * this.#calls;
    }
  }

  /** A call without a key counts too. */
  end(): void {
    if (!this.#isCounted) this.#touch(noKey, 0, 0);
  }

  #touch(key: Uint8Array, bytesIn: number, bytesOut: number): SpaceAccount {
    const account = this.#second.spaces.of(this.#area, key);
    const client = this.#client;
    if (!this.#isCounted) this.#count(client.tally);
    this.#isCounted = true;
    if (account.latestCall !== this.#call) {
      account.latestCall = this.#call;
      this.#count(account.tally);
      client.noteUse(account, this.#calls);
    }
    if (this.#work === 'refused') return account;
    account.tally.bytesIn += bytesIn * this.#calls;
    account.tally.bytesOut += bytesOut * this.#calls;
    client.tally.bytesIn += bytesIn * this.#calls;
    client.tally.bytesOut += bytesOut * this.#calls;
    return account;
  }

  #count(tally: Tally): void {
    if (this.#work === 'refused') {
      tally.refused += this.#calls;
      return;
    }
    if (this.#work === 'read') tally.reads += this.#calls;
    else tally.writes += this.#calls;
    tally.timeMs += this.#timeMs * this.#calls;
  }
}
