import type { AnyMachineDefinition } from '@flotilla/coordination/program-machine';

/** The machines that a process runs. */
export interface MachinesOption {
  /** The definitions of the machines whose commands and queries this process runs, each from `defineMachine`. */
  readonly machines?: readonly AnyMachineDefinition[] | undefined;
}
