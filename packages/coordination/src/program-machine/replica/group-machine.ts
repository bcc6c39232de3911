import { hash } from 'node:crypto';
import { machinepb } from '@flotilla/protocol';
import type {
  MachineBatch,
  MachineLeadership,
  MachineSubscription,
  PreparedCall,
  RegionMachine,
  RegionMachineHost,
} from '@flotilla/raftstore';
import { nearestName } from '@flotilla/runtime';
import type { AnyMachineDefinition } from '../definition.ts';
import { limits } from '../limits.ts';
import { refusal, thrownOf } from './answers.ts';
import { GroupRecords } from './group-records.ts';
import { GroupUpkeep } from './group-upkeep.ts';
import { GroupVersions } from './group-versions.ts';
import { Instance } from './instance.ts';
import { LoadedInstances } from './loaded-instances.ts';
import { onlyAnswer, Watches } from './watches.ts';

const { Answer, Entry, GroupRecord, LoggedCommand, Outcome, Request, RequestType } = machinepb;

const done = Answer.create({ outcome: Outcome.Done });
const overtaken = refusal(Outcome.Later, 'the group has changed meanwhile');
const upgrading = refusal(Outcome.Later, 'the machine is being upgraded');
const stale = refusal(Outcome.Stale, 'the command is older than the receipts that are kept');

/** A program's mistake that no caller is told of. */
export interface InstanceWarning {
  /** `diverged`: this replica's state differed from the leader's. `unstorable`: the state holds what no snapshot can. */
  readonly type: 'diverged' | 'unstorable';
  readonly id: string;
  readonly reason: string;
}

/** What a group's replica is made of. */
export interface GroupOptions {
  readonly host: RegionMachineHost;
  /** The first key of the group. */
  readonly start: Uint8Array;
  /** `undefined` on a node that lacks the machine. */
  readonly definition: AnyMachineDefinition | undefined;
  readonly onWarning: (warning: InstanceWarning) => void;
}

/**
 * One replica of one group of a program's machine. It stores every command in the journal of its instance, and runs the command if its node
 * has the group's version of the definition. Clients send requests, and only the leader makes entries of the log from them.
 */
export class GroupMachine implements RegionMachine {
  readonly #options: GroupOptions;
  readonly #records: GroupRecords;
  readonly #versions: GroupVersions;
  readonly #instances: LoadedInstances;
  readonly #watches: Watches;
  readonly #upkeep: GroupUpkeep;
  /** What this replica's state was at the last mark of each instance whose snapshot is yet to come. */
  readonly #marks = new Map<string, { readonly position: number; readonly digest: Uint8Array | undefined }>();
  /** Whether a command has been proposed or applied since the last `beforeStop`. */
  #hasNews = false;

  constructor(options: GroupOptions) {
    const { definition, host, start } = options;
    const { clock } = host.runtime;
    this.#options = options;
    this.#records = new GroupRecords(start, host.reader, clock);
    this.#versions = new GroupVersions(definition, this.#records);
    this.#instances = new LoadedInstances(this.#records, clock);
    this.#watches = new Watches((request) => this.#query(request, undefined), clock);
    this.#upkeep = new GroupUpkeep(host, this.#records, this.#versions);
  }

  get note(): Uint8Array {
    return this.#versions.note;
  }

  fitnessOf(note: Uint8Array): number {
    return this.#versions.fitnessOf(note);
  }

  async load(): Promise<void> {
    await this.#records.load();
    this.#hasNews = this.#records.journals.size > 0;
  }

