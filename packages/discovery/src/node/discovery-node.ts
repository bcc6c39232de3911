import { type Actor, createMailbox, type Mailbox, startActor } from '@flotilla/actor';
import { poll, type Runtime, retryPolicies, type TimerHandle } from '@flotilla/runtime';
import type { App } from '../app.ts';
import type { AppSchedule } from '../app-schedule.ts';
import { type Durations, scaledDurations } from '../durations.ts';
import { discoveryAppid, type Instance, type InstanceId, instanceStatus } from '../instance.ts';
import { registerForm } from '../peer/delivery.ts';
import type { PeerNetwork } from '../peer/peer-network.ts';
import { farMarks, nearMarks, type PeerStatus, Peers, type Stranger } from '../peer/peers.ts';
import { PollBoard } from '../registry/poll-board.ts';
import { type EvictionRound, Registry } from '../registry/registry.ts';
import type { GuardVerdict } from '../registry/renewal-guard.ts';
import { type Answer, codeAnswer } from '../wire/answer.ts';
import type { DiscoveryRequest, Origin, OverrideRequest, RegisterRequest } from '../wire/discovery-request.ts';
import { ParameterError } from '../wire/parameters.ts';
import { methodOf, parseRequest, type WireRequest } from '../wire/parse-request.ts';
import { resultCode } from '../wire/result-code.ts';
import type { DiscoveryNodeConfig } from './config.ts';
import type { NodeMessage, PendingRequest, Reply } from './node-message.ts';
import { OverrideKeeper, type OverrideStore } from './override-keeper.ts';
import { PollDesk } from './poll-desk.ts';
import { answerFetch, answerFetchAll, answerNodes } from './reads.ts';
import { Startup } from './startup.ts';
import { Writes } from './writes.ts';

/** The dependencies of a {@link DiscoveryNode}. */
export interface DiscoveryNodeOptions {
  readonly config: DiscoveryNodeConfig;
  readonly runtime: Runtime;
  readonly network: PeerNetwork;
  /** Without a store, a node that starts has only the overrides of its peers. */
  readonly overrides?: OverrideStore | undefined;
  /** Called when the node fails and cannot continue. */
  readonly onFailure: (cause: unknown) => void;
}

/** The status of a node. */
export interface DiscoveryNodeStatus extends Pick<DiscoveryNodeConfig, 'region' | 'zone' | 'env' | 'hostname'> {
  readonly address: string;
  /** Whether reads are answered; they are not before the peers were read. */
  readonly isReadable: boolean;
  readonly apps: number;
  readonly instances: number;
  readonly polls: number;
  readonly guard: GuardStatus;
  readonly peers: readonly PeerStatus[];
}

/** Whether silent instances are kept, and why. */
export interface GuardStatus extends GuardVerdict {
  /** Instances that are silent for longer than their lease, and listed all the same. */
  readonly retained: number;
  readonly reason: string;
}

/** So many messages wait at most; a node that is further behind refuses requests instead of answering them late. */
const mailboxCapacity = 65_536;
const mailboxReserve = 4_096;
/** Between batches of this size, sockets are served. */
const maxBatch = 512;
/** How long a node that leaves waits for its peers to hear of it. */
const farewellMs = 700;

const client: Origin = { isReplica: false, isFromZone: false };

/**
 * A node of the registry: requests, timers and answers of peers are messages in its mailbox, handled in order. Answers to polls and changes
 * for peers are sent at the end of each batch.
 */
export class DiscoveryNode {
  readonly #options: DiscoveryNodeOptions;
  readonly #durations: Durations;
  readonly #registry: Registry;
  readonly #overrides: OverrideKeeper | undefined;
  readonly #peers: Peers;
  readonly #writes: Writes;
  readonly #polls: PollDesk;
  readonly #startup: Startup;
  readonly #mailbox: Mailbox<NodeMessage>;
  readonly #actor: Actor<NodeMessage>;
  readonly #timers: TimerHandle[] = [];
  #isReadable = false;
  #isSynced = false;
  #copies = 0;
  #isLeaving = false;
  #lastRound: EvictionRound | undefined;
  #haveNodesChanged = false;

