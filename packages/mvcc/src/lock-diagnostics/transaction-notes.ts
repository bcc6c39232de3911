import { keyText } from '@flotilla/region';
import { type ClientInfo, unknownClient } from '@flotilla/runtime';

/** The clients of at least so many of the latest transactions are known, and of at most twice as many. */
const clientsPerGeneration = 8_192;
/** A longer primary key is known by its beginning, which has the collection's name. */
const maxNameBytes = 256;
const maxAborted = 1_024;

/**
 * What a store knows of transactions beside their records: their clients, and operators' orders to end them. It serves only to explain, and
 * is only in memory. A new leader learns a transaction's client from the next heart-beat, so within a second.
 */
export class TransactionNotes {
  #clients = new Map<string, ClientInfo>();
  #formerClients = new Map<string, ClientInfo>();
  readonly #aborted = new Set<bigint>();

  /** Notes who has taken or renewed a lock. */
  noteClient(start: bigint, primary: Uint8Array, client: ClientInfo): void {
    if (client === unknownClient) return;
    this.#clients.set(nameOf(start, primary), client);
    if (this.#clients.size < clientsPerGeneration) return;
    this.#formerClients = this.#clients;
    this.#clients = new Map();
  }

  clientOf(start: bigint, primary: Uint8Array): ClientInfo | undefined {
    const name = nameOf(start, primary);
    return this.#clients.get(name) ?? this.#formerClients.get(name);
  }

  noteAbort(start: bigint): void {
    this.#aborted.add(start);
    const [oldest] = this.#aborted;
    if (this.#aborted.size > maxAborted) this.#aborted.delete(oldest as bigint);
  }

  /** Whether an operator has ordered the end of a transaction. It may have committed all the same. */
  isAbortOrdered(start: bigint): boolean {
    return this.#aborted.has(start);
  }
}

/** The primary key is part of the name, since any user can lock a key of their own under another transaction's start. */
function nameOf(start: bigint, primary: Uint8Array): string {
  return `${start} ${keyText(primary.length > maxNameBytes ? primary.subarray(0, maxNameBytes) : primary)}`;
}
