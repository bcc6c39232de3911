import type { ServedMethod } from '@flotilla/rpc/server';

/** The calls of one method. */
export interface MethodTally {
  started: number;
  /** Calls that have ended, by gRPC's code. */
  readonly handled: number[];
}

/** Counts the calls of etcd's clients and the bytes of their messages. As in etcd, a call of the gateway counts as one of gRPC. */
export class CallMeter {
  readonly tallies: ReadonlyMap<ServedMethod, MethodTally>;
  receivedBytes = 0;
  sentBytes = 0;

  constructor(methods: readonly ServedMethod[]) {
    this.tallies = new Map(methods.map((served) => [served, { started: 0, handled: [0] }]));
  }

  start(served: ServedMethod): void {
    const tally = this.tallies.get(served);
    if (tally !== undefined) tally.started += 1;
  }

  end(served: ServedMethod, code: number): void {
    const tally = this.tallies.get(served);
    if (tally !== undefined) tally.handled[code] = (tally.handled[code] ?? 0) + 1;
  }
}
