export {
  defaultStorageNodeConfig,
  resolveStorageNodeConfig,
  type StorageNodeConfig,
  StorageNodeConfigError,
  testStorageNodeConfig,
} from './config.ts';
export { NodeError, type NodeErrorCode } from './node-error.ts';
export { type StartOptions, startStorageNode } from './start-storage-node.ts';
export type { WaitListener } from './start-wait.ts';
export type { NodeAddresses, NodeClientParts, NodeTransactionOptions, StorageNode } from './storage-node.ts';
