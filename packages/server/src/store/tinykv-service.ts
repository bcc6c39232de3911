import { flotillapb, tinykvpb } from '@flotilla/protocol';
import type { RaftStoreHandle } from '@flotilla/raftstore';
import {
  type CallContext,
  type CallObserver,
  type GrpcService,
  serveClientStream,
  serveUnary,
  serveUnimplemented,
  undecoded,
} from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import type { TransactionStore } from '@flotilla/transaction/store';
import type { UntypedServiceImplementation } from '@grpc/grpc-js';
import type { ServerConfig } from '../config.ts';
import { createPeerService } from '../transport/peer-service.ts';
import { createRawService } from './raw-service.ts';
import { createTransactionCalls, type MethodsByName, tinyKvTransactionMethods } from './transaction-calls.ts';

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
const noCoprocessor = 'the coprocessor is not offered by this server';

/** The services `tinykvpb.TinyKv` and `flotillapb.RaftBatches` of one store, which drain together. */
export function createTinyKvService(options: TinyKvServiceOptions): GrpcService {
  const { store, config, runtime } = options;
  const { TinyKv } = tinykvpb;
  const context = callContextOf(options);
  const raw = createRawService(store, config);
  const peers = createPeerService(store, runtime.timers, config);
  const definition = Object.fromEntries(
    Object.entries(TinyKv).map(([name, method]) => [name, undecoded(method as never)]),
  );
  const { raftBatch } = flotillapb.RaftBatches;
  return {
    definition: { ...definition, raftBatch: undecoded(raftBatch) },
    implementation: {
      raftBatch: serveClientStream(raftBatch, context, (requests) => peers.receiveBatches(requests)),
      rawGet: serveUnary(TinyKv.rawGet, context, (request) => raw.get(request)),
      rawPut: serveUnary(TinyKv.rawPut, context, (request) => raw.put(request)),
      rawDelete: serveUnary(TinyKv.rawDelete, context, (request) => raw.delete(request)),
      rawScan: serveUnary(TinyKv.rawScan, context, (request) => raw.scan(request)),
      raft: serveClientStream(TinyKv.raft, context, (requests) => peers.receiveMessages(requests)),
      snapshot: serveClientStream(TinyKv.snapshot, context, (requests) => peers.receiveSnapshot(requests)),
      ...serveTransactions(tinyKvTransactionMethods, options, context),
      coprocessor: serveUnimplemented(TinyKv.coprocessor, context, noCoprocessor),
    },
    drain: () => peers.drain(),
  };
}

/** Methods of transactions as handlers of a service, by their names. */
export function serveTransactions(
  methods: MethodsByName,
  { config, transactions }: TinyKvServiceOptions,
  context: CallContext,
): UntypedServiceImplementation {
  const calls = transactions === undefined ? undefined : createTransactionCalls(transactions, config);
  const handlers = Object.entries(methods).map(([name, method]) => [
    name,
    calls === undefined
      ? serveUnimplemented(method, context, noTransactions)
      : serveUnary(method, context, (request) => calls(method.path, request) as Promise<unknown>),
  ]);
  return Object.fromEntries(handlers);
}
