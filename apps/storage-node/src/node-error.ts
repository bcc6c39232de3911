import { commonMeanings, cureOf, meaningOf, ProgramError, reasonOf } from '@flotilla/program';
import { type ExitCode, exitCode } from './exit-code.ts';

/** Why a node does not start, or has stopped. */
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
  notReadable: 'snapshotRefused',
  notADatabase: 'snapshotRefused',
  damaged: 'snapshotRefused',
  notEmpty: 'damagedData',
  clusterMismatch: 'otherCluster',
  clusterIdMismatch: 'otherCluster',
  diskFailure: 'directoryNotWritable',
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
