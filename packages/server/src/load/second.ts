import type { flotillapb } from '@flotilla/protocol';
import type { ClientInfo } from '@flotilla/runtime';
import { type SpaceAccount, SpaceAccounts } from './key-space.ts';
import { Tally } from './tally.ts';

/** The most clients of one second. The rest share an account. */
export const mostClients = 1_024;
/** A client's busy spaces are among the first that it uses in a second. */
const mostSpacesOfClient = 8;
/** Under overload every call is slow, and must not push the earlier ones out at once. */
const mostSlowCalls = 4;

/** The calls of one client in one second. */
export class ClientAccount {
  /** `undefined` for all clients that have found no room. */
  readonly client: ClientInfo | undefined;
  readonly tally = new Tally();
  readonly uses: { readonly account: SpaceAccount; calls: number }[] = [];

  constructor(client: ClientInfo | undefined) {
    this.client = client;
  }

  noteUse(account: SpaceAccount, calls: number): void {
    for (const use of this.uses) {
      if (use.account !== account) continue;
      use.calls += calls;
      return;
    }
    if (this.uses.length < mostSpacesOfClient) this.uses.push({ account, calls });
  }
}

/** The calls that have ended in one second of a store. */
export class Second {
  readonly startMs: number;
  readonly spaces = new SpaceAccounts();
  readonly clients = new Map<ClientInfo | undefined, ClientAccount>();
  /** Filled in when the second is over. */
  keys: readonly flotillapb.KeyLoad[] = [];
  /** The slowest first. */
  readonly slowCalls: flotillapb.SlowCall[] = [];
  #latest: ClientAccount | undefined;

  constructor(startMs: number) {
    this.startMs = startMs;
  }

  accountOf(client: ClientInfo): ClientAccount {
    if (this.#latest?.client === client) return this.#latest;
    const { clients } = this;
    const holder = clients.size < mostClients || clients.has(client) ? client : undefined;
    this.#latest = clients.get(holder) ?? new ClientAccount(holder);
    clients.set(holder, this.#latest);
    return this.#latest;
  }

  /** Whether a call of this time is among the slowest of the second. */
  isAmongSlowest(timeMs: number): boolean {
    return timeMs > (this.slowCalls[mostSlowCalls - 1]?.timeMs ?? 0);
  }

  addSlowCall(call: flotillapb.SlowCall): void {
    this.slowCalls.push(call);
    this.slowCalls.sort((one, other) => other.timeMs - one.timeMs).splice(mostSlowCalls);
  }
}
