// Which replica can run a group, and when the group moves to a later version. Each replica tells the others the versions that its node has.
import { machinepb } from '@flotilla/protocol';
import type { MachineLeadership } from '@flotilla/raftstore';
import { type AnyMachineDefinition, versionsOf } from '../definition.ts';
import { refusal } from './answers.ts';
import type { GroupRecords } from './group-records.ts';

const { Note, Outcome } = machinepb;

/** The versions of a definition that one replica has, beside the version of its group. */
export class GroupVersions {
  readonly note: Uint8Array;
  readonly #records: GroupRecords;
  readonly #definitions: ReadonlyMap<number, AnyMachineDefinition>;
  readonly #latest: AnyMachineDefinition | undefined;
  readonly #own: readonly number[];

  constructor(definition: AnyMachineDefinition | undefined, records: GroupRecords) {
    this.#records = records;
    this.#latest = definition;
    this.#definitions = versionsOf(definition);
    this.#own = [...this.#definitions.keys()];
    this.note = Note.encode({ versions: this.#own });
  }

  /** The definition that runs the group, if this node has it. A new group begins with the latest. */
  get current(): AnyMachineDefinition | undefined {
    const { version } = this.#records.group;
    return version === 0 ? this.#latest : this.#definitions.get(version);
  }

  /** 2 for a replica that can run the group, 1 for one that can upgrade it, and otherwise 0. */
  fitnessOf(note: Uint8Array): number {
    return this.#fitness(Note.decode(note).versions);
  }

  /** The later version that all replicas have, if any. Those that lack the machine altogether do not count, and silent ones do. */
  next(leadership: MachineLeadership): number | undefined {
    const { version } = this.#records.group;
    if (version === 0 || (this.#own[0] ?? 0) <= version) return undefined;
    const others = [...versionsByStore(leadership).values()];
    const haveAll = (one: number): boolean => others.every((theirs) => theirs?.length === 0 || theirs?.includes(one));
    return this.#own.find((one) => one > version && haveAll(one));
  }

  /** The answer of a replica that cannot run the group. */
  refusal(leadership: MachineLeadership | undefined): machinepb.Answer {
    const { version } = this.#records.group;
    const wanted = version === 0 ? 'the machine' : `version ${version} of the machine`;
    const others = leadership === undefined ? undefined : [...versionsByStore(leadership)];
    if (others === undefined || others.some(([, theirs]) => theirs !== undefined && this.#fitness(theirs) === 2)) {
      return refusal(Outcome.Later, `the node that was asked lacks ${wanted}`);
    }
    const silent = others.find(([, theirs]) => theirs === undefined)?.[0];
    if (silent !== undefined)
      return refusal(Outcome.Later, `no replica that runs has ${wanted}, and store ${silent} is silent`);
    const all = [this.#own, ...others.map(([, theirs]) => theirs ?? [])].filter((theirs) => theirs.length > 0);
    if (all.length === 0) {
      return refusal(
        Outcome.Unusable,
        'no replica has the machine; pass it to open in machines, or to flotilla-node in --machines',
      );
    }
    const isUpgradeShared = all[0]?.some((one) => one > version && all.every((theirs) => theirs.includes(one)));
    if (isUpgradeShared !== true) {
      const found = [...new Set(all.flat())].join(', ');
      return refusal(
        Outcome.Unusable,
        `the state is of version ${version}, and the replicas have only version ${found}`,
      );
    }
    if (this.#records.journals.size === 0) return refusal(Outcome.Later, 'the machine is being upgraded');
    const cure = `give the new definition that of version ${version} as previous, or start and stop a node with version ${version} once`;
    return refusal(
      Outcome.Unusable,
      `the latest commands of version ${version} are in no snapshot, and no replica can run them; ${cure}`,
    );
  }

  #fitness(versions: readonly number[]): number {
    const { version } = this.#records.group;
    if (version === 0 ? versions.length > 0 : versions.includes(version)) return 2;
    return versions.some((one) => one > version) ? 1 : 0;
  }
}

function versionsByStore(leadership: MachineLeadership): Map<number, readonly number[] | undefined> {
  const notes = [...(leadership.memberNotes?.() ?? [])];
  return new Map(notes.map(([storeId, note]) => [storeId, note && Note.decode(note).versions]));
}
