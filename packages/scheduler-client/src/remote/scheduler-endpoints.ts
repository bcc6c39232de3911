import type { schedulerpb } from '@flotilla/protocol';
import { isDialable } from '@flotilla/runtime';
import { memberAddress, memberAddresses } from '../member-address.ts';
import { SchedulerError } from '../scheduler-error.ts';

/** The member list as one process of the cluster reports it. */
export type MemberList = Pick<schedulerpb.GetMembersResponse, 'leader' | 'members'>;

/**
 * The addresses at which a client looks for the scheduler, and the one in use.
 *
 * The given addresses are never forgotten. Any process may add the addresses of members, but only the leader's list removes some,
 * because a member that was removed or cut off goes on reporting the list that it saw last.
 */
export class SchedulerEndpoints {
  readonly #given: readonly string[];
  #inRotation: readonly string[];
  /**
   * The address that a sole member advertises. The given address may be the only one that works from here, as behind a forwarded port,
   * so calls use the advertised address only after it has answered.
   */
  #advertised: string | undefined;
  #current: string;
  #turn = 0;
  #memberCount = 0;

  /** @throws {SchedulerError} with code `invalidArgument` when there is no endpoint, or one is not `host:port`. */
  constructor(given: readonly string[]) {
    if (given.length === 0) throw new SchedulerError('invalidArgument', 'endpoints: at least one is needed');
    for (const endpoint of given) {
      if (!isDialable(endpoint)) {
        throw new SchedulerError('invalidArgument', `endpoints: ${JSON.stringify(endpoint)} is not host:port`);
      }
    }
    this.#given = unique(given);
    this.#inRotation = this.#given;
    this.#current = given[0] as string;
  }

  /** The address that calls go to. */
  get current(): string {
    return this.#current;
  }

  /** The addresses that calls may go to, the current one first. */
  get all(): readonly string[] {
    return unique([this.#current, ...this.#inRotation]);
  }

  /** The addresses that a refresh of the member list may ask. */
  get candidates(): readonly string[] {
    return unique([...this.all, this.#advertised]);
  }

  /** Whether a call that fails has another address to go to. */
  get hasSeveral(): boolean {
    return this.#inRotation.length > 1;
  }

  /** The number of members in the latest list. */
  get memberCount(): number {
    return this.#memberCount;
  }

  /**
   * Leaves an address that failed: for the leader that it named, else for the next in turn. Changes nothing when that address was left
   * already, so that many failures of one address count once.
   */
  leave(failed: string, leader?: string): void {
    if (failed !== this.#current) return;
    this.#current = leader ?? this.#nextAfter(failed);
  }

  /** Sends calls to an address that has just answered. */
  use(address: string): void {
    this.#current = address;
    this.#inRotation = unique([...this.#inRotation, address]);
  }

  /** Records the list that the process at `source` reported. Returns whether that process is the leader. */
  learn(source: string, { leader, members }: MemberList): boolean {
    const addresses = memberAddresses(members);
    const isFromLeader = leader !== undefined && memberAddress(leader) === source;
    const kept = isFromLeader ? [source, ...this.#given] : this.#inRotation;
    this.#inRotation = unique(addresses.length > 1 ? [...addresses, ...kept] : kept);
    this.#advertised = addresses.length === 1 ? addresses[0] : undefined;
    this.#memberCount = addresses.length;
    return isFromLeader;
  }

  /** The turn does not depend on where a hint led. Otherwise a member that names a dead leader could be asked for ever. */
  #nextAfter(failed: string): string {
    const { length } = this.#inRotation;
    this.#turn = (this.#turn + 1) % length;
    if (this.#inRotation[this.#turn] === failed) this.#turn = (this.#turn + 1) % length;
    return this.#inRotation[this.#turn] as string;
  }
}

function unique(addresses: readonly (string | undefined)[]): string[] {
  return [...new Set(addresses)].filter((address) => address !== undefined);
}
