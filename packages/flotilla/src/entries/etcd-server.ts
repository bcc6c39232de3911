export {
  ClientPorts,
  createEtcdServer,
  type EtcdServerOptions,
  JsonMessageError,
  SnapshotError,
  type SnapshotErrorCode,
} from '@flotilla/etcd-server';
