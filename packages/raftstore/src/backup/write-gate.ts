import { raft_cmdpb } from '@flotilla/protocol';
import type { TimerHandle, Timers } from '@flotilla/runtime';

const { CmdType } = raft_cmdpb;

/** Keeps the gate shut until it is released, or for too long. */
export interface WriteHold {
  /** Lets the writes go on. Returns whether they were held until now. */
  release(): boolean;
}

/**
 * Holds back write commands while a consistent snapshot of the cluster is taken. Commands of the store itself pass, because none
 * of them depends on what was read in another region.
 */
export class WriteGate {
  readonly #timers: Timers;
  readonly #holds = new Set<WriteHold>();
  #waiting: (() => void)[] = [];

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Whether the command has to wait. */
  stops(request: raft_cmdpb.RaftCmdRequest): boolean {
    return this.#holds.size > 0 && request.requests.some(isWrite);
  }

  /** Queues a command to be sent once the gate opens. */
  keep(send: () => void): void {
    this.#waiting.push(send);
  }

  /** Shuts the gate for `holdMs` at the most. */
  hold(holdMs: number): WriteHold {
    let timer: TimerHandle | undefined;
    const hold: WriteHold = {
      release: () => {
        timer?.cancel();
        const wasHeld = this.#holds.delete(hold);
        if (this.#holds.size === 0) this.#open();
        return wasHeld;
      },
    };
    timer = this.#timers.after(holdMs, () => hold.release());
    this.#holds.add(hold);
    return hold;
  }

  /** Releases all held commands, because the store is closing. */
  close(): void {
    for (const hold of [...this.#holds]) hold.release();
  }

  #open(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const send of waiting) send();
  }
}

function isWrite({ call, cmdType }: raft_cmdpb.Request): boolean {
  return cmdType === CmdType.Put || cmdType === CmdType.Delete || (cmdType === CmdType.Call && call?.isRead !== true);
}
