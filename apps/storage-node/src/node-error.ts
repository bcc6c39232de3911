import { commonMeanings, cureOf, meaningOf, ProgramError, reasonOf } from '@flotilla/program';
import { type ExitCode, exitCode } from './exit-code.ts';

/**
 * Why a node does not start, or has stopped.
 *
 * - `invalidCertificates`: the certificates cannot be used.
 * - `damagedData`: the node cannot heal its damaged data, or they were deleted while it ran; the message names the file.
 * - `snapshotRefused`: the snapshot of etcd cannot be used.
 * - `archiveIncomplete`: the node has stopped, and its archive lacks writes. Keep the directory: the next start sends them.
 * - `internal`: the program has a fault.
 * - `portInUse`: the node cannot listen on an address, or another node is alive at the one that it advertises.
 * - `directoryNotWritable`: the data directory cannot be written, for instance because the disk is full; the message says what to do.
 * - `directoryInUse`: another process uses the data directory.
 * - `otherCluster`: the data directory belongs to another cluster, or to a second cluster at the address of the first.
 * - `outdatedDirectory`: another process runs this store, or the directory is an old copy. Start with an empty data directory.
 * - `storeRemoved`: the store was removed from the cluster. Start with an empty data directory.
 * - `otherVersion`: the data directory has a format that this version does not open, or the cluster has nodes that are too old.
 */
export type NodeErrorCode =
  | 'directoryInUse'
  | 'directoryNotWritable'
  | 'otherCluster'
  | 'otherVersion'
  | 'outdatedDirectory'
  | 'storeRemoved'
  | 'damagedData'
  | 'portInUse'
  | 'snapshotRefused'
  | 'invalidCertificates'
  | 'archiveIncomplete'
  | 'internal';

const exitCodes: Readonly<Record<NodeErrorCode, ExitCode>> = {
  directoryInUse: exitCode.directoryInUse,
  directoryNotWritable: exitCode.directoryNotWritable,
  otherCluster: exitCode.otherCluster,
  otherVersion: exitCode.otherVersion,
  outdatedDirectory: exitCode.storeGone,
  storeRemoved: exitCode.storeGone,
  damagedData: exitCode.damagedData,
  portInUse: exitCode.portInUse,
  snapshotRefused: exitCode.snapshotRefused,
  invalidCertificates: exitCode.invalidOptions,
  archiveIncomplete: exitCode.archiveIncomplete,
  internal: exitCode.internal,
};

/** A node that cannot start or go on; the message tells a person what to do about it. */
export class NodeError extends ProgramError<NodeErrorCode, ExitCode> {
  override readonly name = 'NodeError';

  override get exitCode(): ExitCode {
    return exitCodes[this.code];
  }
}

const meaningOfCode: Readonly<Record<string, NodeErrorCode>> = {
  ...commonMeanings,
  engineNotFound: 'damagedData',
  corruptedRecord: 'damagedData',
  corrupted: 'damagedData',
  filesLost: 'damagedData',
  notReadable: 'snapshotRefused',
  notADatabase: 'snapshotRefused',
  damaged: 'snapshotRefused',
  notEmpty: 'damagedData',
  clusterMismatch: 'otherCluster',
  clusterIdMismatch: 'otherCluster',
  diskFailure: 'directoryNotWritable',
  unsupported: 'otherVersion',
  storeOutdated: 'outdatedDirectory',
  storeTombstone: 'storeRemoved',
};

/** The details that a node's error message may name. */
export interface NodeErrorContext {
  /** The store of the node's directory, once it is known. */
  readonly storeId?: number | undefined;
}

/** Names what went wrong while `doing` something; an error whose causes have no meaning here is internal. */
export function toNodeError(doing: string, cause: unknown, context: NodeErrorContext = {}): NodeError {
  if (cause instanceof NodeError) return cause;
  const code = meaningOf(cause, meaningOfCode);
  return new NodeError(code, `${doing}: ${reasonOf(cause)}${adviceFor(code, cause, context)}`, { cause });
}

const beginAnew = 'move the directory away and start with an empty one, which the other replicas will fill';

/** Advice for an error code, appended to the reason. */
function adviceFor(code: NodeErrorCode, cause: unknown, { storeId }: NodeErrorContext): string {
  const removal = storeId === undefined ? '' : `, and take the lost store out: flotilla store remove ${storeId}`;
  switch (code) {
    case 'portInUse':
      return '; stop what listens there, or choose another address';
    case 'outdatedDirectory':
      return `; if no other process is this store, ${beginAnew}${removal}`;
    case 'storeRemoved':
      return `; to join the cluster again, ${beginAnew}`;
    case 'directoryNotWritable':
      return cureOf(cause);
    default:
      return '';
  }
}
