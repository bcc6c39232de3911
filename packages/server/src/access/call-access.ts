import { flotillapb, healthpb, kvrpcpb, type MethodDefinition, schedulerpb, tinykvpb } from '@flotilla/protocol';
import { isSnapshotHold } from '@flotilla/region';
import type { Demand } from '@flotilla/security';
import { readsKeys, readsRange, writesKeys, writesRange, writesRaw } from './key-demand.ts';

/** The permission that a call requires of an identified caller. */
export type Access =
  /** The caller must be a node, because nodes' reports about themselves and their regions are trusted. */
  | 'node'
  /** No more than a certificate of the cluster. */
  | 'open'
  /** Each message of the stream is checked separately. */
  | 'each'
  /** The permission depends on the state machine call inside the message. */
  | 'machine'
  /** Any user of transactions may ask, but is not believed: see `lock-admission.ts`. */
  | 'resolution'
  /** The same, whatever is asked. */
  | Demand
  /** The permissions are derived from the request. */
  | ((request: never) => readonly Demand[]);

type AccessOf<Service> = Readonly<Record<keyof Service, Access>>;
type Method = MethodDefinition<unknown, unknown>;

const admin = { type: 'admin' } as const;
/** A call that changes the cluster requires an administrator and is audited. */
export const order: Demand = { type: 'admin' };
const monitor = { type: 'monitor' } as const;
/** Any user with a grant may look up regions and stores, because clients need them for routing. */
const membership = { type: 'membership' } as const;
/** Any client may hold its snapshots back from collection, and wait for the locks that it meets, whose primary key may lie anywhere. */
const transactions = { type: 'area', area: 'transactions' } as const;

const scheduler: AccessOf<typeof schedulerpb.Scheduler> = {
  ...{ bootstrap: 'node', allocID: 'node', putStore: 'node', updateGCSafePoint: 'node' },
  ...{ storeHeartbeat: 'node', regionHeartbeat: 'node', askSplit: 'node', reportSplit: 'node' },
  ...{ getMembers: membership, isBootstrapped: membership, getClusterConfig: membership, getGCSafePoint: membership },
  ...{ tso: membership, allocTimestamps: membership },
  ...{ getStore: membership, getAllStores: membership, getRegion: membership },
  ...{ getPrevRegion: membership, getRegionByID: membership, scanRegions: membership, getOperator: monitor },
  ...{ putClusterConfig: order, scatterRegion: order },
};

const tinyKv: AccessOf<typeof tinykvpb.TinyKv> = {
  ...{ raft: 'node', snapshot: 'node', coprocessor: admin },
  rawGet: ({ key }: Keyed) => readsKeys('raw', [key]),
  rawPut: (put: kvrpcpb.RawPutRequest) => (isSnapshotHold(put) ? [transactions] : writesKeys('raw', [put.key])),
  rawDelete: ({ key }: Keyed) => writesKeys('raw', [key]),
  rawScan: ({ endKey, forDelete, startKey }: Ranged & Pick<kvrpcpb.RawScanRequest, 'forDelete'>) => [
    ...readsRange('raw', startKey, endKey),
    ...(forDelete === true ? writesRange('raw', startKey, endKey) : []),
  ],
  kvGet: ({ key }: Keyed) => readsKeys('transactions', [key]),
  kvScan: ({ endKey, startKey }: Ranged) => readsRange('transactions', startKey, endKey),
  kvPrewrite: ({ mutations }: { readonly mutations: readonly Keyed[] }) => {
    return writesKeys(
      'transactions',
      mutations.map(({ key }) => key),
    );
  },
  kvCommit: ({ keys }: ManyKeyed) => writesKeys('transactions', keys),
  kvBatchRollback: ({ keys }: ManyKeyed) => writesKeys('transactions', keys),
  ...{ kvCheckTxnStatus: 'resolution', kvResolveLock: 'resolution' },
};

const additionalTransactions: AccessOf<typeof flotillapb.Transactions> = {
  kvTxnHeartBeat: ({ primaryLock }: { readonly primaryLock: Uint8Array }) => writesKeys('transactions', [primaryLock]),
  kvPessimisticLock: ({ keys, returnValues }: ManyKeyed & { readonly returnValues: boolean }) => [
    ...writesKeys('transactions', keys),
    ...(returnValues ? readsKeys('transactions', keys) : []),
  ],
  kvPessimisticRollback: ({ keys }: ManyKeyed) => writesKeys('transactions', keys),
  kvValidateReads: ({ keys, ranges }: ManyKeyed & { readonly ranges: readonly Ranged[] }) => [
    ...readsKeys('transactions', keys),
    ...ranges.flatMap(({ endKey, startKey }) => readsRange('transactions', startKey, endKey)),
  ],
  // The question rolls the transaction back on a key that is not locked.
  kvCheckSecondaryLocks: ({ keys }: ManyKeyed) => writesKeys('transactions', keys),
  ...{ kvAwaitUnlock: transactions, kvTxnWait: transactions },
  ...{ kvGc: admin, kvScanLocks: admin },
  // A failed condition and an increment tell the value.
  kvWriteEntry: ({ hasCondition, key, op }: kvrpcpb.WriteEntryRequest) => [
    ...writesKeys('transactions', [key]),
    ...(hasCondition || op === kvrpcpb.EntryOp.IncrementEntry ? readsKeys('transactions', [key]) : []),
  ],
  kvVisitEntries: ({ deletes, endKey, startKey }: kvrpcpb.VisitEntriesRequest) => [
    ...readsRange('transactions', startKey, endKey),
    ...(deletes ? writesRange('transactions', startKey, endKey) : []),
  ],
  kvReadChanges: ({ endKey, startKey }: Ranged) => readsRange('transactions', startKey, endKey),
  kvAwaitChange: ({ endKey, startKey }: Ranged) => readsRange('transactions', startKey, endKey),
};

