import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import type { CallTime } from './call-time.ts';
import type { ClientDependencies } from './client-dependencies.ts';
import type { Admission, Contention } from './contention.ts';
import { type GroupAnswer, type Routable, without } from './region-requests.ts';
import { TransactionError, toTransactionError } from './transaction-error.ts';

interface WrittenKey extends Routable {
  readonly mutation: { readonly key: Uint8Array };
}

/** Keys of one region. */
type Group = readonly WrittenKey[];
type Groups = readonly Group[];

const { kvReserveKeys: method } = flotillapb.Transactions;

/** A transaction with more keys reserves none. */
export const maxReservedKeys = 64;

/**
 * Reserves the keys of one call of `transaction` at their leaders while its client meets many conflicts. The stores are asked one after
 * another in the order of their ids, so that these waits cannot deadlock. A run whose keys have changed meanwhile has a conflict before it
 * has written anything, and the next run has the keys to itself.
 */
export class Reservation {
  readonly #contention: Contention;
  readonly #deps: ClientDependencies;
  /** The keys that are reserved, and the reservation's name. */
  #held: readonly WrittenKey[] = [];
  #start = 0n;
  #admission: Admission | undefined;
  #endUnreserved: (() => void) | undefined;
  /** How many keys the latest run has written. */
  #keys = 0;
  #isWaitingForRun = false;
  #isCounted = false;

  constructor(contention: Contention, deps: ClientDependencies) {
    this.#contention = contention;
    this.#deps = deps;
    // A new client asks for the version beside its first timestamp, so that it knows at its first prewrite.
    deps.clusterVersion.allows('reservations');
  }

  /** Whether the client's transactions reserve their keys at present. */
  get isWanted(): boolean {
    return this.#contention.isHigh && this.#deps.clusterVersion.allows('reservations');
  }

  /** Whether the keys were reserved for a run that is to begin at once. Otherwise nothing stays reserved during the pause. */
  claimRun(): boolean {
    const isWaiting = this.#isWaitingForRun;
    this.#isWaitingForRun = false;
    if (!isWaiting) this.release();
    return isWaiting;
  }

