// Processes agree on steps through two keys of one collection, so that they need neither coordination nor rights beyond that collection.
//
//   state       the steps that are done, and the lease of the one that runs. Every write has the condition that the key is unchanged.
//   heartbeat   written now and then by the process that runs a step
//
// A waiter takes a step over when it has seen both keys unchanged for the time of the lease (`../lease-watch.ts`).
// Safety comes from the state: it fences all writes of the step, so a process that was paused can neither write nor record anything afterwards.
import { joinAbort, nextUuid, uuidText } from '@flotilla/runtime';
import { type Fence, TransactionError } from '@flotilla/txn-client';
import { entryValue, maxCollectionNameLength } from '@flotilla/txn-format';
import { type CollectionCallOptions, callOptions, checkOptions, invalid, shown } from '../call-options.ts';
import type { CollectionDependencies } from '../collection-dependencies.ts';
import { CollectionShape } from '../entries/collection-shape.ts';
import { parseVersion } from '../entries/version.ts';
import { withWriteFence, writeFencesOf } from '../entries/write-fence.ts';
import { LeaseWatch, leasePollMs, renewalsPerLease } from '../lease-watch.ts';
import { RoutedCollection } from '../routed-collection.ts';
import type { MigrateOptions, MigrationResult, MigrationStep, MigrationSteps } from './migration-calls.ts';
import {
  collectionPrefix,
  defaultName,
  isStepNumber,
  type Lease,
  type MigrationState,
  nextStep,
  type Program,
  stateOf,
  stateWith,
} from './migration-state.ts';

/** The state with the version of its key; `null` before the first step. */
interface Stored {
  readonly state: MigrationState;
  readonly version: string | null;
}

const maxNameLength = maxCollectionNameLength - collectionPrefix.length;
const leaseLimitsMs = { least: 100, usual: 10_000, most: 86_400_000 };
/** Once under way, a call outlasts so many failures of a request. A step would run again if its end were not recorded. */
const maxAttempts = 6;
const passingCodes = new Set(['unavailable', 'outcomeUnknown', 'lockTimeout', 'conflict']);

/** See `MigrationCalls.migrate`. */
export async function migrate(
  deps: CollectionDependencies,
  steps: MigrationSteps,
  given: MigrateOptions = {},
): Promise<MigrationResult> {
  const options = checkOptions('migrate', given, {
    ...callOptions,
    name: true,
    leaseMs: true,
    startsAfter: true,
    onProgress: true,
  });
  const { leaseMs = leaseLimitsMs.usual, name = defaultName, onProgress, startsAfter } = options;
  if (typeof name !== 'string' || name === '' || name.length > maxNameLength)
    throw invalid(`name: must have 1 to ${maxNameLength} characters, got ${shown(name)}`);
  if (!(typeof leaseMs === 'number' && leaseMs >= leaseLimitsMs.least && leaseMs <= leaseLimitsMs.most))
    throw invalid(`leaseMs: must be a number from ${leaseLimitsMs.least} to a day, got ${shown(leaseMs)}`);
  if (onProgress !== undefined && typeof onProgress !== 'function')
    throw invalid(`onProgress: must be a function, got ${shown(onProgress)}`);
  const checked = checkedSteps(steps);
  const program = { name, startsAfter, steps: [...checked.keys()] };
  const isBelowSteps = (step: number) => (step === 0 || isStepNumber(step)) && program.steps.every((own) => own > step);
  if (startsAfter !== undefined && !isBelowSteps(startsAfter))
    throw invalid(`startsAfter: must be 0 or a whole number below the first step, got ${shown(startsAfter)}`);
  return new Migration(deps, collectionPrefix + name, checked, leaseMs, options).run(program);
}

/** The steps in rising order. */
function checkedSteps(steps: MigrationSteps): Map<number, MigrationStep> {
  if (Object.prototype.toString.call(steps) !== '[object Object]')
    throw invalid(`migrate: expected an object of steps such as { 1: async () => {} }, got ${shown(steps)}`);
  const numbered = Object.entries(steps).map(([text, work]) => {
    const step = Number(text);
    if (!isStepNumber(step) || String(step) !== text)
      throw invalid(`migrate: a step's number is whole and above 0, got ${shown(text)}`);
    const whole: MigrationStep = typeof work === 'function' ? { run: work } : work;
    if (typeof whole?.run !== 'function')
      throw invalid(`migrate: step ${step} must be a function or { run, compatible }, got ${shown(work)}`);
    checkOptions(`migrate: step ${step}`, whole, { run: true, compatible: true });
    const { compatible = false } = whole;
    if (typeof compatible !== 'boolean' && !(isStepNumber(compatible) && compatible < step))
      throw invalid(
        `migrate: compatible of step ${step} must be a boolean or an earlier step, got ${shown(compatible)}`,
      );
    return [step, whole] as const;
  });
  return new Map(numbered.sort(([left], [right]) => left - right));
}