  constructor(options: DiscoveryNodeOptions) {
    const { config, runtime, network, overrides, onFailure } = options;
    this.#options = options;
    this.#durations = scaledDurations(config.timeScale);
    this.#mailbox = createMailbox('discovery', mailboxCapacity, { reserved: mailboxReserve });
    this.#registry = new Registry({
      clock: runtime.clock,
      random: runtime.random.fork('evictions'),
      rules: this.#durations,
      onChange: (env, appid, zone) => this.#onChange(env, appid, zone),
      overrides: overrides?.initial,
      onOverride: () => this.#overrides?.noteChange(),
    });
    this.#overrides = overrides && new OverrideKeeper(overrides, () => this.#registry.overrides(), runtime.logger);
    this.#peers = new Peers({
      ...config,
      address: config.advertise,
      registry: this.#registry,
      network,
      runtime,
      durations: this.#durations,
      onNewer: (instance, wallMs) => this.#post({ type: 'newer', instance, wallMs }),
      onCancelled: (id, cancelledAt) => this.#post({ type: 'cancelled', id, cancelledAt }),
    });
    this.#writes = new Writes(this.#registry, this.#peers);
    this.#polls = new PollDesk({
      registry: this.#registry,
      board: new PollBoard(),
      runtime,
      holdMs: this.#durations.pollHoldMs,
      onEnd: () => this.#post({ type: 'endPolls' }),
    });
    this.#startup = this.#createStartup();
    this.#actor = startActor({
      name: 'discovery',
      mailbox: this.#mailbox,
      timers: runtime.timers,
      maxBatch,
      handler: { handleBatch: (batch) => this.#handleBatch(batch) },
      onFailure: ({ cause }) => onFailure(cause),
    });
  }

  /** Reads the peers, registers the node with them and opens reads. Requests may come from the beginning on. */
  async start(): Promise<void> {
    const { timers } = this.#options.runtime;
    const { evictionRoundMs, recountMs, renewMs, probeMs, startupProtectionMs } = this.#durations;
    const every = (periodMs: number, message: NodeMessage): void => {
      this.#timers.push(timers.every(Math.max(1, periodMs), () => this.#post(message)));
    };
    this.#timers.push(timers.after(startupProtectionMs, () => this.#post({ type: 'openReads' })));
    await this.#startup.run();
    if (this.#isLeaving) return;
    this.#post({ type: 'synced' });
    every(evictionRoundMs, { type: 'evict' });
    every(recountMs, { type: 'recount' });
    every(renewMs, { type: 'renewOwn' });
    every(probeMs, { type: 'probe' });
  }

  /**
   * Answers a request as it came over the wire. The returned function abandons the request, which matters for polls.
   *
   * Unknown paths and wrong methods get their own HTTP status; everything else is HTTP 200 with a code, as clients expect.
   */
  handle(wire: WireRequest, reply: Reply): () => void {
    const method = methodOf(wire.name);
    if (method === undefined) {
      reply(codeAnswer(resultCode.notFound, 'there is no such path', 404));
      return () => {};
    }
    if (method !== wire.method) {
      reply(codeAnswer(resultCode.wrongMethod, `this path takes ${method}`, 405));
      return () => {};
    }
    try {
      return this.submit(parseRequest(wire), reply);
    } catch (error) {
      if (!(error instanceof ParameterError)) throw error;
      reply(codeAnswer(resultCode.invalidRequest, error.message));
      return () => {};
    }
  }

  /** Answers a request. The returned function gives it up. */
  submit(request: DiscoveryRequest, reply: Reply): () => void {
    const pending: PendingRequest = { request, reply, isAbandoned: false };
    if (this.#mailbox.send({ type: 'request', pending }) !== 'accepted') {
      reply(codeAnswer(resultCode.failed, 'the node has too much to do, or ends', 503));
    }
    return () => {
      pending.isAbandoned = true;
      if (pending.held !== undefined) this.#post({ type: 'abandoned', pending });
    };
  }

  /** Replaces the zone schedules of all apps, and wakes the pollers of apps whose schedule has changed. */
  schedule(schedules: readonly AppSchedule[]): void {
    this.#post({ type: 'schedules', schedules });
  }

  status(): DiscoveryNodeStatus {
    const { advertise, region, zone, env, hostname } = this.#options.config;
    return {
      address: advertise,
      region,
      zone,
      env,
      hostname,
      isReadable: this.#isReadable,
      apps: this.#registry.appCount,
      instances: this.#registry.size,
      polls: this.#polls.size,
      guard: this.#guardStatus(),
      peers: this.#peers.status(),
    };
  }

  /** The apps that the node holds now, for display. */
  apps(): Iterable<App> {
    return this.#registry.apps();
  }

  /** Tells the peers that the node leaves, answers the held polls, and stops. */
  async close(): Promise<void> {
    if (this.#isLeaving) return;
    this.#isLeaving = true;
    this.#startup.stop();
    for (const timer of this.#timers) timer.cancel();
    this.#post({ type: 'leave' });
    // At the first look the actor has not yet taken the message.
    const plan = { policy: retryPolicies.inProcess, timeoutMs: farewellMs };
    await poll(this.#options.runtime, plan, (look) => look > 1 && this.#peers.isIdle);
    this.#peers.close();
    this.#polls.close();
    await this.#actor.stop();
    await this.#overrides?.saved;
  }

  #createStartup(): Startup {
    const { config, network, runtime } = this.#options;
    const near = config.nodes.filter((address) => address !== config.advertise);
    const far = Object.entries(config.zones).filter(([zone, nodes]) => zone !== config.zone && nodes.length > 0);
    return new Startup({
      sources: [
        ...near.map((address) => ({ addresses: [address], isOwnZone: true })),
        ...far.map(([, addresses]) => ({ addresses, isOwnZone: false })),
      ],
      network,
      runtime,
      durations: this.#durations,
      onCopied: (instances, wallMs) => this.#post({ type: 'copied', instances, wallMs }),
      onLateCopy: (address, { isOwnZone }) => this.#introduce({ address, marks: isOwnZone ? nearMarks : farMarks }),
    });
  }

  #post(message: NodeMessage): void {
    if (this.#mailbox.sendControl(message) === 'full') {
      this.#options.runtime.logger.warn('the mailbox is full: a message of the node itself is lost', {
        type: message.type,
      });
    }
  }

  #onChange(env: string, appid: string, zone: string): void {
    this.#polls.changed(env, appid, zone);
    if (appid === discoveryAppid && env === this.#options.config.env) this.#haveNodesChanged = true;
  }

  #handleBatch(batch: readonly NodeMessage[]): void {
    for (const message of batch) this.#handle(message);
    if (this.#haveNodesChanged && this.#isSynced && !this.#isLeaving) {
      this.#haveNodesChanged = false;
      this.#peers.follow();
      this.#startup.hurry(this.#peers.status().map(({ address }) => address));
    }
    this.#polls.tell();
    this.#peers.flush();
  }

  #handle(message: NodeMessage): void {
    switch (message.type) {
      case 'request':
        if (!message.pending.isAbandoned) this.#answer(message.pending);
        return;
      case 'abandoned':
        this.#polls.giveUp(message.pending);
        return;
      case 'copied':
        this.#copies += 1;
        for (const instance of message.instances) this.#adopt(instance, message.wallMs);
        if (this.#isSynced) this.#openReads();
        return;
      case 'newer':
        this.#adopt(message.instance, message.wallMs);
        return;
      case 'cancelled': {
        const { id, cancelledAt } = message;
        this.#registry.cancel({ type: 'cancel', ...id, region: '', cancelledAt, isReplica: true, isFromZone: true });
        return;
      }
      case 'synced':
        this.#isSynced = true;
        this.#haveNodesChanged = true;
        this.#registerOwn();
        if (!this.#options.config.isProtected || this.#copies > 0) this.#openReads();
        return;
      case 'schedules':
        this.#registry.schedule(message.schedules);
        return;
      case 'openReads':
        if (this.#isSynced) this.#openReads();
        return;
      case 'leave':
        this.#writes.apply({ type: 'cancel', ...this.#ownId, ...client, region: '', cancelledAt: 0n });
        return;
      case 'renewOwn':
        this.#renewOwn();
        return;
      case 'evict':
        this.#evict();
        return;
      case 'recount':
        this.#registry.guard.recount(this.#registry.size);
        return;
      case 'probe':
        this.#peers.probe();
        return;
      case 'endPolls':
        this.#polls.endLate();
        return;
      default:
        message satisfies never;
    }
  }

  #answer(pending: PendingRequest): void {
    const { request, reply } = pending;
    switch (request.type) {
      case 'register':
      case 'renew':
      case 'cancel':
      case 'set':
        reply(this.#writes.answer(request));
        return;
      case 'override':
        this.#override(request, reply);
        return;
      case 'batch':
        reply(this.#writes.answerBatch(request.requests));
        return;
      default:
        if (!this.#isReadable) reply(notReadable);
        else if (request.type === 'poll') this.#polls.answer(pending, request);
        else if (request.type === 'fetch') reply(answerFetch(this.#registry, request));
        else if (request.type === 'fetchAll') reply(answerFetchAll(this.#registry));
        else reply(answerNodes(this.#peers.list()));
    }
  }

  /** An override is in force at once, and is acknowledged once it is saved. */
  #override(request: OverrideRequest, reply: Reply): void {
    const answer = this.#writes.answer(request);
    if (this.#overrides === undefined || this.#registry.find(request) === undefined) {
      reply(answer);
      return;
    }
    void this.#overrides.saved.then((error) => {
      const text = `the override is in force, but would be lost at a restart: ${error?.message}`;
      reply(error === undefined ? answer : codeAnswer(resultCode.failed, text));
    });
  }

  #openReads(): void {
    if (this.#isReadable) return;
    this.#isReadable = true;
    const { apps, instances } = this.status();
    this.#options.runtime.logger.info('the node answers reads', { apps, instances, peersRead: this.#copies });
  }

  #adopt(instance: Instance, wallMs: number | undefined): void {
    const { clock } = this.#options.runtime;
    const renewedMs = Number(instance.renewTimestamp / 1_000_000n);
    this.#registry.adopt(instance, Math.max(0, (wallMs ?? clock.wallMs()) - renewedMs));
  }

  get #ownId(): InstanceId {
    const { env, zone, hostname } = this.#options.config;
    return { env, appid: discoveryAppid, zone, hostname };
  }

  #registerOwn(): void {
    const { region, advertise } = this.#options.config;
    const request: RegisterRequest = {
      type: 'register',
      ...this.#ownId,
      ...client,
      region,
      addrs: [`http://${advertise}`],
      version: '',
      metadata: {},
      status: instanceStatus.ready,
      dirtyTimestamp: 0n,
      regTimestamp: 0n,
      upTimestamp: 0n,
      idleMs: 0,
    };
    this.#writes.apply(request);
  }

  #renewOwn(): void {
    const code = this.#writes.apply({ type: 'renew', ...this.#ownId, ...client, dirtyTimestamp: 0n, idleMs: 0 });
    if (code === resultCode.notFound) this.#registerOwn();
    for (const stranger of this.#peers.strangers()) this.#introduce(stranger);
  }

  /** Registers this node with a peer that does not list it. Other changes follow once the peer is listed here. */
  #introduce({ address, marks }: Stranger): void {
    const own = this.#registry.find(this.#ownId);
    if (own === undefined) return;
    const { network } = this.#options;
    const body = registerForm(own, 0, marks);
    network.call(address, { name: 'register', body, timeoutMs: this.#durations.peerTimeoutMs }).catch(() => {
      // Nobody is there; the next renewal of this node is the next attempt.
    });
  }

  #evict(): void {
    const { logger } = this.#options.runtime;
    const round = this.#registry.evict();
    this.#lastRound = round;
    if (round.evicted.length > 0) logger.info('evicted silent instances', { count: round.evicted.length });
    if (round.retained > 0) logger.warn('silent instances stay listed', { ...this.#guardStatus() });
  }

  #guardStatus(): GuardStatus {
    const { isProtected, renewals, threshold } = this.#registry.guard.verdict;
    const retained = this.#lastRound?.retained ?? 0;
    const rule = `${renewals} of at least ${threshold} expected renewals came in the last minute`;
    const reason =
      this.#lastRound === undefined
        ? 'the first minute is not over: nothing is known of renewals yet'
        : isProtected
          ? `${rule}: the network may be at fault, so that silent instances stay for an hour`
          : `${rule}: instances that are silent for 90 s go, a few a minute`;
    return { isProtected, renewals, threshold, retained, reason };
  }
}

const notReadable: Answer = codeAnswer(
  resultCode.failed,
  'the node has just started and has not read its peers yet: ask another one',
  503,
);
