/** A capability of the machine that a fault needs. */
export type FaultNeed = 'processes' | 'network' | 'disk' | 'syncs';
