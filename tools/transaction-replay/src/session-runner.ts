import type { SimulatedRuntime } from '@flotilla/runtime';
import { TestCluster, type TestNode } from '@flotilla/test-harness';
import {
  clusterKeyOf,
  createTransactionClient,
  type TransactionClient,
  type TransactionConfig,
} from '@flotilla/transaction';
import type { SessionCase } from './case-file.ts';
import { formatBytes, NotationError, parseBytes } from './notation.ts';
import { beginByHand, ClosureSession, type SessionTransaction } from './session-transaction.ts';
import { type Stage, StageGate, type StopMode } from './stage-gate.ts';

/** How long a call may take: a commit's default time, and then the time to find out what became of it. */
const maxCallMs = 20_000;
/** A call that has not settled after this time counts as blocked by another transaction. */
const waitsAfterMs = 500;
/** Time enough for a client that is stopped at some point of its commit. */
const endlessMs = 3_600_000;
/** Transactions of this age keep their versions from being collected. */
const holdAfterMs = 2;

/** One client of a session, with its transaction. */
interface Participant {
  readonly runtime: SimulatedRuntime;
  readonly client: TransactionClient<Uint8Array>;
  readonly gate: StageGate;
  transaction: SessionTransaction | undefined;
  /** Its last call. */
  call: Promise<string>;
}

const protocols: Readonly<Record<string, Partial<TransactionConfig>>> = {
  '2pc': { onePhaseCommit: false, maxAsyncCommitKeys: 0 },
  async: { onePhaseCommit: false },
  onePhase: {},
};

/** Plays a session in a simulated cluster; the first difference, or nothing. */
export async function playSession(one: SessionCase): Promise<string | undefined> {
  const stores = one.steps.some((step) => step.startsWith('region transfer')) ? 2 : 1;
  const cluster = await TestCluster.start(stores);
  try {
    return await new Session(one, cluster).play();
  } finally {
    await cluster.close();
  }
}

class Session {
  readonly #case: SessionCase;
  readonly #cluster: TestCluster;
  readonly #participants = new Map<string, Participant>();

  constructor(one: SessionCase, cluster: TestCluster) {
    this.#case = one;
    this.#cluster = cluster;
  }

  async play(): Promise<string | undefined> {
    const { given = {}, regions = [], steps } = this.#case;
    for (const key of regions) await this.#cluster.orders.split(clusterKeyOf(parseBytes(key)));
    await this.#write(given);
    for (const [position, step] of steps.entries()) {
      const [action = '', expected = 'ok'] = step.split(' -> ');
      const got = await this.#perform(action, expected);
      if (!expected.split(' | ').map(normaliseResult).includes(got)) {
        return `step ${position + 1}, ${step}\n  got      ${got}`;
      }
    }
    const content = await this.#content();
    const wanted = Object.entries(this.#case.finally).map(([key, value]) => normaliseResult(`${key}=${value}`));
    const isSame = [...wanted].sort().join(' ') === [...content].sort().join(' ');
    return isSame ? undefined : `the end\n  expected ${wanted.join(' ')}\n  got      ${content.join(' ')}`;
  }

  async #perform(action: string, expected: string): Promise<string> {
    const [who = '', verb = '', ...args] = action.split(' ');
    if (who === 'clock') await this.#cluster.sleep(Number(verb.slice(1)));
    else if (who === 'region') await this.#changeRegion(verb, args[0] ?? '');
    else if (who === 'gc') await this.#collect();
    else return this.#step(this.#participant(who), verb, args, expected);
    return 'ok';
  }

