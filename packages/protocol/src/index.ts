export { firstKeyError, type KeyErrorFields } from './answer-errors.ts';
export { busyReason, isBusyBy } from './busy-reason.ts';
export { commandMethods } from './command-methods.ts';
export { callOpening, commandOpening, wholeCallOpening } from './command-opening.ts';
export * as authpb from './generated/authpb.ts';
export * as coordinationpb from './generated/coordinationpb.ts';
export * as coprocessor from './generated/coprocessor.ts';
export * as eraftpb from './generated/eraftpb.ts';
export * as errorpb from './generated/errorpb.ts';
export * as etcdserverpb from './generated/etcdserverpb.ts';
export * as flotillapb from './generated/flotillapb.ts';
export * as healthpb from './generated/healthpb.ts';
export * as kvrpcpb from './generated/kvrpcpb.ts';
export * as machinepb from './generated/machinepb.ts';
export * as metapb from './generated/metapb.ts';
export * as mvccpb from './generated/mvccpb.ts';
export * as raft_cmdpb from './generated/raft-cmdpb.ts';
export * as raft_serverpb from './generated/raft-serverpb.ts';
export * as schedulerpb from './generated/schedulerpb.ts';
export * as tinykvpb from './generated/tinykvpb.ts';
export * as v3electionpb from './generated/v3electionpb.ts';
export * as v3lockpb from './generated/v3lockpb.ts';
export { nextKeyOfLocks, resumeKeyOf } from './page-end.ts';
export {
  durationOf,
  earliestTimeOfPhysical,
  firstTimestampOf,
  type LeadHistory,
  lastTimestampAt,
  lastTimestampOf,
  leadOf,
  msBetween,
  physicalAt,
  physicalInStretch,
  physicalMsIn,
  physicalOf,
  physicalPartOf,
  timeOf,
  timeOfPhysical,
  timestampAfter,
  timestampIn,
  timestampOf,
  type UnknownTimes,
} from './timestamp-time.ts';
export {
  asBuffer,
  type Codec,
  type CodedMethod,
  decodeLimited,
  encodeBorrowed,
  encodeFrame,
  type FieldDescription,
  type MethodDefinition,
  Reader,
  WireError,
  Writer,
} from './wire.ts';
