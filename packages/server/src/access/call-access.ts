// Every call that a port serves: who may make it, and a rule for each field of its request. A call or a field without a rule does not compile.
import { flotillapb, healthpb, type MethodDefinition, schedulerpb, tinykvpb } from '@flotilla/protocol';
import type { Demand } from '@flotilla/security';
import { batchReadFields } from './batch-read-fields.ts';
import { clusterFields as cluster } from './cluster-fields.ts';
import { boundedByHandler, type Fields, type MessageRule, message } from './field-rules.ts';
import { nearbyFields } from './nearby-fields.ts';
import { pageFields } from './page-fields.ts';
import * as store from './store-fields.ts';
import { transactionFields as transaction } from './transaction-fields.ts';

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
  /** The rules of the request's fields name the permissions. */
  | 'fields'
  /** The same, whatever is asked. */
  | Demand;

/** Who may make a call, and what its request may hold. */
interface CallRules<Request> {
  readonly access: Access;
  readonly fields: MessageRule<Request>;
  /** Whether the guard checks the bounds. A store's handlers check them themselves, because callers in the same process pass no guard. */
  readonly isBoundedByGuard: boolean;
}

/** Only a call of nodes needs no rules for its fields. */
type RulesOf<Service> = {
  readonly [Name in keyof Service]: Service[Name] extends MethodDefinition<infer Request, infer _Response>
    ? 'node' | CallRules<Request>
    : never;
};

type Method = MethodDefinition<unknown, unknown>;

const admin = { type: 'admin' } as const;
/** A call that changes the cluster requires an administrator and is audited. */
export const order: Demand = { type: 'admin' };
const monitor = { type: 'monitor' } as const;
/** Any user with a grant may look up regions and stores, because clients need them for routing. */
const membership = { type: 'membership' } as const;

const { headerOnly, ofBackupSnapshot, ofOperator, ofRegion } = cluster;

const tables = [
  rulesOf(schedulerpb.Scheduler, {
    ...{ bootstrap: 'node', allocID: 'node', putStore: 'node', roster: 'node' },
    ...{ storeHeartbeat: 'node', regionHeartbeat: 'node', askSplit: 'node', reportSplit: 'node' },
    getMembers: call(membership, headerOnly),
    isBootstrapped: call(membership, headerOnly),
    getClusterConfig: call(membership, headerOnly),
    getGCSafePoint: call(membership, headerOnly),
    tso: call(membership, cluster.timestamps),
    allocTimestamps: call(membership, cluster.timestamps),
    getStore: call(membership, cluster.ofStore),
    getAllStores: call(membership, cluster.getAllStores),
    getRegion: call(membership, cluster.getRegion),
    getPrevRegion: call(membership, cluster.getRegion),
    getRegionByID: call(membership, ofRegion),
    scanRegions: call(membership, cluster.scanRegions),
    getOperator: call(monitor, ofRegion),
    putClusterConfig: call(order, cluster.putClusterConfig),
    // A restore ends the history of the former cluster.
    updateGCSafePoint: call(admin, cluster.updateSafePoint),
    scatterRegion: call(order, cluster.scatterRegion),
  }),
  rulesOf(tinykvpb.TinyKv, {
    // The coprocessor is not offered.
    ...{ raft: 'node', snapshot: 'node', coprocessor: 'node' },
    rawGet: storeCall(store.rawGet),
    rawPut: storeCall(store.rawPut),
    rawDelete: storeCall(store.rawDelete),
    rawScan: storeCall(store.rawScan),
    kvGet: storeCall(transaction.get),
    kvScan: storeCall(transaction.scan),
    kvPrewrite: storeCall(transaction.prewrite),
    kvCommit: storeCall(transaction.commit),
    kvBatchRollback: storeCall(transaction.batchRollback),
    kvCheckTxnStatus: storeCall(transaction.checkTxnStatus),
    kvResolveLock: storeCall(transaction.resolveLock),
  }),
  rulesOf(flotillapb.Transactions, {
    kvTxnHeartBeat: storeCall(transaction.heartBeat),
    kvPessimisticLock: storeCall(transaction.pessimisticLock),
    kvPessimisticRollback: storeCall(transaction.pessimisticRollback),
    kvValidateReads: storeCall(transaction.validateReads),
    kvCheckSecondaryLocks: storeCall(transaction.checkSecondaryLocks),
    kvAwaitUnlock: storeCall(transaction.awaitUnlock),
    kvClaimKeys: storeCall(transaction.claimKeys),
    kvTxnWait: storeCall(transaction.txnWait),
    kvGc: storeCall(transaction.gc, admin),
    kvScanLocks: storeCall(transaction.scanLocks, admin),
    kvWriteEntry: storeCall(transaction.writeEntry),
    kvFenceEntries: storeCall(transaction.fenceEntries),
    kvReadNearby: storeCall(nearbyFields.read),
    kvBatchRead: storeCall(batchReadFields),
    kvPass: storeCall(transaction.pushdownScan),
    kvWatermark: storeCall(nearbyFields.watermark, 'node'),
    kvReadClock: storeCall(transaction.readClock),
    kvVisitEntries: storeCall(transaction.visitEntries),
    kvClearEntries: storeCall(pageFields.clearEntries),
    kvFillRows: storeCall(pageFields.fillRows),
    kvRemoveRows: storeCall(pageFields.removeRows, admin),
    kvEstimateSizes: storeCall(transaction.estimateSizes),
    kvReadChanges: storeCall(transaction.readChanges),
    kvAwaitChange: storeCall(transaction.awaitChange),
    kvSteerFeed: storeCall(transaction.steerFeed),
  }),
  rulesOf(flotillapb.Commits, {
    readCommits: storeCall(transaction.readCommits, admin),
    readRawChanges: storeCall(transaction.readRawChanges, admin),
    surveyCommits: storeCall(transaction.surveyCommits, admin),
  }),
  rulesOf(flotillapb.Purges, {
    preparePurge: storeCall(transaction.preparePurge, order),
    purgeRegion: storeCall(transaction.purgeRegion, admin),
    purgeFiles: storeCall(transaction.purgeFiles, admin),
  }),
  rulesOf(flotillapb.Holders, {
    listHolders: storeCall(transaction.listHolders),
    announceAbort: storeCall(transaction.announceAbort, order),
  }),
  rulesOf(flotillapb.Archives, {
    startArchive: call(order, cluster.startArchive),
    stopArchive: call(order, cluster.ofArchive),
    flushArchive: call(admin, cluster.ofArchive),
    getArchive: call(monitor, cluster.ofArchive),
    probeArchive: 'node',
  }),
  rulesOf(flotillapb.Feeds, { readFeed: storeCall(transaction.readFeed) }),
  rulesOf(flotillapb.RawBatch, { rawBatchWrite: storeCall(store.rawBatchWrite) }),
  rulesOf(flotillapb.Machines, {
    call: storeCall(store.machineCall, 'machine'),
    subscribe: storeCall<flotillapb.MachineSubscribeRequest>(store.machineSubscribe, 'machine'),
    follow: storeCall(store.followBatch, 'each'),
  }),
  rulesOf(flotillapb.Commands, { run: storeCall(store.commandBatch, 'each') }),
  rulesOf(flotillapb.Operators, {
    orderOperator: call(order, cluster.orderOperator),
    cancelOperator: call(order, ofOperator),
    changeStoreState: call(order, cluster.changeStoreState),
    findOperator: call(monitor, ofOperator),
    listOperators: call(monitor, headerOnly),
    listRegions: call(monitor, cluster.listRegions),
    listStores: call(monitor, headerOnly),
  }),
  rulesOf(flotillapb.Scheduling, {
    changeScheduler: call(order, cluster.changeScheduler),
    changeSettings: call(order, cluster.changeSettings),
    changeStore: call(order, cluster.changeStore),
    inherit: call(order, cluster.inherit),
    listSchedulers: call(monitor, headerOnly),
    explain: call(monitor, cluster.explain),
    listSettings: call(monitor, headerOnly),
  }),
  rulesOf(flotillapb.Backups, {
    holdWrites: call(admin, cluster.holdWrites),
    takeCut: call(order, cluster.takeCut),
    releaseWrites: call(admin, ofBackupSnapshot),
    readCut: call(admin, cluster.readCut),
    endCut: call(admin, ofBackupSnapshot),
  }),
  rulesOf(flotillapb.Members, {
    ...{ introduce: 'node', deliver: 'node', deliverWhole: 'node', addMember: 'node' },
    listMembers: call(monitor, headerOnly),
    removeMember: call(order, cluster.removeMember),
  }),
  rulesOf(flotillapb.Admin, {
    storeLoad: call(monitor, { seconds: boundedByHandler }),
    storeStatus: call(monitor, {}),
    regionHash: call(monitor, cluster.regionHash),
    storeHistory: call(monitor, cluster.storeHistory),
  }),
  rulesOf(healthpb.Health, { check: call('open', cluster.healthCheck) }),
];