  async #step(one: Participant, verb: string, args: readonly string[], expected: string): Promise<string> {
    const stop = /^(pause|silent|crash|lost)=(secondaries|prewritten|primary)$/.exec(args[0] ?? '');
    if (verb === 'crash') {
      this.#crash(one);
      return 'ok';
    }
    if (verb === 'continue') one.gate.goOn();
    else if (verb === 'begin') one.call = this.#begin(one, args);
    else if (verb !== 'settles') {
      if (stop !== null) one.gate.stopAt(stop[2] as Stage, stop[1] as StopMode);
      if (one.transaction === undefined) throw new NotationError(`no transaction has begun before ${verb}`);
      one.call = one.transaction.run(verb, args);
    }
    if (stop === null || stop[1] === 'lost') return this.#await(one.call, expected === 'waits');
    await this.#cluster.poll('the stage', () => one.gate.isReached, maxCallMs);
    if (stop[1] === 'crash') this.#crash(one);
    return 'ok';
  }

  async #begin(one: Participant, options: readonly string[]): Promise<string> {
    if (!options.includes('auto')) {
      one.transaction = await beginByHand(one.client, options);
      return 'ok';
    }
    const session = new ClosureSession(one.client, options);
    one.transaction = session;
    await session.begun;
    return 'ok';
  }

  /** The client's process ends: nothing of it goes on, and nothing that was held back is ever sent. */
  #crash(one: Participant): void {
    one.gate.stopAt('secondaries', 'crash');
    one.runtime.halt();
  }

  /** Lets time run until a call has settled. */
  async #await(call: Promise<string>, mayWait: boolean): Promise<string> {
    const { world } = this.#cluster;
    let result: string | undefined;
    let failure: unknown;
    call.then(
      (value) => {
        result = value;
      },
      (error: unknown) => {
        failure = error ?? new Error('the call failed');
      },
    );
    const endMs = world.nowMs + (mayWait ? waitsAfterMs : maxCallMs);
    while (result === undefined && failure === undefined && world.nowMs < endMs) await this.#cluster.sleep(10);
    if (failure !== undefined) throw failure;
    return result ?? 'waits';
  }

  #participant(name: string): Participant {
    let one = this.#participants.get(name);
    if (one === undefined) {
      if (!/^t\d+$/.test(name)) throw new NotationError(`no client is called ${name}`);
      one = this.#createParticipant(name);
      this.#participants.set(name, one);
    }
    return one;
  }

  #createParticipant(name: string): Participant {
    const { steps } = this.#case;
    const own = steps.filter((step) => step.startsWith(`${name} `));
    // Only a check in two phases has the stages at which a case can stop it.
    const hasStages = [/ begin .*serializable/, / commit \w+=/].every((wanted) =>
      own.some((step) => wanted.test(step)),
    );
    const { protocol = hasStages ? 'async' : 'onePhase' } = this.#case;
    const isStopped = own.some((step) => /(pause|silent)=/.test(step));
    // How long a call waits for locks, or a closure takes, is for the case to say.
    // A commit whose answers are all lost ends only with its time.
    const losesAnswers = own.some((step) => step.includes('lost='));
    const isPatient = isStopped || (!losesAnswers && own.some((step) => /-> waits$|begin auto/.test(step)));
    const runtime = this.#cluster.world.createRuntime(`client ${name}`);
    let gate: StageGate | undefined;
    const options = this.#cluster.transactionClientOptions(name, {
      runtime,
      config: {
        ...(steps.includes('gc') ? { holdAfterMs } : {}),
        ...protocols[protocol],
        ...(isPatient ? { timeoutMs: endlessMs } : {}),
        ...(isStopped ? { requestTimeoutMs: endlessMs } : {}),
        // Between two steps of a run others are free to write, however many runs were lost.
        lockAheadAfter: endlessMs,
      },
      through: (channels) => {
        gate = new StageGate(channels, runtime.timers);
        return gate;
      },
    });
    const stages = gate as unknown as StageGate;
    const client = createTransactionClient({ ...options, schedulerClient: stages.timed(options.schedulerClient) });
    return { runtime, client, gate: stages, transaction: undefined, call: Promise.resolve('ok') };
  }

  async #changeRegion(verb: string, keyText: string): Promise<void> {
    const { orders, scheduler } = this.#cluster;
    const key = clusterKeyOf(parseBytes(keyText));
    if (verb === 'split') {
      await orders.split(key);
      return;
    }
    const { id } = scheduler.mustRegion(key);
    const other = this.#cluster.nodes.find((node) => node !== this.#cluster.leader(id)) as TestNode;
    await orders.transferLeader(id, other);
  }

  async #collect(): Promise<void> {
    // Live transactions make themselves known first.
    await this.#cluster.sleep(10 * holdAfterMs);
    await this.#cluster.run(this.#participant('t0').client.collect(0));
  }

  async #write(pairs: { readonly [key: string]: string }): Promise<void> {
    const tx = await this.#cluster.run(this.#participant('t0').client.begin());
    for (const [key, value] of Object.entries(pairs)) tx.put(parseBytes(key), parseBytes(value));
    await this.#cluster.run(tx.commit());
  }

  async #content(): Promise<string[]> {
    const session = await this.#cluster.run(beginByHand(this.#participant('t0').client, []));
    const pairs = await this.#cluster.run(session.run('scan', ['*', '*']));
    return pairs === 'none' ? [] : pairs.split(' ');
  }
}

/** A value or pairs in the form that reads have them; other results are their own. */
function normaliseResult(text: string): string {
  if (!text.startsWith('0x') && !text.includes('=')) return text;
  const tokens = (pair: string) => pair.split('=').map((token) => formatBytes(parseBytes(token)));
  return text
    .split(' ')
    .map((pair) => tokens(pair).join('='))
    .join(' ');
}
