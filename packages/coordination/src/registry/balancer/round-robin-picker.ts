import { indexAfter, type Member, type MemberPicker } from './member.ts';

/** Picks each member in turn, by id, so that a member that comes or goes does not shift the turns of the others. */
export class RoundRobinPicker implements MemberPicker {
  #lastId = '';

  pick<M extends Member>(members: readonly M[]): M {
    const member = members[indexAfter(members, this.#lastId) % members.length] as M;
    this.#lastId = member.instance.instanceId;
    return member;
  }
}