/** A call's method definition and its rules. */
export interface GuardedCall extends CallRules<unknown> {
  readonly method: Method;
}

/** Every call that a port may serve over gRPC, by its path. A call that is not here is allowed only to nodes. */
export const guardedCalls: ReadonlyMap<string, GuardedCall> = new Map(
  tables.flat().map((guarded) => [guarded.method.path, guarded]),
);

/** The paths of calls whose answers may have mebibytes, and which therefore count against a connection's budget. */
export const largeAnswers: ReadonlySet<string> = new Set(
  [
    ...[tinykvpb.TinyKv.rawGet, tinykvpb.TinyKv.rawScan, tinykvpb.TinyKv.kvGet, tinykvpb.TinyKv.kvScan],
    ...[flotillapb.Machines.call, flotillapb.Admin.storeStatus, flotillapb.Operators.listRegions],
    schedulerpb.Scheduler.scanRegions,
    ...[flotillapb.Transactions.kvReadNearby, flotillapb.Transactions.kvBatchRead, flotillapb.Transactions.kvPass],
    ...[flotillapb.Transactions.kvReadChanges, flotillapb.Transactions.kvPessimisticLock],
    ...[flotillapb.Commits.readCommits, flotillapb.Commits.readRawChanges],
    flotillapb.Transactions.kvClearEntries,
    flotillapb.Holders.listHolders,
    // A failed condition is answered with the value.
    flotillapb.Transactions.kvWriteEntry,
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

function call<Request>(access: Access, fields: NoInfer<Fields<Request>>): CallRules<Request> {
  return { access, fields: message(fields), isBoundedByGuard: true };
}

function storeCall<Request>(fields: MessageRule<Request>, access: Access = 'fields'): CallRules<Request> {
  return { access, fields, isBoundedByGuard: false };
}

function rulesOf<Service extends object>(service: Service, rules: NoInfer<RulesOf<Service>>): GuardedCall[] {
  return (Object.entries(service) as [keyof Service, Method][]).map(([name, method]) => {
    const given = rules[name] as 'node' | CallRules<unknown>;
    return { method, ...(given === 'node' ? call<unknown>('node', {}) : given) };
  });
}
