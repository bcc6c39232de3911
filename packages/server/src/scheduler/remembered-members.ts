import { isDialable, type Runtime, readCheckedFile, repeat, untilAborted, writeCheckedFile } from '@flotilla/runtime';
import type { SchedulerMember } from '@flotilla/scheduler';
import { memberAddresses } from '@flotilla/scheduler-client';
import type { SchedulerHost } from './scheduler-host.ts';

/** The latest time that a process gave up damaged data and got them anew from its cluster. */
export interface RenewalRecord {
  /** The number of renewals so far, this one included. */
  readonly count: number;
  /** Unix time in milliseconds. */
  readonly atMs: number;
  /** The damage, without any keys. */
  readonly reason: string;
}

/** What a process knows of the scheduler's members without the database of a member. */
export interface MembersRecord {
  /** The addresses of the members in other processes. */
  readonly addresses: readonly string[];
  readonly clusterId?: number | undefined;
  /** The member that runs in this process, if one does. */
  readonly memberId?: number | undefined;
  /** Whether the other voters are no majority without that member. */
  readonly isIndispensable?: boolean | undefined;
  /** Whether the member was removed from the scheduler, and files of its database may still be there. */
  readonly isDiscarding?: boolean | undefined;
  /** Whether a member has run in this process and was removed. Callers may still know the process by that member's own port. */
  readonly hadMember?: boolean | undefined;
  readonly renewal?: RenewalRecord | undefined;
  /** How far timestamps were ahead of the clock, if they were. `flotilla recover` needs it when no member's database is left. */
  readonly timestampLeadMs?: number | undefined;
}

/** How often the list of the process's own member is read, which costs no call. */
const lookEveryMs = 300;
/** How often other processes are asked while this one has no member that follows a leader. */
const askEveryMs = 5_000;

/**
 * The file `MEMBERS`. With it a start finds the cluster when the address that it was given is gone, or when the database of its own
 * member is lost.
 */
export class RememberedMembers {
  readonly #path: string;
  readonly #runtime: Runtime;
  #record: MembersRecord;
  /** The record on disk, as JSON; `undefined` until this object has written one. */
  #saved: string | undefined;
  #writing: Promise<unknown> = Promise.resolve();

  private constructor(path: string, runtime: Runtime, record: MembersRecord) {
    this.#path = path;
    this.#runtime = runtime;
    this.#record = record;
  }

  /** Reads the file. A file that is missing, or damaged like its copy, counts as empty. */
  static async open(path: string, runtime: Runtime): Promise<RememberedMembers> {
    const file = await readCheckedFile(path, parseAddressLines);
    if (file.type === 'damaged' || (file.type === 'read' && file.isFromCopy)) {
      runtime.logger.warn("the list of the scheduler's members is damaged or missing, and will be written again", {
        file: path,
      });
    }
    const record = file.type === 'read' ? (file.record as unknown as MembersRecord) : { addresses: [] };
    return new RememberedMembers(path, runtime, record);
  }

  get record(): MembersRecord {
    return this.#record;
  }

  /** The recorded addresses, with those that the host's member knows now, its own included. */
  addressesBeside({ member }: SchedulerHost): string[] {
    return [...this.#record.addresses, ...memberAddresses(member?.members ?? [])];
  }

  /** Changes the record durably, in the order of the calls. */
  update(changes: Partial<MembersRecord>): Promise<void> {
    const writing = this.#writing.then(() => this.#write(changes));
    this.#writing = writing.catch(() => {});
    return writing;
  }

  async #write(changes: Partial<MembersRecord>): Promise<void> {
    const record = { ...this.#record, ...changes };
    const text = JSON.stringify(record);
    if (text === this.#saved) return;
    await writeCheckedFile(this.#path, record);
    this.#record = record;
    this.#saved = text;
  }

  /** Keeps the record current until the returned function is called. A sole member at `givenAddress` needs no record. */
  follow(host: SchedulerHost, givenAddress?: string): () => Promise<void> {
    const closing = new AbortController();
    const following = this.#follow(host, givenAddress, closing.signal);
    return async () => {
      closing.abort(new Error('the process is closing'));
      await following;
    };
  }

  async #follow(host: SchedulerHost, givenAddress: string | undefined, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#runtime;
    let askAtMs = 0;
    let hasWarned = false;
    const look = async (): Promise<void> => {
      try {
        if (host.member?.isRemoved === false && host.member.leader !== undefined) {
          await this.update(recordOf(host.member));
        } else if (!signal.aborted && clock.monotonicMs() >= askAtMs) {
          askAtMs = clock.monotonicMs() + askEveryMs;
          await this.#askOthers(host, givenAddress, signal);
        }
      } catch (error) {
        if (signal.aborted || hasWarned) return;
        hasWarned = true;
        logger.warn("the addresses of the scheduler's members cannot be saved", { error });
      }
    };
    await repeat(this.#runtime, { pauseMs: lookEveryMs, signal }, look);
    // The members may have changed since the latest look.
    await look();
  }

  async #askOthers(host: SchedulerHost, givenAddress: string | undefined, signal: AbortSignal): Promise<void> {
    const known = await untilAborted(host.checkMembers(), signal);
    const addresses = memberAddresses(
      known?.members.filter(({ memberId }) => memberId !== host.member?.memberId) ?? [],
    );
    if (addresses.length === 0) return;
    const timestampLeadMs = known?.timestampLeadMs || undefined;
    if (addresses.join() === givenAddress && this.#record.addresses.length === 0 && timestampLeadMs === undefined)
      return;
    await this.update({ addresses, timestampLeadMs });
  }
}

function recordOf(own: SchedulerMember): MembersRecord {
  const { clusterId, memberId } = own;
  const voters = own.describeMembers().filter(({ isVoter }) => isVoter);
  return {
    addresses: memberAddresses(own.members.filter((member) => member.memberId !== memberId)),
    clusterId,
    memberId,
    timestampLeadMs: own.timestampLeadMs || undefined,
    isIndispensable: voters.length <= 2 && voters.some(({ member }) => member?.memberId === memberId),
  };
}

/** Earlier versions wrote one address on each line. */
function parseAddressLines(text: string): { readonly addresses: string[] } | undefined {
  const addresses = text.trimEnd().split('\n');
  return !text.includes('"') && addresses.every(isDialable) ? { addresses } : undefined;
}
