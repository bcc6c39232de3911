import { type MethodDefinition, tinykvpb } from '@flotilla/protocol';
import type { RaftStoreHandle } from '@flotilla/raftstore';
import {
  type CallContext,
  type CallObserver,
  type GrpcService,
  serveClientStream,
  serveUnary,
  serveUnimplemented,
} from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import type { TransactionStore } from '@flotilla/transaction/store';
import type { Peer } from '../access/call-guard.ts';
import { connectedClient } from '../access/connected-client.ts';
import { senderOf } from '../access/sender.ts';
import { openAdmissionController } from '../admission/admission-controller.ts';
import { callInTurn } from '../admission/admitted-calls.ts';
import type { ServerConfig } from '../config.ts';
import { SnapshotService } from '../transport/snapshot-service.ts';
import { storeHandlers } from './store-handlers.ts';

/** The dependencies of a store's services. */
export interface TinyKvServiceOptions {
  readonly store: RaftStoreHandle;
  readonly config: ServerConfig;
  readonly runtime: Runtime;
  readonly observe?: CallObserver;
  /** The store's transactions, one object for all its services; without it they are not offered. */
  readonly transactions?: TransactionStore | undefined;
}

/** The context for the call handlers of one store. */
export function callContextOf({ store, config, runtime, observe = () => {} }: TinyKvServiceOptions): CallContext {
  return {
    clusterId: store.clusterId,
    logger: runtime.logger,
    maxRequestBytes: config.maxRequestBytes,
    nowMs: () => runtime.clock.monotonicMs(),
    observe,
  };
}

const noTransactions = 'transactions are not offered by this server; use the raw calls';
const noRaft = 'raft messages travel in frames, and not by gRPC; a node before release 0.8 has to be upgraded';
const noCoprocessor = 'the coprocessor is not offered by this server';

/** The service `tinykvpb.TinyKv` of one store. Raft messages do not come here, but by `createRaftProtocol`. */
export function createTinyKvService(options: TinyKvServiceOptions): GrpcService {
  const { store, config, runtime } = options;
  const { coprocessor, raft, snapshot, ...single } = tinykvpb.TinyKv;
  const context = callContextOf(options);
  const snapshots = new SnapshotService(store, runtime.timers, config.snapshotIdleTimeoutMs);
  return {
    methods: [
      ...serveStoreCalls(single, options).methods,
      serveUnimplemented(coprocessor, context, noCoprocessor),
      serveUnimplemented(raft, context, noRaft),
      serveClientStream(snapshot, context, (stream) => snapshots.receive(stream)),
    ],
    drain: () => snapshots.drain(),
  };
}

/** Serves methods, given by their names in a service, from the list of the store's handlers. Only those of transactions may be missing there. */
export function serveStoreCalls(service: object, options: TinyKvServiceOptions): GrpcService {
  const context = callContextOf(options);
  const handlers = storeHandlers(options.store, options.config, options.transactions);
  const admission = openAdmissionController(options.store, options.runtime);
  const methods = Object.values(service) as MethodDefinition<never, unknown>[];
  const serve = (method: MethodDefinition<never, unknown>) => {
    const handle = handlers.get(method.path);
    return handle === undefined
      ? serveUnimplemented(method, context, noTransactions)
      : serveUnary(method, context, (request, caller = {}) => {
          const tenant = admission.tenantOf(caller.connection ?? handlers, () =>
            connectedClient({
              address: (caller.connection as Peer | undefined)?.from,
              user: senderOf(request)?.boundUser,
            }),
          );
          return callInTurn(tenant, method.path, request, handle, caller);
        });
  };
  return { methods: methods.map(serve) };
}
