export { type AdminServiceOptions, createAdminService, storeStatus } from './admin-service.ts';
export { createBackupService } from './backup-service.ts';
export { registerCallMetrics } from './call-metrics.ts';
export { createCommandProtocol } from './command-protocol.ts';
export { createCommandService } from './command-service.ts';
export {
  defaultServerConfig,
  defaultTransportConfig,
  resolveServerConfig,
  resolveTransportConfig,
  type ServerConfig,
  ServerConfigError,
  type TransportConfig,
  testServerConfig,
  testTransportConfig,
} from './config.ts';
export type { FramedProtocol } from './framed-protocol.ts';
export { routeGrpcLogs } from './grpc-logging.ts';
export {
  type GrpcServer,
  type GrpcServerOptions,
  type PortNeighbour,
  type ServedOnPort,
  startGrpcServer,
} from './grpc-server.ts';
export type { CallContext, CallObserver, GrpcService, RequestStream, UnaryHandler } from './grpc-service.ts';
export { decodeRequest, serveClientStream, serveUnary, serveUnimplemented, undecoded } from './grpc-service.ts';
export { GrpcTransport, type GrpcTransportOptions } from './grpc-transport.ts';
export { decodeHuffman } from './hpack-text.ts';
export {
  type HttpServer,
  type HttpServerOptions,
  type Readiness,
  type RefusalOfRequest,
  startHttpServer,
} from './http-server.ts';
export { formatListenAddress, type ListenAddress, parseListenAddress } from './listen-address.ts';
export { createLocalStore, createStoreCalls, type LocalStoreCalls } from './local-store.ts';
export { createMachineService } from './machine-service.ts';
export { GrpcMemberNetwork } from './member-network.ts';
export {
  type MemberRenewalOptions,
  registerRenewalCount,
  renewMember,
  resumeMemberRenewal,
} from './member-renewal.ts';
export { createOperatorService, type OperatorServiceOptions } from './operator-service.ts';
export type { PortProtocol } from './port-protocol.ts';
export { createRaftProtocol, type RaftProtocolOptions } from './raft-protocol.ts';
export { createRawBatchService } from './raw-batch-service.ts';
export { type MembersRecord, RememberedMembers, type RenewalRecord } from './remembered-members.ts';
export { RequestError, type RequestErrorCode, statusOf } from './request-error.ts';
export { type HostedMemberOptions, SchedulerHost } from './scheduler-host.ts';
export {
  createMemberServices,
  type KnownMembers,
  type MemberServicesOptions,
} from './scheduler-member-services.ts';
export { createSchedulerMetrics, type SchedulerMetrics } from './scheduler-metrics.ts';
export { createSchedulerService, type SchedulerServiceOptions } from './scheduler-service.ts';
export { createSchedulingService, type SchedulingServiceOptions } from './scheduling-service.ts';
export type { LocalStream } from './served-streams.ts';
export { ServerError, type ServerErrorCode } from './server-error.ts';
export { SnapshotSendError, type SnapshotSendErrorCode } from './snapshot-sender.ts';
export { type MeasuredStore, registerStoreMetrics } from './store-metrics.ts';
export { createTinyKvService, type TinyKvServiceOptions } from './tinykv-service.ts';
export { registerTransactionMetrics } from './transaction-metrics.ts';
export { createTransactionService } from './transaction-service.ts';
export type { StoreResolver } from './transport-stream.ts';
export { createWaitNotice } from './wait-notice.ts';
