// The exports of the machines that programs define: their definitions, their replicas and their clients.

export { MachineCaller, type MachineCallerOptions } from './program-machine/client/machine-caller.ts';
export { MachineError, type MachineErrorCode } from './program-machine/client/machine-error.ts';
export {
  type Machine,
  type MachineCallOptions,
  MachineHandle,
  type MachineWatchOptions,
} from './program-machine/client/machine-handle.ts';
export {
  type AnyMachineDefinition,
  checkDefinitions,
  defineMachine,
  type MachineContext,
  type MachineDefinition,
} from './program-machine/definition.ts';
export { createProgramMachines, type MachineWarning } from './program-machine/replica/program-machines.ts';
