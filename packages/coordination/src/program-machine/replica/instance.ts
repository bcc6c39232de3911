import { hash } from 'node:crypto';
import { inspect, types } from 'node:util';
import { machinepb } from '@flotilla/protocol';
import { copyBytes, unpooled } from '@flotilla/runtime';
import { decodeStructured } from '@flotilla/txn-format';
import type { AnyMachineDefinition, MachineContext } from '../definition.ts';
import { limits } from '../limits.ts';
import { answerOf, refusal, sizeOf, synchronously } from './answers.ts';
import type { StoredInstance } from './group-records.ts';
import { decodeState, encodeState } from './state-codec.ts';

const { Answer, LoggedCommand, Outcome, Snapshot } = machinepb;

/** The answers to the commands of one client for which that client may still wait. */
interface Session {
  time: number;
  floor: number;
  readonly receipts: Map<number, Uint8Array>;
}

/** One instance in memory. Invariant: it follows from the instance's snapshot, its journal and the definition. */
export class Instance {
  readonly #id: string;
  readonly #definition: AnyMachineDefinition;
  readonly #sessions = new Map<string, Session>();
  /** `undefined` before the first command, and after a deletion. */
  #state: object | undefined;

  /** @throws what `upgrade` throws. */
  constructor(id: string, definition: AnyMachineDefinition, { commands, snapshot, version }: StoredInstance) {
    this.#id = id;
    this.#definition = definition;
    const { sessions, state } = Snapshot.decode(snapshot);
    for (const { client, floor, receipts, time } of sessions) {
      // Views would keep the whole snapshot in memory.
      const own = receipts.map(({ answer, serial }) => [serial, copyBytes(answer)] as const);
      this.#sessions.set(client, { time, floor, receipts: new Map(own) });
    }
    if (state.length > 0) this.#state = decodeState(state);
    const { upgrade, version: own = 1 } = definition;
    if (this.#state !== undefined && version < own && upgrade !== undefined) {
      this.#state = storable(synchronously(() => upgrade(this.#state, version)) ?? this.#state);
    }
    for (const command of commands) this.run(LoggedCommand.decode(command));
  }

  /** Runs a request of the journal, unless it has run before, and returns the encoded answer. `afterEach` follows each command. */
  run(command: machinepb.LoggedCommand, afterEach?: () => void): Uint8Array {
    const { calls, client, floor, serial } = command.request as machinepb.Request;
    const session = this.#sessions.getOrInsertComputed(client, () => ({ time: 0, floor: 0, receipts: new Map() }));
    const { receipts } = session;
    session.time = command.time;
    if (floor > session.floor) {
      session.floor = floor;
      for (const earlier of receipts.keys()) {
        if (earlier >= floor) break;
        receipts.delete(earlier);
      }
    }
    if (serial < session.floor) return Answer.encode(refusal(Outcome.Stale, 'the caller has given the command up'));
    return receipts.getOrInsertComputed(serial, () => {
      const results: machinepb.Answer[] = [];
      let bytes = 0;
      for (const [place, call] of calls.entries()) {
        if (bytes >= limits.maxBatchResultBytes) break;
        const isRefused = call.refusal !== '';
        const result = isRefused
          ? refusal(Outcome.Invalid, call.refusal)
          : answerOf(() => this.#execute(call, command, place));
        results.push(result);
        bytes += sizeOf(result);
        afterEach?.();
      }
      return unpooled(Answer.encode(Answer.create({ outcome: Outcome.Done, results })));
    });
  }

  /** An instance that has had no command answers from the initial state. */
  query({ input, name }: machinepb.Call): machinepb.Answer {
    const { queries } = this.#definition;
    return answerOf(() =>
      this.#fenced(functionOf(queries, name).call(queries, this.#state ?? this.#initial(), decodeStructured(input))),
    );
  }

  /** Drops the receipts that have expired, and returns all else. @throws {TypeError} for a state that cannot be stored. */
  snapshot(isForgotten: (time: number) => boolean): machinepb.Snapshot {
    for (const [client, { time }] of this.#sessions) if (isForgotten(time)) this.#sessions.delete(client);
    const sessions = [...this.#sessions].map(([client, { floor, receipts, time }]) => ({
      ...{ client, time, floor },
      receipts: [...receipts].map(([serial, answer]) => ({ serial, answer })),
    }));
    return { state: this.#state === undefined ? new Uint8Array(0) : encodeState(this.#state), sessions };
  }

  #execute({ input, isDelete, name }: machinepb.Call, command: machinepb.LoggedCommand, place: number): unknown {
    if (isDelete) {
      const existed = this.#state !== undefined;
      this.#state = undefined;
      return existed;
    }
    const { commands } = this.#definition;
    const run = functionOf(commands, name);
    const decoded = decodeStructured(input);
    this.#state ??= storable(this.#initial());
    const context: MachineContext = { id: this.#id, time: command.time, random: randomOf(command, place) };
    return this.#fenced(run.call(commands, this.#state, decoded, context));
  }

  /** A function that has returned a promise runs on later, at no place in the log. The instance goes on with a copy that it cannot reach. */
  #fenced(result: unknown): unknown {
    if (!types.isPromise(result)) return result;
    try {
      this.#state &&= storable(this.#state);
    } catch {
      // A state that cannot be stored has no copy. The next snapshot reports it.
    }
    return result;
  }

  #initial(): object {
    return synchronously(() => this.#definition.initial(this.#id));
  }
}

/** The machine's own copy of a new state. So no two instances share an object that `initial` returns to both. */
function storable(state: unknown): object {
  if (typeof state === 'object' && state !== null) return decodeState(encodeState(state));
  throw new TypeError(`a state must be an object, which commands change in place; got ${inspect(state)}`);
}

function functionOf(functions: object | undefined, name: string): (...args: unknown[]) => unknown {
  if (functions !== undefined && Object.hasOwn(functions, name)) return Reflect.get(functions, name);
  throw new TypeError(`the definition has no function ${name}`);
}

/** Journals are run again by later releases, so these numbers are part of the stored format. */
function randomOf({ seed, sequence }: machinepb.LoggedCommand, place: number): () => number {
  let drawn = 0;
  return () =>
    Number(hash('sha256', `${seed} ${sequence} ${place} ${drawn++}`, 'buffer').readBigUInt64BE() >> 11n) / 2 ** 53;
}
