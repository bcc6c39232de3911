// A node that alone cannot use the target hands the archive to one that can, by handing over the region with the archive's record.
//
// Invariant: the region moves only if the same probe of the target has succeeded at the heir, has then failed here for seconds, and has
// succeeded at the heir again. An outage or a full target fails both probes, and a target with room for a probe but not for the writer's
// file passes both. So neither moves a leader. Nor does the end of an outage, which the probe here notices.
//
// Nothing is remembered. If the scheduler moves the region back, the node gives it away again within seconds. The balancing of leaders
// seldom does, since it tolerates a difference of several leaders, and then chooses among all regions of a store.
import { resolveRawClientConfig } from '@flotilla/client';
import { type ClusterReach, createStoreChannels } from '@flotilla/client/routing';
import { flotillapb, type metapb, raft_cmdpb } from '@flotilla/protocol';
import type { RaftStore } from '@flotilla/raftstore';
import { isKeyInRegion, mayLead } from '@flotilla/region';
import { Deadline, type Runtime, repeat, untilAborted } from '@flotilla/runtime';
import { accessArchive } from './archive-files.ts';
import { archiveRecordKey } from './archive-record.ts';
import { checkedRemoteSettings } from './archive-settings.ts';
import { probeTarget } from './target-probe.ts';
import type { WriterSurroundings } from './write/archive-writer.ts';
import type { Ledger } from './write/ledger.ts';

type ProbeRequest = flotillapb.ProbeArchiveRequest;

/** Has the node of another store probe the target. Resolves with whether it has answered that it can use the target; never rejects. */
export type AskToProbe = (storeId: number, request: ProbeRequest, signal: AbortSignal) => Promise<boolean>;

/** The dependencies of a handover, which are among those of a supervisor. */
export interface HandoverOptions {
  readonly store: Pick<RaftStore, 'execute' | 'status' | 'storeId'>;
  readonly runtime: Runtime;
  readonly dataDirectory?: string | undefined;
  readonly surroundings: () => WriterSurroundings;
  /** Stands for the call over the network. */
  readonly askToProbe?: AskToProbe | undefined;
}

const lookEveryMs = 1_000;
/** A request that hangs fails only after ten seconds, but shows as this much lag beyond the interval. */
const suspiciousLagMs = 3_000;
/** An heir gets one attempt and less time than this node, so that a target that is slow or flaky for all moves nothing. */
const heirsTimeMs = 2_000;
const ownTimeMs = 3_000;
const ownPauseMs = 250;
/** The pause after this node has passed the probe, and so lags for another reason. */
const acquittedMs = 5_000;

/** Probes the target for any writer, and hands the archive over when this node's writer is the one that cannot use the target. */
export class ArchiveHandover {
  readonly #options: HandoverOptions;
  #watching: AbortController | undefined;

  constructor(options: HandoverOptions) {
    this.#options = options;
  }

  /** Resolves if this node could write the archive. @throws {BackupError}; a timeout; the reason of the signal. */
  async probe(request: ProbeRequest, signal: AbortSignal, timeoutMs = heirsTimeMs): Promise<void> {
    const { dataDirectory, runtime, store, surroundings } = this.#options;
    const { archiveId, keepMs, keyFile, url } = request;
    const settings = checkedRemoteSettings({ url, keepMs, keyFile: keyFile || undefined }, dataDirectory);
    const { access, environment } = surroundings();
    using deadline = new Deadline(runtime, { signal, timeoutMs });
    // The key file may lie on a mount that hangs.
    const opened = access ?? (await untilAborted(accessArchive(settings, environment, runtime), deadline.signal));
    await probeTarget(opened, { archiveId, storeId: store.storeId, signal: deadline.signal });
  }

