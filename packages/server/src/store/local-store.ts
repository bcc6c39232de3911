import { flotillapb, type kvrpcpb, type raft_cmdpb } from '@flotilla/protocol';
import type { CommandResult, RaftStoreHandle } from '@flotilla/raftstore';
import { type Runtime, withOwnBytes } from '@flotilla/runtime';
import type { LeaderReads, TransactionStore } from '@flotilla/transaction/store';
import {
  type AdmissionController,
  admissionControllerOf,
  openAdmissionController,
  type WaitingSender,
} from '../admission/admission-controller.ts';
import { callInTurn, executeInTurn } from '../admission/admitted-calls.ts';
import { defaultServerConfig, type ServerConfig } from '../config.ts';
import { storeLoad } from '../load/load-call.ts';
import { createBackupCalls } from './backup-calls.ts';
import { readFeed } from './feed-calls.ts';
import { leaderReadsOf } from './leader-reads.ts';
import { createMachineCalls } from './machine-calls.ts';
import { ownAnswer, ownResult } from './own-answers.ts';
import type { LocalStream } from './served-streams.ts';
import { storeHandlers } from './store-handlers.ts';

/** The calls of a store for a client in the same process: what the server answers, without a connection. */
export interface LocalStoreCalls {
  readonly storeId: number;
  /** Only a store with transactions has these. */
  readonly leaderReads?: LeaderReads | undefined;
  /**
   * Answers a request of the method at `path`; `undefined` for a method that is not offered here.
   *
   * @throws {RequestError} as a rejection, with code `invalidArgument`, for input that is out of its limits.
   */
  call(path: string, request: unknown, sender?: WaitingSender): Promise<unknown> | undefined;
  /** Runs a command of the store itself; `hear` is called once, perhaps at once. */
  execute?(command: raft_cmdpb.RaftCmdRequest, hear: (result: CommandResult) => void, sender?: WaitingSender): void;
  /**
   * The stream that answers a request of the method at `path`; `undefined` for a method that is not offered here.
   *
   * @throws {RequestError} with code `invalidArgument` for input that is out of its limits.
   */
  stream(path: string, request: unknown): LocalStream<unknown> | undefined;
}

/**
 * Offers the raw calls of `store`, single and in batches, and the calls of its state machines, to clients of this
 * process. With `transactions`, which all callers of a store must share, it also offers transaction calls; with
 * `runtime`, backup calls.
 *
 * The bytes of every answer are copies, which the client may pass to its caller. The bytes of a request are handed over: the store
 * may keep them, and the client must not change them afterwards.
 *
 * The calls pass admission as those of one client. Only with `runtime` is an admission controller opened for a store that has none.
 */
export function createLocalStore(
  store: RaftStoreHandle,
  config: ServerConfig = defaultServerConfig,
  transactions?: TransactionStore,
  runtime?: Runtime,
): Required<LocalStoreCalls> & { noteRefusedCalls?(calls: number): void } {
  const admission = runtime === undefined ? admissionControllerOf(store) : openAdmissionController(store, runtime);
  const calls = callsOf(store, config, transactions, runtime, admission);
  return {
    storeId: calls.storeId,
    leaderReads: calls.leaderReads,
    call: (path, request, sender) => calls.call(path, request, sender)?.then((answer) => ownAnswer(path, answer)),
    execute: (command, hear, sender) => calls.execute(command, (result) => hear(ownResult(result)), sender),
    noteRefusedCalls: (count) => admission?.noteRefusedByClient(count, admission.describeOwnClient?.()),
    stream(path, request) {
      const stream = calls.stream(path, request);
      if (stream === undefined) return undefined;
      return {
        next: () => stream.next().then(withOwnBytes),
        get isCutOff() {
          return stream.isCutOff;
        },
        close: () => stream.close(),
      };
    },
  };
}

/**
 * The calls of `createLocalStore` without the copies and the admission controller, for the node's own servers, which only encode the
 * answers. An answer may hold bytes that the store still uses, or that other answers hold too.
 */
export function createStoreCalls(
  store: RaftStoreHandle,
  config: ServerConfig = defaultServerConfig,
  transactions?: TransactionStore,
  runtime?: Runtime,
): Required<LocalStoreCalls> {
  return callsOf(store, config, transactions, runtime, undefined);
}

function callsOf(
  store: RaftStoreHandle,
  config: ServerConfig,
  transactions: TransactionStore | undefined,
  runtime: Runtime | undefined,
  admission: AdmissionController | undefined,
): Required<LocalStoreCalls> {
  const handlers = storeHandlers(store, config, transactions);
  const backups = runtime === undefined ? undefined : createBackupCalls(store, runtime);
  const machines = createMachineCalls(store, config);
  const { Admin, Feeds, Machines } = flotillapb;
  const own = admission?.tenantOf(handlers, admission.describeOwnClient);
  const tenantOf = (sender?: WaitingSender) =>
    sender?.client === undefined ? own : admission?.tenantOf(sender.client, () => sender.clientInfo);
  const execute = (command: raft_cmdpb.RaftCmdRequest, hear: (result: CommandResult) => void): void => {
    if (store.submit === undefined) void store.execute(command).then(hear);
    else store.submit(command, hear);
  };
  return {
    storeId: store.storeId,
    leaderReads: transactions && leaderReadsOf(transactions, config, own),
    call(path, request, sender) {
      const handle = handlers.get(path);
      if (handle === undefined) {
        if (admission === undefined || path !== Admin.storeLoad.path) return backups?.call(path, request);
        return Promise.resolve(storeLoad(admission.ledger, request as flotillapb.StoreLoadRequest));
      }
      const tenant = tenantOf(sender);
      return tenant === undefined ? handle(request as never) : callInTurn(tenant, path, request, handle, sender);
    },
    execute:
      own === undefined
        ? execute
        : (command, hear, sender) => executeInTurn(tenantOf(sender) ?? own, command, execute, hear, sender),
    stream(path, request) {
      if (path === Feeds.readFeed.path)
        return transactions && readFeed(transactions, config, request as kvrpcpb.FeedRequest);
      if (path !== Machines.subscribe.path) return undefined;
      return machines.subscribe(request as flotillapb.MachineSubscribeRequest);
    },
  };
}
