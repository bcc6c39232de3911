import { createMachineClient, type LocalStore } from '@flotilla/client';
import { machineRange } from '@flotilla/coordination/machine';
import type { RaftStore, RaftStoreHandle } from '@flotilla/raftstore';
import type { ServedMethod } from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { AccessList, Audit, type TrustedSites } from '@flotilla/security';
import { type MeasuredStore, openAdmissionController, type PortNeighbour } from '@flotilla/server';
import { measureSpace } from './database-space.ts';
import { renderMetrics } from './etcd-metrics.ts';
import { clusterVersionOf, defaultEtcdVersion } from './etcd-version.ts';
import { withAdmission } from './front/admitted-method.ts';
import { CallMeter } from './front/call-meter.ts';
import { GrpcFront } from './front/grpc-front.ts';
import { guardMethods } from './front/guarded-method.ts';
import { HttpFront } from './front/http-front.ts';
import { LeaderGuard } from './front/leader-guard.ts';
import { jsonPage, type Pages } from './front/page.ts';
import { AccountChanges } from './machine/account-changes.ts';
import { CallerTokens } from './machine/caller-tokens.ts';
import { MachineAccess } from './machine/machine-access.ts';
import type { ServiceContext } from './machine/machine-calls.ts';
import { ResponseHeaders } from './machine/response-header.ts';
import { SpaceGuard, type SpaceLimits } from './machine/space-guard.ts';
import { renewExposedKey } from './machine/token-key.ts';
import type { ClientPorts } from './port/client-ports.ts';
import { createAuthService } from './service/auth-service.ts';
import { ClusterRoster } from './service/cluster-roster.ts';
import { createClusterService, type RemoveStore } from './service/cluster-service.ts';
import { createElectionService } from './service/election-service.ts';
import { createHealthService } from './service/health-service.ts';
import { createKvService } from './service/kv-service.ts';
import { createLeaseService } from './service/lease-service.ts';
import { createLockService } from './service/lock-service.ts';
import { createMaintenanceService } from './service/maintenance-service.ts';
import { MemberStateReader } from './service/member-state.ts';
import { adoptPlannedMembers } from './service/planned-members.ts';
import { createProbePages } from './service/probe-pages.ts';
import { createWatchService } from './service/watch-service.ts';

/** The dependencies of the server, which closes none of them. */
export interface EtcdServerOptions extends SpaceLimits {
  /** A store of a cluster with a coordination machine. */
  readonly store: RaftStoreHandle & MeasuredStore & Pick<RaftStore, 'diskTrouble'>;
  /** The same store as a client of this process reaches it. The server lets its calls through the store's admission controller by itself. */
  readonly localStore: LocalStore;
  readonly schedulerClient: SchedulerClient;
  /** Carries out `etcdctl member remove` where the scheduler, or its client, is of a version that has no roster. */
  readonly removeStore?: RemoveStore | undefined;
  /** Whether the store has registered with `etcdMember.holdsAllData`. It is then neither healthy nor ready without the data. */
  readonly holdsAllData?: boolean | undefined;
  /** Whether the cluster is new and not replicated yet. The member is neither healthy nor ready meanwhile, and requests for keys wait. */
  readonly isFounding?: (() => boolean) | undefined;
  readonly runtime: Runtime;
  /** The permissions of users identified by a certificate; none by default. */
  readonly access?: AccessList | undefined;
  /** Further names and sites from which a browser may use the JSON gateway. */
  readonly trusted?: TrustedSites | undefined;
  /** Ports of etcd's clients alone, which are served beside the connections that the node's port hands over. */
  readonly ports?: ClientPorts | undefined;
  /** The version of etcd that the server reports, such as `3.5.24`. It changes nothing that the server does. */
  readonly version?: string | undefined;
  /** The interval of progress notifications on an idle watch that asked for them; ten minutes by default. */
  readonly progressIntervalMs?: number | undefined;
  /** Metrics that `/metrics` shows in addition to etcd's own. */
  readonly metrics: () => Promise<string>;
  /** Where snapshots are put together; they are gone once they are sent. */
  readonly scratchDirectory: string;
  /** Bytes of the node's database. */
  readonly databaseBytes: () => Promise<number>;
  /** Carries out `Defragment`: compacts the machine's range of the node's database. Without it the call does nothing. */
  readonly compactDatabase?: ((signal: AbortSignal) => Promise<void>) | undefined;
}

/** How long calls under way may take to end when the server closes. */
const closeGraceMs = 1_000;
const paths = ['/etcdserverpb.', '/v3lockpb.', '/v3electionpb.', '/grpc.health.v1.'];

/**
 * etcd's services over the coordination machine, on the connections that a port hands over: gRPC, and JSON over HTTP/1.1. Every
 * store of a cluster can serve them, and each answers every call.
 */