/** One call of `migrate`. */
class Migration {
  readonly #deps: CollectionDependencies;
  readonly #shape: CollectionShape<unknown, string>;
  readonly #stateKey: Uint8Array;
  readonly #records: RoutedCollection<unknown, string>;
  readonly #steps: ReadonlyMap<number, MigrationStep>;
  readonly #options: MigrateOptions;
  readonly #ran: number[] = [];
  readonly #watch: LeaseWatch;
  #leaseMs: number;
  /** The last step of another process that this call has waited for. */
  #awaitedStep = 0;

  constructor(
    deps: CollectionDependencies,
    collection: string,
    steps: ReadonlyMap<number, MigrationStep>,
    leaseMs: number,
    options: MigrateOptions,
  ) {
    this.#deps = deps;
    this.#shape = new CollectionShape(collection);
    this.#stateKey = this.#shape.storedKey('state');
    this.#records = new RoutedCollection(this.#shape, deps);
    this.#steps = steps;
    this.#watch = new LeaseWatch(deps.runtime.clock);
    this.#leaseMs = leaseMs;
    this.#options = options;
  }

  async run(program: Program): Promise<MigrationResult> {
    if (writeFencesOf(this.#deps).some(({ key }) => Buffer.compare(key, this.#stateKey) === 0))
      throw invalid('migrate: was called by one of its own steps, and would wait for itself');
    const { signal, timeoutMs } = this.#options;
    const read = () => this.#read({ signal, timeoutMs });
    for (let stored = await read().catch((error) => this.#explain(error)); ; stored = await this.#persist(read)) {
      const step = nextStep(stored.state, program);
      if (step === undefined) return { version: stored.state.done.at(-1) ?? 0, ran: this.#ran };
      const lease = stored.state.begun?.lease;
      if (lease === undefined || (await this.#hasRunOut(lease, step, stored))) await this.#take(step, stored);
      // The next read tells of an abort.
      else await this.#deps.runtime.timers.sleep(leasePollMs, signal).catch(() => {});
    }
  }

  /** Takes one look at another process's lease. */
  async #hasRunOut(lease: Lease, step: number, { version }: Stored): Promise<boolean> {
    const { onProgress, signal, timeoutMs } = this.#options;
    // The state was last written when the lease was taken.
    if (version !== null && this.#deps.isOfDeadProcess?.(parseVersion('version', version).commit) === true) return true;
    if (this.#awaitedStep !== step) onProgress?.({ step, state: 'waiting' });
    this.#awaitedStep = step;
    const heartbeat = await this.#persist(() => this.#records.getEntry('heartbeat', { signal, timeoutMs }));
    return this.#watch.look(`${version} ${heartbeat?.version}`, lease.ms);
  }

  /** Runs a step and records its end, unless another process is quicker or takes it over. */
  async #take(step: number, seen: Stored): Promise<void> {
    const { done } = seen.state;
    const said = this.#steps.get(step)?.compatible ?? false;
    const compatible = { ...seen.state.compatible, [step]: said === false ? undefined : said === true ? 0 : said };
    const lease = { id: uuidText(nextUuid(this.#deps.runtime)), ms: this.#leaseMs };
    const isOwn = ({ state }: Stored): boolean => state.begun?.lease?.id === lease.id;
    const isUnchanged = ({ version }: Stored): boolean => version === seen.version;
    if (!(await this.#replace(isUnchanged, stateWith(done, { step, lease }, compatible), isOwn))) return;
    try {
      await this.#perform(step, lease);
    } catch (error) {
      // The error of a step that was taken over does not count: the caller waits for the other process. Where the state cannot tell, the error does.
      const seemsOwn = !(error instanceof TransactionError && error.code === 'fenced');
      const release = this.#replace(isOwn, stateWith(done, { step }, compatible), () => seemsOwn);
      if (await release.catch(() => seemsOwn)) throw error;
      return this.#noteLoss();
    }
    const isDone = ({ state }: Stored): boolean => state.done.includes(step);
    if (!(await this.#replace(isOwn, stateWith([...done, step], undefined, compatible), isDone)))
      return this.#noteLoss();
    this.#ran.push(step);
    this.#options.onProgress?.({ step, state: 'done' });
  }

  /** Processes whose step blocks the event loop for longer than the lease would otherwise take it from each other for ever. */
  #noteLoss(): void {
    this.#leaseMs = Math.min(2 * this.#leaseMs, leaseLimitsMs.most);
  }

  async #perform(step: number, lease: Lease): Promise<void> {
    const { onProgress, signal } = this.#options;
    const stopping = new AbortController();
    const ended = new AbortController();
    const unlisten = [signal, this.#deps.feeds.closed].map((other) => {
      if (other?.aborted === true) stopping.abort(other.reason);
      return other && joinAbort(other, () => stopping.abort(other.reason));
    });
    void this.#beat(lease, ended.signal, () => stopping.abort(fencedError(step)));
    try {
      onProgress?.({ step, state: 'running' });
      const work = this.#steps.get(step) as MigrationStep;
      await withWriteFence(this.#deps, this.#fenceOf(step, lease), () => work.run({ signal: stopping.signal }));
    } finally {
      ended.abort();
      for (const remove of unlisten) remove?.();
    }
  }

  /** Shows that the process lives, until the step ends or its lease is lost. Never rejects. */
  async #beat(lease: Lease, ended: AbortSignal, onLoss: () => void): Promise<void> {
    const { isClosed, runtime } = this.#deps;
    const limits = { timeoutMs: this.#options.timeoutMs };
    while (!ended.aborted && !isClosed()) {
      try {
        await runtime.timers.sleep(lease.ms / renewalsPerLease, ended);
        // Unlike a call of the collection, this does not wait for admission behind a burst of the step's own calls.
        const isHeld = await this.#deps.transact(async (tx) => {
          const entries = tx.entries();
          const [pair] = await (await entries.reader()).readPairs([this.#stateKey]);
          if (this.#leaseIn(pair?.value) !== lease.id) return false;
          entries.write(this.#shape.storedKey('heartbeat'), entryValue(JSON.stringify(lease.id), undefined));
          return true;
        }, limits);
        if (!isHeld && !ended.aborted) return onLoss();
      } catch (error) {
        if (!ended.aborted) runtime.logger.debug('the heartbeat of a step of a migration has failed', { error });
      }
    }
  }

  #fenceOf(step: number, { id }: Lease): Fence {
    const raise = (stored: Uint8Array | undefined): undefined => {
      if (this.#leaseIn(stored) !== id) throw fencedError(step);
    };
    return { key: this.#stateKey, raise };
  }

  /** The id of the lease in a stored state. */
  #leaseIn(stored: Uint8Array | undefined): string | undefined {
    return stateOf(this.#shape.name, stored && this.#shape.decode(this.#stateKey, stored)).begun?.lease?.id;
  }

  /**
   * Writes the state if it is as expected, and resolves with whether it was. After a write of unknown outcome, `isResult` tells whether
   * a state comes from that write. The caller's signal does not cut this short, so that the state says what has happened.
   */
  #replace(
    isExpected: (stored: Stored) => boolean,
    next: MigrationState,
    isResult: (stored: Stored) => boolean,
  ): Promise<boolean> {
    const { timeoutMs } = this.#options;
    let mayBeWritten = false;
    return this.#persist(async () => {
      const stored = await this.#read({ timeoutMs });
      if (!isExpected(stored)) return mayBeWritten && isResult(stored);
      await this.#records.put('state', next, { ifVersion: stored.version, timeoutMs }).catch((error: unknown) => {
        mayBeWritten ||= error instanceof TransactionError && error.code === 'outcomeUnknown';
        throw error;
      });
      return true;
    });
  }

  async #read(limits: CollectionCallOptions): Promise<Stored> {
    const entry = await this.#records.getEntry('state', limits);
    return { state: stateOf(this.#shape.name, entry?.value), version: entry?.version ?? null };
  }

  async #persist<Result>(call: () => Promise<Result>): Promise<Result> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await call();
      } catch (error) {
        const isPassing = error instanceof TransactionError && passingCodes.has(error.code);
        if (!isPassing || attempt === maxAttempts) this.#explain(error);
      }
    }
  }

  #explain(error: unknown): never {
    if (!(error instanceof TransactionError) || error.code !== 'rejected') throw error;
    const needs = `migrate needs read on collection ${shown(this.#shape.name)}, and write to run a step`;
    throw new TransactionError('rejected', `${error.message}; ${needs}`, { cause: error });
  }
}

function fencedError(step: number): TransactionError {
  return new TransactionError('fenced', `step ${step} of migrate has failed, or another process has taken it over`);
}
