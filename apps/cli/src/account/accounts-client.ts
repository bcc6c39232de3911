import type { CodedMethod } from '@flotilla/protocol';
import { askByAnyRoute } from '@flotilla/rpc/client';
import type { Runtime } from '@flotilla/runtime';
import { GrpcSchedulerClient } from '@flotilla/scheduler-client';
import { type CommandContext, CommandError } from '../command-context.ts';
import { type ExitCode, exitCode } from '../exit-code.ts';
import { type CallFailure, callOnce, type Outcome } from './call-once.ts';
import { logIn } from './log-in.ts';

const grpcCode = {
  invalidArgument: 3,
  permissionDenied: 7,
  failedPrecondition: 9,
  unavailable: 14,
  unauthenticated: 16,
};

/** The exit code for each gRPC status. */
const exitCodes: ReadonlyMap<number, ExitCode> = new Map([
  [grpcCode.invalidArgument, exitCode.badData],
  [grpcCode.permissionDenied, exitCode.notPermitted],
  [grpcCode.failedPrecondition, exitCode.notDone],
  [grpcCode.unavailable, exitCode.unavailable],
  [grpcCode.unauthenticated, exitCode.notPermitted],
]);

/** Hints, by etcd's error message. */
const hints: ReadonlyMap<string, string> = new Map([
  [
    'root user does not exist',
    '`flotilla user add root` and `flotilla user grant root root` make the one who can always mend things',
  ],
  ['root user does not have root role', '`flotilla user grant root root` gives it'],
  ['role name not found', '`flotilla role add NAME` makes a role, `flotilla role list` shows all'],
  ['user name not found', '`flotilla user add NAME` makes a user, `flotilla user list` shows all'],
]);

/** Calls etcd's service `Auth` of any node: users and roles are those of etcd's clients too. */
export class AccountsClient {
  readonly #addresses: readonly string[];
  readonly #timeoutMs: number;
  readonly #runtime: Runtime;
  /** Without certificates, this login token alone identifies the caller. */
  readonly #login: string | undefined;

  private constructor(addresses: readonly string[], timeoutMs: number, runtime: Runtime, login: string | undefined) {
    this.#addresses = addresses;
    this.#timeoutMs = timeoutMs;
    this.#runtime = runtime;
    this.#login = login;
  }

  /** Finds the nodes of the cluster. @throws {SchedulerError} */
  static async connect(context: CommandContext): Promise<AccountsClient> {
    const { interrupt: signal, options } = context;
    const { scheduler, timeoutMs } = options;
    const runtime = await context.linked();
    const config = { connectTimeoutMs: timeoutMs, requestTimeoutMs: timeoutMs };
    const client = await GrpcSchedulerClient.connect({ endpoints: scheduler.split(','), runtime, config, signal });
    const { certs, user } = options;
    const login =
      certs === undefined && user !== undefined ? await logIn(user, options, runtime, context.terminal) : undefined;
    try {
      const stores = await client.getAllStores(signal);
      const addresses = stores.map(({ address }) => address).filter((address) => address !== '');
      return new AccountsClient(addresses, timeoutMs, runtime, login);
    } finally {
      await client.close();
    }
  }

  /** The answer of the first node that can be reached. @throws {CommandError} with what the cluster says. */
  async call<Request, Response>(method: CodedMethod<Request, Response>, request: Partial<Request>): Promise<Response> {
    let failure: CallFailure | undefined;
    for (const address of this.#addresses) {
      const options = { timeoutMs: this.#timeoutMs, login: this.#login };
      const ask = () => callOnce(address, this.#runtime, method, method.request.create(request), options);
      const outcome = await askByAnyRoute({ address, ask, isAnswer }, this.#runtime);
      if ('response' in outcome) return outcome.response;
      failure = outcome.failure;
      if (isAnswer(outcome)) break;
    }
    throw errorOf(failure);
  }
}

function isAnswer(outcome: Outcome<unknown>): boolean {
  return 'response' in outcome || outcome.failure.code !== grpcCode.unavailable;
}

function errorOf(failure: CallFailure | undefined): CommandError {
  if (failure === undefined) return new CommandError('the cluster has no node yet', exitCode.unavailable);
  const message = failure.details.replace(/^etcdserver: /, '');
  const hint = hints.get(message);
  const code = exitCodes.get(failure.code) ?? exitCode.unavailable;
  return new CommandError(message, code, { cause: failure, ...(hint === undefined ? {} : { hint }) });
}