export function createEtcdServer(options: EtcdServerOptions): PortNeighbour {
  const { access = new AccessList(), store, runtime, schedulerClient, localStore, trusted = {} } = options;
  const client = createMachineClient({
    key: machineRange.start,
    schedulerClient,
    runtime,
    localStore,
    arePayloadsHandedOver: true,
    config: { retryMaxMs: 250, attemptTimeoutMs: 2_000 },
  });
  const machine = new MachineAccess({ store, keys: machineRange, runtime, client });
  const { clusterId, storeId: memberId } = store;
  const headers = new ResponseHeaders({ clusterId, memberId, term: () => machine.replica.term });
  const tokens = new CallerTokens(machine, runtime.clock);
  const accountChanges = new AccountChanges(machine, runtime);
  const context: ServiceContext = { accountChanges, machine, headers, tokens };
  const keyRenewal = renewExposedKey(machine, runtime);
  const space = new SpaceGuard({ ...options, machine, memberId });
  const { logger } = runtime;
  const guard = { access, logger, userOf: (token: string) => tokens.userOf(token) };
  const roster = new ClusterRoster(options);
  const closing = new AbortController();
  void adoptPlannedMembers({ machine, roster, runtime, schedulerClient }, closing.signal);
  const memberState = new MemberStateReader({ ...options, roster, replica: machine.replica, storeId: memberId });
  const methods = guardMethods(createServices(context, { ...options, roster, memberState }, space), guard);
  const leaderGuard = new LeaderGuard(machine.replica, runtime);
  const meter = new CallMeter(methods);
  const grpc = new GrpcFront(methods, leaderGuard, meter, runtime);
  const common = { access, meter, pages: createPages(context, meter, { ...options, memberState }), runtime, trusted };
  const http = new HttpFront({ ...common, methods });
  const metrics = new HttpFront({ ...common, methods: [] });
  options.ports?.serve({
    grpc: (socket, connected) => grpc.accept(socket, connected, (plain) => http.accept(plain, connected)),
    http: (socket, connected) => http.accept(socket, connected),
    metrics: (socket, connected) => metrics.accept(socket, connected),
  });
  return {
    servesPath: (path) => paths.some((start) => path.startsWith(start)),
    callsOf: (session, identity) => grpc.callsOf(session, { identity }),
    serveHttp1: (socket, identity) => http.accept(socket, { identity }),
    serveUnchecked: (socket, checkUser) => http.accept(socket, { checkUser }),
    serveOtherUser: (socket, protocol, userRefusal) =>
      (protocol === 'http2' ? grpc : http).accept(socket, { userRefusal }),
    async close() {
      closing.abort();
      keyRenewal.cancel();
      space.close();
      roster.close();
      accountChanges.close();
      http.close();
      metrics.close();
      leaderGuard.close();
      await grpc.close(closeGraceMs);
      await machine.close();
    },
  };
}

function createServices(
  context: ServiceContext,
  options: EtcdServerOptions & { readonly roster: ClusterRoster; readonly memberState: MemberStateReader },
  space: SpaceGuard,
): ServedMethod[] {
  const { runtime, schedulerClient, memberState, store } = options;
  const admission = openAdmissionController(store, runtime);
  return [
    ...memberState.holdBack(withAdmission(createKvService(context, space), admission)),
    ...createWatchService(context, runtime, options.progressIntervalMs),
    ...withAdmission(createLeaseService(context, runtime.timers), admission),
    ...createClusterService(context, options),
    ...createMaintenanceService(context, {
      ...options,
      version: options.version ?? defaultEtcdVersion,
      space: () => measureSpace(options, context.machine),
      isLearner: () => memberState.isLearner,
      findLeader: async (signal) => (await schedulerClient.getRegion(machineRange.start, signal))?.leader?.storeId,
    }),
    ...createAuthService(context, new Audit(runtime.logger)),
    ...createLockService(context),
    ...createElectionService(context),
    ...createHealthService(context.machine.replica, memberState),
  ];
}

function createPages(
  { machine }: ServiceContext,
  meter: CallMeter,
  options: EtcdServerOptions & { readonly memberState: MemberStateReader },
): Pages {
  const { metrics, runtime, memberState, store, version = defaultEtcdVersion } = options;
  const cluster = clusterVersionOf(version);
  return {
    ...createProbePages(machine, memberState, runtime, () => store.diskTrouble?.()?.hasQuickerPeers === true),
    '/version': {
      isOpen: true,
      show: async () => ({
        ...jsonPage(200, { etcdserver: version, etcdcluster: cluster, storage: cluster }),
        // A node of release 0.9 makes a secret key for logins only if all others say this.
        headers: { 'x-flotilla-knows': 'secrets' },
      }),
    },
    '/metrics': {
      isOpen: false,
      async show() {
        const own = renderMetrics({ machine, meter, space: await measureSpace(options, machine), store, version });
        return { status: 200, type: 'text/plain; version=0.0.4; charset=utf-8', text: `${own}${await metrics()}` };
      },
    },
  };
}
