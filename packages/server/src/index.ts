export {
  formatListenAddress,
  type ListenAddress,
  parseListenAddress,
  RequestError,
  type RequestErrorCode,
  ServerError,
  type ServerErrorCode,
  statusOf,
} from '@flotilla/rpc';
export {
  type CallContext,
  type CallObserver,
  decodeRequest,
  type FramedProtocol,
  type GrpcService,
  type PortProtocol,
  type RequestStream,
  serveClientStream,
  serveUnary,
  serveUnimplemented,
  type UnaryHandler,
} from '@flotilla/rpc/server';
export { connectedClient } from './access/connected-client.ts';
export {
  AdmissionController,
  type AdmissionControllerStats,
  type AdmissionRules,
  admissionControllerOf,
  defaultAdmissionRules,
  openAdmissionController,
} from './admission/admission-controller.ts';
export { demandFor, demandOf } from './admission/demands.ts';
export type { Rank } from './admission/ticket.ts';
export {
  defaultServerConfig,
  defaultTransportConfig,
  resolveServerConfig,
  resolveTransportConfig,
  type ServerConfig,
  ServerConfigError,
  type TransportConfig,
} from './config.ts';
export { type GrpcServer, type GrpcServerOptions, type ServedOnPort, startGrpcServer } from './grpc-server.ts';
export { handOver, type NodeDuties } from './hand-over.ts';
export {
  type HttpServer,
  type HttpServerOptions,
  type Readiness,
  type RefusalOfRequest,
  startHttpServer,
} from './http-server.ts';
export { callKinds } from './load/call-kinds.ts';
export { type Predecessors, sessionFileName } from './local-node/session-file.ts';
export { UpkeepFile, upkeepFileName } from './local-node/upkeep-file.ts';
export { registerCallMetrics } from './metrics/call-metrics.ts';
export { registerLinkMetrics } from './metrics/link-metrics.ts';
export { registerProcessMetrics } from './metrics/process-metrics.ts';
export {
  createSchedulerMetrics,
  registerSchedulerMetrics,
  type SchedulerMetrics,
} from './metrics/scheduler-metrics.ts';
export { type Samples, ScrapedMetrics } from './metrics/scraped-metrics.ts';
export { histogramValuesOf } from './metrics/store-histogram.ts';
export { type MeasuredStore, registerStoreMetrics } from './metrics/store-metrics.ts';
export { registerTransactionMetrics } from './metrics/transaction-metrics.ts';
export type { PortNeighbour } from './port-neighbour.ts';
export { describeHolderOf } from './scheduler/ask-node.ts';
export { GrpcMemberNetwork } from './scheduler/member-network.ts';
export {
  discardMember,
  type MemberRenewalOptions,
  registerRenewalCount,
  renewMember,
  resumeMemberRenewal,
} from './scheduler/member-renewal.ts';
export { createOperatorService, type OperatorServiceOptions } from './scheduler/operator-service.ts';
export { type MembersRecord, RememberedMembers, type RenewalRecord } from './scheduler/remembered-members.ts';
export { type HostedMemberOptions, SchedulerHost } from './scheduler/scheduler-host.ts';
export {
  createMemberServices,
  type KnownMembers,
  type MemberServicesOptions,
} from './scheduler/scheduler-member-services.ts';
export { createSchedulerService, type SchedulerServiceOptions } from './scheduler/scheduler-service.ts';
export { createSchedulingService, type SchedulingServiceOptions } from './scheduler/scheduling-service.ts';
export { createWaitNotice } from './scheduler/wait-notice.ts';
export { type AdminServiceOptions, createAdminService, storeStatus, troublesOf } from './store/admin-service.ts';
export { type ArchiveHandlers, createArchiveService } from './store/archive-service.ts';
export { createBackupService } from './store/backup-service.ts';
export { createCommandProtocol } from './store/command-protocol.ts';
export { createCommandService } from './store/command-service.ts';
export { createLocalStore, createStoreCalls, type LocalStoreCalls } from './store/local-store.ts';
export { createMachineService } from './store/machine-service.ts';
export { createRawBatchService } from './store/raw-batch-service.ts';
export type { LocalStream } from './store/served-streams.ts';
export { createTinyKvService, type TinyKvServiceOptions } from './store/tinykv-service.ts';
export { createTransactionService } from './store/transaction-service.ts';
export { ClusterAddresses } from './transport/cluster-addresses.ts';
export { GrpcTransport, type GrpcTransportOptions } from './transport/grpc-transport.ts';
export { createRaftProtocol, type RaftProtocolOptions } from './transport/raft-protocol.ts';
export { SnapshotSendError, type SnapshotSendErrorCode } from './transport/snapshot-sender.ts';
export { StoreAddresses } from './transport/store-addresses.ts';
export type { StoreResolver } from './transport/transport-stream.ts';
export { watchLinks } from './transport/watch-links.ts';