  /** Resolves with the error that ends the run before its prewrite, if there is one. Returns `undefined` if nothing is to be waited for. */
  beforePrewrite(groups: Groups, start: bigint, time: CallTime): Promise<TransactionError | undefined> | undefined {
    const all = groups.flat();
    this.#keys = all.length;
    if (this.#held.length > 0) {
      // The prewrite ends the reservation of its keys.
      if (haveSameKeys(this.#held, all)) this.#held = [];
      else this.release();
      return undefined;
    }
    this.release();
    if (this.isWanted) return this.#reserve(all, groups, start, time);
    this.#endUnreserved = this.#contention.beginUnreserved(keysOf(all));
    if (this.#endUnreserved === undefined) this.#count(true);
    return undefined;
  }

  afterPrewrite(hasConflict: boolean): void {
    this.#count(hasConflict);
    this.#admission?.notePrewrite(hasConflict);
    this.release();
  }

  /** Gives up the keys that no prewrite has taken. Nobody waits for the answer, since a reservation ends by itself. */
  release(): void {
    this.#admission?.release();
    this.#admission = undefined;
    this.#endUnreserved?.();
    this.#endUnreserved = undefined;
    if (this.#held.length === 0) return;
    const { config, requests } = this.#deps;
    const startVersion = this.#start;
    const build = (items: Group, context: kvrpcpb.Context) =>
      kvrpcpb.ReserveKeysRequest.create({ context, keys: keysOf(items), startVersion, releases: true });
    const request = { name: 'release', method, build };
    requests.sendAll(this.#held, request, { timeoutMs: config.requestTimeoutMs }).catch(() => {});
    this.#held = [];
  }

  /** Only the first run counts, since later ones may have their keys reserved. */
  #count(hasConflict: boolean): void {
    if (!this.#isCounted) this.#contention.note(hasConflict, this.#keys);
    this.#isCounted = true;
  }

  /** A failure of a request leaves the rest to the prewrite. */
  async #reserve(all: Group, groups: Groups, start: bigint, time: CallTime): Promise<TransactionError | undefined> {
    const { maxWaitMs } = this.#deps;
    const waitMs = (): number => Math.floor(Math.min(maxWaitMs, time.waitLeftMs / 2));
    if (waitMs() === 0) return undefined;
    const admission = this.#contention.admit(keysOf(all));
    this.#admission = admission;
    try {
      await time.waitFor('other transactions of this client on contended keys', () => admission.granted);
    } catch (error) {
      return toTransactionError(error);
    }
    let conflict: TransactionError | undefined;
    let open = this.#inOrderOfStores(groups);
    this.#start = start;
    try {
      while (open.length > 0) {
        const { items, response } = await this.#askFirstStore(open, waitMs(), time);
        const key = items[response.changedKey - 1]?.mutation.key;
        if (key !== undefined) {
          const other = response.commitVersion;
          conflict ??= new TransactionError('conflict', 'another transaction was first with a key', { key, other });
        }
        // Without the reservation, the prewrite would have met the other transaction.
        if (response.hasWaited) this.#count(true);
        if (response.isReserved) open = remainderOf(open, items);
        else if (time.isTooLateToAsk || waitMs() === 0) {
          // A prewrite without its reservation would spoil those of others.
          conflict ??= new TransactionError('conflict', 'other transactions kept the keys reserved');
          break;
        }
      }
    } catch {
      // The prewrite meets the same failure, or does without the reservation.
    }
    if (conflict === undefined) return undefined;
    this.#held = without(all, open.flat());
    this.#isWaitingForRun = open.length === 0;
    this.#count(true);
    return conflict;
  }

  #inOrderOfStores(groups: Groups): Groups {
    const storeOf = ([first]: Group) => this.#deps.requests.leaderOf(first as WrittenKey)?.peer?.storeId ?? 0;
    const routable = groups.map((group) => ({ group, storeId: storeOf(group) }));
    return routable.sort((one, other) => one.storeId - other.storeId).map(({ group }) => group);
  }

  /** Asks the leader of the first group, also for the other groups that its store leads. */
  async #askFirstStore(
    [first, ...others]: Groups,
    waitMs: number,
    time: CallTime,
  ): Promise<GroupAnswer<WrittenKey, kvrpcpb.ReserveKeysResponse>> {
    const { requests } = this.#deps;
    let asked: WrittenKey[] = [];
    const build = (items: Group, context: kvrpcpb.Context): kvrpcpb.ReserveKeysRequest => {
      const further: kvrpcpb.RegionKeys[] = [];
      asked = [...items];
      for (const group of others) {
        const leader = requests.leaderOf(group[0] as WrittenKey);
        if (leader === undefined || leader.peer?.storeId !== context.peer?.storeId) continue;
        further.push({ context: leader, keys: keysOf(group) });
        asked.push(...group);
      }
      return { context, keys: keysOf(items), startVersion: this.#start, waitMs, releases: false, further };
    };
    const { response } = await requests.group(first as Group, { name: 'reserve', method, build }, time.options);
    return { items: asked, response };
  }
}

function keysOf(items: Group): Uint8Array[] {
  return items.map(({ mutation }) => mutation.key);
}

function remainderOf(groups: Groups, done: Group): Groups {
  return groups.map((group) => group.filter((item) => !done.includes(item))).filter(({ length }) => length > 0);
}

function haveSameKeys(some: readonly WrittenKey[], others: readonly WrittenKey[]): boolean {
  const isSame = ({ clusterKey }: WrittenKey, at: number) =>
    compareKeys(clusterKey, (others[at] as WrittenKey).clusterKey) === 0;
  return some.length === others.length && some.every(isSame);
}
