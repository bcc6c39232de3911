import { createHash } from 'node:crypto';
import type { Logger } from '@flotilla/runtime';
import type { Demand } from './rights.ts';

/** The kinds of audited events. */
export type AuditEvent = 'refusal' | 'login' | 'change of users' | 'order' | 'end of a connection';

/** The number of hex digits of a key's hash in the log. */
const hashDigits = 16;

/** Writes one log line for each audited event. Keys appear only as hashes. */
export class Audit {
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  note(event: AuditEvent, who: string, details: Readonly<Record<string, unknown>>): void {
    this.#logger[event === 'refusal' ? 'warn' : 'info'](`audit: ${event}`, { who, ...details });
  }
}

/** A key as the log has it. */
export function hashOfKey(key: Uint8Array): string {
  return createHash('sha256').update(key).digest('hex').slice(0, hashDigits);
}

/** The first key that a demand is for, as the log has it. */
export function hashOfDemand(demand: Demand): { readonly keyHash?: string } {
  return demand.type === 'keys' ? { keyHash: hashOfKey(demand.start) } : {};
}