  /** Watches a writer by its `status`, until `stop`. */
  watch(ledger: Ledger, status: () => flotillapb.ArchiveStatus | undefined): void {
    this.stop();
    this.#watching = new AbortController();
    const { signal } = this.#watching;
    this.#watch(ledger, () => isSuspicious(status()), signal).catch((error: unknown) => {
      if (!signal.aborted) this.#options.runtime.logger.error('the archive can no longer be handed over', { error });
    });
  }

  stop(): void {
    this.#watching?.abort(new Error('the writer of the archive has ended'));
    this.#watching = undefined;
  }

  async #watch(ledger: Ledger, isStuck: () => boolean, signal: AbortSignal): Promise<void> {
    const { timers } = this.#options.runtime;
    await repeat({ timers }, { firstPauseMs: lookEveryMs, pauseMs: lookEveryMs, signal }, async () => {
      const request = isStuck() ? requestOf(ledger) : undefined;
      if (request === undefined) return;
      const heirs = await this.#ableHeirs(request, signal);
      if (heirs.length === 0) return;
      const failure = await this.#ownFailure(request, signal);
      if (failure === undefined) await timers.sleep(acquittedMs, signal);
      else if (isStuck()) await this.#handOver(heirs, request, failure, signal);
    });
  }

  async #ableHeirs(request: ProbeRequest, signal: AbortSignal): Promise<metapb.Peer[]> {
    const { storeId } = this.#options.store;
    const voters = (this.#ledRegion()?.region?.peers ?? []).filter((peer) => mayLead(peer) && peer.storeId !== storeId);
    const answers = await Promise.all(voters.map((peer) => this.#ask(peer, request, signal)));
    return voters.filter((_, position) => answers[position]);
  }

  /** The first failure of this node's probes, unless one of them succeeds in time. */
  async #ownFailure(request: ProbeRequest, signal: AbortSignal): Promise<Error | undefined> {
    const { runtime } = this.#options;
    using deadline = new Deadline(runtime, { signal, timeoutMs: ownTimeMs });
    let failure: Error | undefined;
    do {
      try {
        await this.probe(request, deadline.signal, ownTimeMs);
        return undefined;
      } catch (error) {
        failure ??= error as Error;
      }
      await runtime.timers.sleep(ownPauseMs, signal);
    } while (deadline.ended === undefined);
    return failure;
  }

  /** The leader refuses an heir whose replica is behind or damaged, and then the next one is tried. */
  async #handOver(
    heirs: readonly metapb.Peer[],
    request: ProbeRequest,
    failure: Error,
    signal: AbortSignal,
  ): Promise<void> {
    const { runtime, store } = this.#options;
    for (const heir of heirs) {
      const isAble = await this.#ask(heir, request, signal);
      const led = this.#ledRegion();
      if (!isAble || led === undefined || signal.aborted) continue;
      const { response } = await store.execute(transferOf(led, heir));
      if (response.header?.error !== undefined) continue;
      const fields = { url: request.url, toStoreId: heir.storeId, reason: failure.message };
      runtime.logger.warn('this node cannot use the target of the archive, and hands the archive over', fields);
      return;
    }
  }

  async #ask({ storeId }: metapb.Peer, request: ProbeRequest, signal: AbortSignal): Promise<boolean> {
    const { askToProbe, runtime, surroundings } = this.#options;
    // The answer needs time to travel.
    using deadline = new Deadline(runtime, { signal, timeoutMs: heirsTimeMs + 500 });
    const ask = askToProbe ?? askOver(surroundings().reach);
    return await ask(storeId, request, deadline.signal);
  }

  #ledRegion(): flotillapb.RegionStatus | undefined {
    return this.#options.store
      .status()
      .find(
        ({ region, role }) => role === flotillapb.RaftRole.Leader && region && isKeyInRegion(archiveRecordKey, region),
      );
  }
}

/** An archive that another database has taken is no better at another node, and is no place for probes. */
function isSuspicious(status: flotillapb.ArchiveStatus | undefined): boolean {
  const { NotTheWriter, RetentionFails } = flotillapb.ArchiveTrouble;
  if (status === undefined || status.trouble === NotTheWriter) return false;
  const { intervalMs = 0, lagMs, problem, trouble } = status;
  return (problem !== '' && trouble !== RetentionFails) || lagMs > intervalMs + suspiciousLagMs;
}

function requestOf(ledger: Ledger): ProbeRequest | undefined {
  if (ledger.record.order === undefined) return undefined;
  const { keepMs, keyFile = '', url } = ledger.record.order;
  const known = ledger.archiveAt(url);
  const archiveId = known !== undefined && known.sequence > 0 ? known.archiveId : '';
  return flotillapb.ProbeArchiveRequest.create({ url, keepMs, keyFile, archiveId });
}

function transferOf({ peer, region, term }: flotillapb.RegionStatus, heir: metapb.Peer): raft_cmdpb.RaftCmdRequest {
  const { AdminCmdType, AdminRequest, RaftCmdRequest, RaftRequestHeader } = raft_cmdpb;
  return RaftCmdRequest.create({
    header: RaftRequestHeader.create({ regionId: region?.id ?? 0, regionEpoch: region?.regionEpoch, peer, term }),
    adminRequest: AdminRequest.create({ cmdType: AdminCmdType.TransferLeader, transferLeader: { peer: heir } }),
  });
}

/** A node that does not answer is no heir. The connection lasts for one call, since probes are rare. */
function askOver(reach: ClusterReach): AskToProbe {
  return async (storeId, request, signal) => {
    const channels = reach.channels ?? createStoreChannels({ ...reach, config: resolveRawClientConfig({}) });
    try {
      const outcome = await channels.attempt(storeId, flotillapb.Archives.probeArchive, request, signal);
      return outcome.type === 'answered' && outcome.response.errorCode === '';
    } finally {
      channels.close();
    }
  };
}