  prepare(payload: Uint8Array, leadership: MachineLeadership): PreparedCall {
    const term = this.#upkeep.termOf(payload);
    if (term !== undefined) return term === leadership.term ? { logged: payload } : { answer: this.#encode(overtaken) };
    const prepared = this.#prepare(Request.decode(payload), leadership);
    return 'outcome' in prepared
      ? { answer: this.#encode(prepared) }
      : { logged: Entry.encode(Entry.create(prepared)) };
  }

  apply(payload: Uint8Array, _index: number, batch: MachineBatch): Uint8Array {
    const { command, forget, mark, piece, touch, upgrade } = Entry.decode(payload);
    if (command !== undefined) return this.#applyCommand(command, batch);
    let hasEffect = true;
    if (touch !== undefined) this.#records.touch(touch, batch);
    else if (mark !== undefined) this.#mark(mark);
    else if (piece !== undefined) hasEffect = this.#storePiece(piece, batch);
    else if (forget !== undefined) {
      hasEffect = this.#records.forget(forget, batch);
      if (hasEffect) this.#instances.drop(forget.id);
    } else if (upgrade !== undefined) hasEffect = this.#upgrade(upgrade, batch);
    return this.#encode(hasEffect ? done : overtaken);
  }

  written(): void {}

  read(payload: Uint8Array, leadership: MachineLeadership | undefined): Uint8Array {
    // A backup reads with an empty payload, only to wait for the replica.
    if (payload.length === 0) return payload;
    if (leadership !== undefined) {
      this.#upkeep.considerUpgrade(leadership);
      if (this.#upkeep.isUpgrading(leadership)) return this.#encode(upgrading);
    }
    return this.#encode(this.#query(Request.decode(payload), leadership));
  }

  subscribe(payload: Uint8Array): MachineSubscription {
    const request = Request.decode(payload);
    if (request.sequence <= this.#records.group.sequence) return this.#watches.add(request);
    return onlyAnswer(refusal(Outcome.Later, 'the replica that was asked is behind'));
  }

  tick(leadership: MachineLeadership | undefined): void {
    this.#instances.tick();
    this.#watches.tick();
    if (leadership !== undefined) this.#upkeep.tick(leadership);
  }

  beforeStop(leadership: MachineLeadership, signal: AbortSignal): Promise<void> | undefined {
    const stopping = this.#upkeep.beforeStop(leadership, signal, this.#hasNews);
    this.#hasNews = false;
    return stopping;
  }

  close(): void {
    this.#instances.clear();
  }

  #prepare(request: machinepb.Request, leadership: MachineLeadership): machinepb.Answer | Partial<machinepb.Entry> {
    const { group } = this.#records;
    const { clock, random } = this.#options.host.runtime;
    const time = Math.floor(clock.wallMs());
    const isRecentEnough = !request.isForCommand || time - group.time < limits.recentMs;
    if (request.type === RequestType.Describe && group.groups > 0 && isRecentEnough) return done;
    this.#upkeep.considerUpgrade(leadership);
    if (this.#upkeep.isUpgrading(leadership)) return upgrading;
    if (this.#upkeep.isStopping(leadership)) return refusal(Outcome.Later, 'the leader is stopping');
    const definition = this.#versions.current;
    if (definition === undefined) return this.#versions.refusal(leadership);
    const { groups = 1, version = 1 } = definition;
    if (request.type === RequestType.Describe) return { touch: GroupRecord.create({ groups, time, version }) };
    const flaw = flawOf(request, RequestType.Commands, limits.maxBatchCommands);
    if (flaw !== undefined) return refusal(Outcome.Invalid, flaw);
    if (group.version === 0 || this.#records.isForgotten(request.since)) return stale;
    const instance = this.#instances.get(request.id, definition);
    if (typeof instance === 'string') return refusal(Outcome.Unusable, instance);
    this.#hasNews = true;
    const calls = request.calls.map((call) => ({
      ...call,
      refusal: call.isDelete ? '' : lackOf(call, 'command', definition),
    }));
    return {
      command: LoggedCommand.create({
        request: { ...request, calls },
        time,
        seed: random.integer(0, 2 ** 48),
        version,
      }),
    };
  }

  #applyCommand(logged: machinepb.LoggedCommand, batch: MachineBatch): Uint8Array {
    const { id, since } = logged.request as machinepb.Request;
    if (logged.version !== this.#records.group.version) return this.#encode(overtaken);
    if (this.#records.isForgotten(since)) return this.#encode(stale);
    this.#hasNews = true;
    const definition = this.#versions.current;
    // A load runs the journal, which must not have this command yet.
    const instance = definition && this.#instances.get(id, definition);
    const command = this.#records.append(id, logged, batch);
    if (!(instance instanceof Instance))
      return this.#encode(refusal(Outcome.Unknown, instance ?? 'the node lacks the machine'));
    // Two messages in a row are read as one with the fields of both.
    return Buffer.concat([instance.run(command, () => this.#watches.changed(id)), this.#encode(Answer.create())]);
  }

  #query(request: machinepb.Request, leadership: MachineLeadership | undefined): machinepb.Answer {
    const definition = this.#versions.current;
    if (definition === undefined) return this.#versions.refusal(leadership);
    const call = request.calls[0] as machinepb.Call;
    const flaw = flawOf(request, RequestType.Query, 1) ?? lackOf(call, 'query', definition);
    if (flaw !== '') return refusal(Outcome.Invalid, flaw);
    // What is loaded for a group without a version would outlast the choice of one.
    const instance = this.#instances.get(request.id, definition);
    if (this.#records.group.version === 0) this.#instances.drop(request.id);
    return typeof instance === 'string' ? refusal(Outcome.Unusable, instance) : instance.query(call);
  }

  #mark(id: string): void {
    const definition = this.#versions.current;
    const position = this.#records.positionOf(id);
    if (definition === undefined || position === undefined) return;
    const instance = this.#instances.get(id, definition);
    try {
      if (typeof instance === 'string') throw instance;
      const snapshot = instance.snapshot((time) => this.#records.isForgotten(time));
      const digest = hash('sha256', snapshot.state, 'buffer');
      this.#marks.set(id, { position, digest });
      this.#upkeep.marked(id, { position, snapshot, digest });
    } catch (error) {
      this.#marks.set(id, { position, digest: undefined });
      if (!this.#upkeep.marked(id, undefined)) return;
      this.#options.onWarning({ type: 'unstorable', id, reason: thrownOf(error).message });
    }
  }

  #storePiece(piece: machinepb.SnapshotPiece, batch: MachineBatch): boolean {
    if (!this.#records.storePiece(piece, batch)) return false;
    const { digest, id, isLast, position } = piece;
    const own = isLast ? this.#marks.get(id) : undefined;
    if (own === undefined) return true;
    this.#marks.delete(id);
    if (own.position !== position || (own.digest !== undefined && Buffer.compare(own.digest, digest) === 0))
      return true;
    this.#instances.drop(id);
    this.#watches.changed(id);
    const reason = "this replica's state differed from the leader's";
    this.#options.onWarning({ type: 'diverged', id, reason });
    return true;
  }

  #upgrade(version: number, batch: MachineBatch): boolean {
    if (!this.#records.upgrade(version, batch)) return false;
    this.#instances.clear();
    this.#watches.allChanged();
    this.#options.host.runtime.logger.info('a machine is upgraded', { regionId: this.#options.host.regionId, version });
    return true;
  }

  #encode(answer: machinepb.Answer): Uint8Array {
    return Answer.encode({ ...answer, group: this.#records.group });
  }
}

function flawOf(
  { calls, client, id, type }: machinepb.Request,
  expected: machinepb.RequestType,
  maxCalls: number,
): string | undefined {
  if (type !== expected || calls.length === 0 || calls.length > maxCalls) return 'the request is malformed';
  const inputBytes = calls.reduce((sum, { input }) => sum + input.length, 0);
  const isTooLarge = Math.max(id.length, client.length) > limits.maxIdBytes || inputBytes > limits.maxInputBytes;
  return id === '' || isTooLarge ? 'the id or the input is out of its limits' : undefined;
}

/** Says that the definition lacks the function of a call; empty if it has that. */
function lackOf({ name }: machinepb.Call, what: 'command' | 'query', definition: AnyMachineDefinition): string {
  const functions = (what === 'query' ? definition.queries : definition.commands) ?? {};
  if (Object.hasOwn(functions, name)) return '';
  const names = Object.keys(functions);
  const meant = nearestName(name.slice(0, 100), names);
  const advice = meant === undefined ? `it has ${names.join(', ') || 'none'}` : `did you mean ${meant}?`;
  return `version ${definition.version ?? 1} of the machine has no such ${what}; ${advice}`;
}