const operators: AccessOf<typeof flotillapb.Operators> = {
  ...{ orderOperator: order, cancelOperator: order, changeStoreState: order },
  ...{ findOperator: monitor, listOperators: monitor, listRegions: monitor, listStores: monitor },
};

const scheduling: AccessOf<typeof flotillapb.Scheduling> = {
  ...{ changeScheduler: order, changeSettings: order, changeStore: order, inherit: order },
  ...{ listSchedulers: monitor, explain: monitor, listSettings: monitor },
};

const backups: AccessOf<typeof flotillapb.Backups> = {
  ...{ holdWrites: admin, takeCut: order, releaseWrites: admin, readCut: admin, endCut: admin },
};

const tables: readonly (readonly [service: object, access: Readonly<Record<string, Access>>])[] = [
  [schedulerpb.Scheduler, scheduler],
  [tinykvpb.TinyKv, tinyKv],
  [flotillapb.Transactions, additionalTransactions],
  [flotillapb.Operators, operators],
  [flotillapb.Scheduling, scheduling],
  [flotillapb.Backups, backups],
  accessTo(flotillapb.Members, {
    introduce: 'node',
    deliver: 'node',
    deliverWhole: 'node',
    addMember: 'node',
    listMembers: monitor,
    removeMember: order,
  }),
  accessTo(flotillapb.Admin, { storeStatus: monitor, regionHash: monitor, storeHistory: monitor }),
  accessTo(flotillapb.RaftBatches, { raftBatch: 'node' }),
  accessTo(flotillapb.RawBatch, { rawBatchWrite: writesRaw }),
  accessTo(flotillapb.Machines, { call: 'machine', subscribe: 'machine', follow: 'each' }),
  accessTo(flotillapb.Commands, { run: 'each' }),
  accessTo(healthpb.Health, { check: 'open' }),
];

/** A call's method definition and the permission that it requires. */
export interface GuardedCall {
  readonly method: Method;
  readonly access: Access;
}

/** Every call that a port may serve over gRPC, by its path. A call that is not here is allowed only to nodes. */
export const guardedCalls: ReadonlyMap<string, GuardedCall> = new Map(
  tables.flatMap(([service, access]) => {
    const methods = Object.entries(service) as [string, Method][];
    return methods.map(([name, method]) => [method.path, { method, access: access[name] ?? 'node' }] as const);
  }),
);

/** The paths of calls whose answers may have mebibytes, and which therefore count against a connection's budget. */
export const largeAnswers: ReadonlySet<string> = new Set(
  [
    ...[tinykvpb.TinyKv.rawGet, tinykvpb.TinyKv.rawScan, tinykvpb.TinyKv.kvGet, tinykvpb.TinyKv.kvScan],
    ...[flotillapb.Machines.call, flotillapb.Admin.storeStatus, flotillapb.Operators.listRegions],
    schedulerpb.Scheduler.scanRegions,
    flotillapb.Transactions.kvReadChanges,
  ].map(({ path }) => path),
);

/** The paths of calls that touch no data. Nodes begin with these, and operators need them, so they are served even without room for clients. */
export const aboutCluster: ReadonlySet<string> = new Set(
  [
    schedulerpb.Scheduler,
    flotillapb.Operators,
    flotillapb.Scheduling,
    flotillapb.Members,
    flotillapb.Admin,
    healthpb.Health,
  ]
    .flatMap((service): { readonly path: string }[] => Object.values(service))
    .map(({ path }) => path),
);

/** Pairs a service with its permissions. The compiler checks that every call has one. */
function accessTo<Service extends object>(service: Service, access: AccessOf<Service>) {
  return [service, access as Readonly<Record<string, Access>>] as const;
}

interface Keyed {
  readonly key: Uint8Array;
}
interface ManyKeyed {
  readonly keys: readonly Uint8Array[];
}
interface Ranged {
  readonly startKey: Uint8Array;
  readonly endKey: Uint8Array;
}
