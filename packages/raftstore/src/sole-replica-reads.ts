import { raft_cmdpb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { CommandResult } from './command-result.ts';
import { checkMachineKeys } from './machine/machine-check.ts';
import { noteCommand } from './peer/command-cost.ts';
import { refusalAsLeader } from './peer/command-proposer.ts';
import { parseCommand } from './peer/parse-command.ts';
import type { Peer } from './peer/peer.ts';
import { runRead } from './peer/read-command.ts';

/**
 * Answers gets and snapshots of a region that has no other replica at once, without the mailbox and a ReadIndex round. No other store can lead such a
 * region or have applied more of it, and a write is acknowledged only when the engine shows it.
 *
 * Reads are answered at once only for a short time after a turn of the event loop, and only so many. The next ones wait for another turn,
 * and those beyond one burst go through the mailbox. A caller that reads in a loop would otherwise starve all I/O, and the engine would not hear that another
 * program has written to one of its tables.
 */
export class SoleReplicaReads {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  #readsLeft = 0;
  #burstEndsMs = 0;
  #isBurstOver = false;
  #awaitsTurn = false;
  /** The reads that wait for the turn. */
  readonly #waiting: (() => void)[] = [];

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#runtime = runtime;
  }

  /** Returns `undefined` for a command that has to be postponed or to go through the mailbox, which also words the refusals and handles the failures. */
  run(peer: Peer | undefined, request: raft_cmdpb.RaftCmdRequest): CommandResult | undefined {
    if (peer === undefined || !beginsWithRead(request)) return undefined;
    if (!isServingAlone(peer) || !this.#takeFromBurst(peer)) return undefined;
    const { config, machines, metrics } = peer.context;
    const command = parseCommand(request, config);
    if (command.type !== 'read' || command.operations.length > 1) return undefined;
    const { operations } = command;
    if (refusalAsLeader(peer, request) ?? checkMachineKeys(operations, peer.region, machines.kinds)) return undefined;
    try {
      const result = runRead({ request, operations }, peer);
      peer.idleness.noteUse();
      noteCommand(peer, request, 'read', operations);
      metrics.soleReadDone();
      return result;
    } catch {
      return undefined;
    }
  }

  /** Calls `retry` when the next burst begins, for a read that `run` has left because a burst was over. Returns false for any other command. */
  postpone(peer: Peer | undefined, request: raft_cmdpb.RaftCmdRequest, retry: () => void): boolean {
    if (!this.#isBurstOver || peer === undefined || !beginsWithRead(request) || !isServingAlone(peer)) return false;
    if (this.#waiting.length >= (peer.context.config.soleReadsPerBurst ?? 0)) return false;
    this.#waiting.push(retry);
    return true;
  }

  /** Whether a read of the peer's data may be answered now, without a round. */
  admits(peer: Peer): boolean {
    if (!isServingAlone(peer) || !this.#takeFromBurst(peer)) return false;
    peer.idleness.noteUse();
    peer.flow.noteRead(0, 1);
    peer.context.metrics.soleReadDone();
    return true;
  }

  #takeFromBurst({ context: { config } }: Peer): boolean {
    const { clock, timers } = this.#runtime;
    if (!this.#awaitsTurn) timers.defer(() => this.#beginBurst(config));
    this.#awaitsTurn = true;
    this.#readsLeft -= 1;
    this.#isBurstOver ||= this.#readsLeft < 0 || clock.monotonicMs() >= this.#burstEndsMs;
    return !this.#isBurstOver;
  }

  /** Each turn with reads is followed by a new burst, so that under a steady load only the reads late in a long turn wait. */
  #beginBurst(config: Peer['context']['config']): void {
    const { clock } = this.#runtime;
    this.#awaitsTurn = this.#isBurstOver = false;
    this.#readsLeft = config.soleReadsPerBurst ?? 0;
    this.#burstEndsMs = clock.monotonicMs() + (config.soleReadBurstMs ?? 0);
    for (const retry of this.#waiting.splice(0)) retry();
  }
}

function beginsWithRead({ requests }: raft_cmdpb.RaftCmdRequest): boolean {
  const type = requests[0]?.cmdType;
  return type === raft_cmdpb.CmdType.Get || type === raft_cmdpb.CmdType.Snap;
}

function isServingAlone(peer: Peer): boolean {
  if (peer.region.peers.length !== 1 || peer.leadership === undefined) return false;
  return !peer.isDestroying && peer.install === undefined && !peer.idleness.isAsleep;
}
