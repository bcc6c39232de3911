// The exports of the coordination machine for stores and servers, without this package's clients.

export { secretKeyBytes } from './machine/accounts.ts';
export { createCoordinationMachine } from './machine/coordination-machine.ts';
export { followAccess } from './machine/follow-access.ts';
export { freesSpace } from './machine/frees-space.ts';
export type { CoordinationMachineConfig } from './machine/machine-config.ts';
export { type MachineRecordPair, recordsOfDump } from './machine/machine-restore.ts';
export { machineRange, parseRecordKey } from './machine/record-key.ts';
export { isReadOnlyTransaction } from './machine/request-check.ts';
export { RevisionLeap } from './machine/revision-leap.ts';
