import type { Engine, WriteBatch } from '@flotilla/engine';
import type { schedulerpb } from '@flotilla/protocol';
import type { ConfChange } from '@flotilla/raft';
import { layoutKeys, memberRange } from '../data-layout.ts';
import { decodeMember, encodeMember } from './member-record.ts';

/** The members and their addresses, as recorded in the state. A membership change carries the records of the joining members. */
export class MemberTable {
  readonly #members = new Map<number, schedulerpb.Member>();

  /** Loads the members from the state. @throws {SchedulerDataError} with code `schedulerDataCorrupted`. */
  async load(engine: Engine): Promise<void> {
    const records = await engine.scan(memberRange);
    // In one go: whoever looks meanwhile must not believe that there are no members.
    this.#members.clear();
    for (const { value } of records) {
      const member = decodeMember(value);
      this.#members.set(member.memberId, member);
    }
  }

  get(memberId: number): schedulerpb.Member | undefined {
    return this.#members.get(memberId);
  }

  /** Every member by rising id. */
  all(): schedulerpb.Member[] {
    return [...this.#members.values()].sort((left, right) => left.memberId - right.memberId);
  }

  /** Follows a change of membership that is being applied, and adds what it changes of the state to `batch`. */
  apply({ context, steps }: ConfChange, batch: WriteBatch): void {
    if (context.length > 0) {
      const member = decodeMember(context);
      this.#members.set(member.memberId, member);
      batch.put(layoutKeys.member(member.memberId), encodeMember(member));
    }
    for (const { kind, nodeId } of steps) {
      if (kind !== 'remove') continue;
      this.#members.delete(nodeId);
      batch.delete(layoutKeys.member(nodeId));
    }
  }
}
