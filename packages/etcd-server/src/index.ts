export { createEtcdServer, type EtcdServerOptions } from './etcd-server.ts';
export { defaultEtcdVersion } from './etcd-version.ts';
export { gatewayRoutes } from './front/gateway-routes.ts';
export { fromJson, JsonMessageError, toJson } from './front/json-message.ts';
export { parseJsonValues } from './front/parse-json.ts';
export { readSnapshot } from './snapshot/read-snapshot.ts';
export { SnapshotError, type SnapshotErrorCode } from './snapshot/snapshot-error.ts';
export { type SnapshotFile, writeSnapshot } from './snapshot/write-snapshot.ts';
