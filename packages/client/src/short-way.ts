import { asBuffer, type errorpb, flotillapb, kvrpcpb, raft_cmdpb, tinykvpb } from '@flotilla/protocol';
import type { CommandOutcome, CommandStream, PendingCommand } from './command-stream.ts';
import type { LocalStore } from './local-store.ts';
import type { CachedRegion } from './region-cache.ts';

const { CmdType } = raft_cmdpb;
const { CommandMethod } = flotillapb;

/** One operation on one key. */
export interface ShortOperation {
  readonly name: 'get' | 'put' | 'delete';
  readonly key: Uint8Array;
  /** The value of a put. */
  readonly value: Uint8Array | undefined;
}

/**
 * How an operation ended.
 *
 * - `done`: with the value that a get has found.
 * - `refused`: it certainly had no effect, and may be begun again.
 * - `unknown`: a write may have had an effect; `isLost` when the store itself may be gone.
 */
export type ShortOutcome =
  | { readonly type: 'done'; readonly value: Uint8Array | undefined }
  | { readonly type: 'refused' }
  | {
      readonly type: 'unknown';
      readonly isLost: boolean;
      readonly error?: errorpb.Error | undefined;
      readonly cause?: unknown;
    };

/** The fast path to a region's leader, which allocates for each operation only what the leader needs. */
export interface ShortWay {
  /** Begins an operation; `hear` is called once with how it ended, perhaps at once. Returns what `giveUp` takes. */
  begin(region: CachedRegion, operation: ShortOperation, hear: (outcome: ShortOutcome) => void): unknown;
  /** Waits no longer; answers whether the operation may have left this process. */
  giveUp(begun: unknown): boolean;
}

const done: ShortOutcome = { type: 'done', value: undefined };
const refused = { type: 'refused' } as const;

/** Caches a value for the most recently used region, which most operations go to. */
class LastRegion<Made> {
  readonly #make: (region: CachedRegion) => Made;
  #last: { readonly region: CachedRegion; readonly made: Made } | undefined;

  constructor(make: (region: CachedRegion) => Made) {
    this.#make = make;
  }

  of(region: CachedRegion): Made {
    if (this.#last?.region !== region) this.#last = { region, made: this.#make(region) };
    return this.#last.made;
  }
}

/** The fast path to a store in this process. */
export class LocalShortWay implements ShortWay {
  readonly #execute: NonNullable<LocalStore['execute']>;
  readonly #headers = new LastRegion(({ leader: peer, region: { id: regionId, regionEpoch } }) =>
    raft_cmdpb.RaftRequestHeader.create({ regionId, peer, regionEpoch }),
  );

  constructor(execute: NonNullable<LocalStore['execute']>) {
    this.#execute = execute;
  }

  begin(region: CachedRegion, operation: ShortOperation, hear: (outcome: ShortOutcome) => void): undefined {
    const command = { header: this.#headers.of(region), requests: [raftRequestOf(operation)], adminRequest: undefined };
    this.#execute(command, ({ response }) => {
      const error = response.header?.error;
      if (error !== undefined) hear(refusalOf(error));
      else if (operation.name === 'get') hear({ type: 'done', value: response.responses[0]?.get?.value });
      else hear(done);
    });
  }

  giveUp(): boolean {
    return true;
  }
}

/** The fast path to a remote store, over an open command stream. */
export class RemoteShortWay implements ShortWay {
  readonly #commands: Pick<CommandStream, 'begin' | 'giveUp'>;
  readonly #contexts = new LastRegion(({ leader: peer, region: { id: regionId, regionEpoch } }) =>
    kvrpcpb.Context.create({ regionId, peer, regionEpoch }),
  );

  constructor(commands: Pick<CommandStream, 'begin' | 'giveUp'>) {
    this.#commands = commands;
  }

  begin(
    region: CachedRegion,
    { key, name, value }: ShortOperation,
    hear: (outcome: ShortOutcome) => void,
  ): PendingCommand {
    const context = this.#contexts.of(region);
    if (name === 'get') {
      const request = kvrpcpb.RawGetRequest.encode({ context, key, cf: '' });
      return this.#commands.begin(CommandMethod.RawGet, request, (outcome) => hear(readOutcome(outcome)));
    }
    if (value === undefined) {
      const request = kvrpcpb.RawDeleteRequest.encode({ context, key, cf: '' });
      return this.#commands.begin(CommandMethod.RawDelete, request, (outcome) => hear(writeOutcome(outcome)));
    }
    const request = kvrpcpb.RawPutRequest.encode({ context, key, value, cf: '' });
    return this.#commands.begin(CommandMethod.RawPut, request, (outcome) => hear(writeOutcome(outcome)));
  }

  giveUp(begun: unknown): boolean {
    return this.#commands.giveUp(begun as PendingCommand) === true;
  }
}

function raftRequestOf({ key, name, value }: ShortOperation): raft_cmdpb.Request {
  const { create } = raft_cmdpb.Request;
  if (name === 'get') return create({ cmdType: CmdType.Get, get: { cf: '', key } });
  if (value === undefined) return create({ cmdType: CmdType.Delete, delete: { cf: '', key } });
  return create({ cmdType: CmdType.Put, put: { cf: '', key, value } });
}

function refusalOf(error: errorpb.Error): ShortOutcome {
  return error.outcomeUnknown === undefined ? refused : { type: 'unknown', isLost: false, error };
}

function readOutcome(outcome: CommandOutcome): ShortOutcome {
  const response = answerOf(outcome, tinykvpb.TinyKv.rawGet.responseDeserialize);
  if ('type' in response) return response;
  if (response.regionError !== undefined) return refusalOf(response.regionError);
  if (response.error !== '') return refused;
  return { type: 'done', value: response.notFound ? undefined : response.value };
}

function writeOutcome(outcome: CommandOutcome): ShortOutcome {
  // The answer to a write that succeeded has no fields.
  if (outcome !== 'unsupported' && outcome.type === 'answered' && outcome.response.length === 0) return done;
  const response = answerOf(outcome, tinykvpb.TinyKv.rawPut.responseDeserialize);
  if ('type' in response) return response;
  if (response.regionError !== undefined) return refusalOf(response.regionError);
  return response.error === '' ? done : refused;
}

/** The answer, or how the command ended without one. */
function answerOf<Response extends object>(
  outcome: CommandOutcome,
  decode: (bytes: Buffer) => Response,
): Response | Exclude<ShortOutcome, { type: 'done' }> {
  if (outcome === 'unsupported' || outcome.type === 'notSent' || outcome.type === 'refused') return refused;
  if (outcome.type === 'broken') return { type: 'unknown', isLost: true, cause: outcome.cause };
  try {
    return decode(asBuffer(outcome.response));
  } catch (cause) {
    return { type: 'unknown', isLost: true, cause };
  }
}
