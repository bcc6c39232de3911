import { coordinationpb, type etcdserverpb } from '@flotilla/protocol';
import type { Call } from '@flotilla/rpc/server';
import type { AccountChanges } from './account-changes.ts';
import type { CallerTokens } from './caller-tokens.ts';
import type { MachineAccess } from './machine-access.ts';
import { decodeAnswer } from './machine-answer.ts';
import type { ResponseHeaders } from './response-header.ts';

/** The dependencies that all services share. */
export interface ServiceContext {
  readonly accountChanges: AccountChanges;
  readonly machine: MachineAccess;
  readonly headers: ResponseHeaders;
  readonly tokens: CallerTokens;
}

type Command = Omit<coordinationpb.Command, 'caller'>;
type Query = Omit<coordinationpb.Query, 'caller'>;
type Answer = coordinationpb.Answer;

const readers = {
  anyone: 'read',
  leader: 'readFromLeader',
  survivor: 'readLastKnown',
  dumper: 'readBeforeDump',
} as const;

/** Calls of the machine in decoded messages, in the name of whoever calls. Each is refused with an `EtcdError`. */
export class MachineCalls {
  readonly #context: ServiceContext;

  constructor(context: ServiceContext) {
    this.#context = context;
  }

  /** Logs a command and returns the field `answer` of the answer. */
  async command<Name extends keyof Answer>(
    call: Call,
    command: Partial<Command>,
    answer: Name,
  ): Promise<NonNullable<Answer[Name]>> {
    const caller = decodeCaller(await this.#context.tokens.callerOf(call));
    const payload = coordinationpb.Command.encode(coordinationpb.Command.create({ ...command, caller }));
    return decodeAnswer(await this.#context.machine.write(payload, call))[answer] as NonNullable<Answer[Name]>;
  }

  /** Asks a query and returns the field `answer` of the answer. With `survivor` and `dumper`, this store's replica answers alone if it is cut off. */
  async query<Name extends keyof Answer>(
    call: Call,
    query: Partial<Query>,
    answer: Name,
    who: keyof typeof readers = 'anyone',
  ): Promise<NonNullable<Answer[Name]>> {
    const { machine } = this.#context;
    const payload = await this.encodeQuery(call, query);
    return decodeAnswer(await machine[readers[who]](payload, call))[answer] as NonNullable<Answer[Name]>;
  }

  /** The query with its caller. */
  async encodeQuery(call: Call, query: Partial<Query>): Promise<Uint8Array> {
    const caller = decodeCaller(await this.#context.tokens.callerOf(call));
    return coordinationpb.Query.encode(coordinationpb.Query.create({ ...query, caller }));
  }

  /** The header of an answer, completed. */
  headerOf(answer: { readonly header: etcdserverpb.ResponseHeader | undefined }): etcdserverpb.ResponseHeader {
    return this.#context.headers.of(answer.header?.revision);
  }
}

function decodeCaller(bytes: Uint8Array | undefined): coordinationpb.Caller | undefined {
  return bytes === undefined ? undefined : coordinationpb.Caller.decode(bytes);
}
