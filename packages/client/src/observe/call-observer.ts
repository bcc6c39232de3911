import type { Clock } from '@flotilla/runtime';
import type { Span, Tracer } from '@opentelemetry/api';
import { type CallFacts, dataOf, type RecordedData, type SlowCall } from './call-facts.ts';
import {
  type CallMeter,
  type CallPlace,
  type CallPlan,
  collectionOf,
  errorTypeOf,
  type Operation,
} from './call-plan.ts';
import { CallRecord, currentCall, withinCall } from './call-record.ts';
import { endSpan, type JobFacts, jobSpan, type SpanStyle, TracerLookup, traceParentOf } from './call-spans.ts';
import { awaitingFrames, type Handler, nameCaller } from './caller-stack.ts';

/** Who hears of calls. */
export interface CallObserverOptions {
  readonly clock: Clock;
  readonly meterOf: (name: string, place: CallPlace) => CallMeter;
  /** Without a style there are no spans. */
  readonly spans?: SpanStyle | undefined;
  /** `report` must not throw. */
  readonly slow?: { readonly thresholdMs: number; readonly report: (call: SlowCall) => void } | undefined;
  readonly recordData?: RecordedData | undefined;
}

/** A call under way that has a span, or may be reported. */
interface Detail {
  readonly operation: Operation;
  readonly plan: CallPlan;
  readonly data: Pick<CallFacts, 'key' | 'value'>;
  readonly span: Span | undefined;
  readonly record: CallRecord | undefined;
  readonly startMs: number;
}

type Failure = { readonly error: unknown } | undefined;
type Method = (...args: never[]) => unknown;

/**
 * Sees the calls of a program begin and end. It counts each, and names the caller in its error. As far as that is wanted, it also makes a
 * span of the call, and reports the call if it is slow. A call for which neither is wanted costs one promise and two looks at the clock.
 */
export class CallObserver {
  readonly #options: CallObserverOptions;
  readonly #clock: Clock;
  readonly #tracers: TracerLookup | undefined;
  readonly #recorded: RecordedData;

  constructor(options: CallObserverOptions) {
    this.#options = options;
    this.#clock = options.clock;
    this.#tracers = options.spans && new TracerLookup(options.spans.scope);
    this.#recorded = options.recordData ?? 'none';
  }

  operation(name: string, place: CallPlace): Operation {
    return { name, place, meter: this.#options.meterOf(name, place) };
  }

  /** Calls a method at once, and passes its result or its error on. */
  call(operation: Operation, plan: CallPlan, method: Method, target: unknown, args: readonly unknown[]): unknown {
    const tracer = this.#tracers?.tracer;
    if (plan.kind === 'items' || plan.kind === 'feed')
      return this.#items(operation, plan, args, Reflect.apply(method, target, args));
    if (tracer === undefined && plan.kind === 'buffered') {
      currentCall()?.noteCollection(collectionOf(operation.place));
      return Reflect.apply(method, target, args);
    }
    if (tracer !== undefined || this.#options.slow !== undefined)
      return this.#inDetail(tracer, operation, plan, method, target, args);
    const startMs = this.#clock.monotonicMs();
    return this.#counted(operation.meter, startMs, Reflect.apply(method, target, args));
  }

  /** Runs the handler of a job within a span. */
  job(queue: string, factsOf: () => JobFacts, handle: () => unknown): unknown {
    const tracer = this.#tracers?.tracer;
    if (tracer === undefined) return handle();
    const { name, ...start } = jobSpan(queue, factsOf(), this.#recorded !== 'none', this.#options.spans?.server);
    return tracer.startActiveSpan(name, start, async (span) => {
      try {
        await handle();
      } catch (error) {
        endSpan(span, { error }, this.#recorded === 'values');
        throw error;
      }
      span.end();
    });
  }

  /** A function of its own, so that a call which waits does not keep its arguments alive. */
  #counted(meter: CallMeter, startMs: number, result: Promise<unknown>): Promise<unknown> {
    const onFailure = (error: unknown): never => {
      meter.record(this.#clock.monotonicMs() - startMs, { error });
      nameCaller(error, onFailure);
      throw error;
    };
    return result.then((value) => {
      meter.record(this.#clock.monotonicMs() - startMs);
      return value;
    }, onFailure);
  }

  #inDetail(
    tracer: Tracer | undefined,
    operation: Operation,
    plan: CallPlan,
    method: Method,
    target: unknown,
    args: readonly unknown[],
  ): unknown {
    const run = (span?: Span): unknown => {
      const detail = this.#begin(operation, plan, args, span);
      let result: unknown;
      try {
        result = withinCall(detail.record, () => Reflect.apply(method, target, args));
      } catch (error) {
        this.#end(detail, run, { error });
        throw error;
      }
      if (plan.kind !== 'buffered') return this.#followed(detail, result as Promise<unknown>);
      this.#end(detail, run, undefined);
      return result;
    };
    if (tracer === undefined) return run();
    const { name, ...start } = (this.#options.spans as SpanStyle).start(operation, plan, args);
    return tracer.startActiveSpan(name, start, run);
  }

  #followed(detail: Detail, result: Promise<unknown>): Promise<unknown> {
    const onResult = (value: unknown): unknown => {
      this.#end(detail, onResult, undefined, detail.plan.rows?.(value as never));
      return value;
    };
    const onFailure = (error: unknown): never => {
      nameCaller(error, onFailure);
      this.#end(detail, onFailure, { error });
      throw error;
    };
    return result.then(onResult, onFailure);
  }

  /** The call begins with the first step. The iterator is changed and not wrapped, which would cost three promises for each item. */
  #items(operation: Operation, plan: CallPlan, args: readonly unknown[], items: AsyncIterator<unknown>): unknown {
    const [next, leave] = [items.next.bind(items), items.return?.bind(items)];
    let detail: Detail | undefined;
    let hasEnded = false;
    let rows = 0;
    // The time between the steps is the program's, and does not make the call slow.
    let [steps, busyMs] = [0, 0];
    const noteStep = (change: 1 | -1): void => {
      if (detail?.record === undefined || hasEnded) return;
      if (steps === 0 || steps + change === 0) busyMs -= change * this.#clock.monotonicMs();
      steps += change;
    };
    const end = (handler: Handler, failure?: Failure): void => {
      if (detail === undefined || hasEnded) return;
      hasEnded = true;
      this.#end(detail, handler, failure, rows, steps === 0 ? busyMs : busyMs + this.#clock.monotonicMs());
    };
    const onStep = (step: IteratorResult<unknown>): IteratorResult<unknown> => {
      noteStep(-1);
      if (step.done !== true) rows += 1;
      if (step.done === true || plan.kind === 'feed') end(onStep);
      return step;
    };
    const onFailure = (error: unknown): never => {
      nameCaller(error, onFailure);
      end(onFailure, { error });
      throw error;
    };
    items.next = () => {
      detail ??= this.#begin(operation, plan, args, this.#inactiveSpan(operation, plan, args));
      if (detail.record === undefined || hasEnded) return next().then(onStep, onFailure);
      noteStep(1);
      return withinCall(detail.record, next).then(onStep, onFailure);
    };
    const onLeft = (step: IteratorResult<unknown>): IteratorResult<unknown> => {
      end(onLeft);
      return step;
    };
    if (leave !== undefined) items.return = (value) => leave(value).then(onLeft, onFailure);
    return items;
  }

  #inactiveSpan(operation: Operation, plan: CallPlan, args: readonly unknown[]): Span | undefined {
    const tracer = this.#tracers?.tracer;
    if (tracer === undefined) return undefined;
    const { name, ...start } = (this.#options.spans as SpanStyle).start(operation, plan, args);
    return tracer.startSpan(name, start);
  }

  #begin(operation: Operation, plan: CallPlan, args: readonly unknown[], span: Span | undefined): Detail {
    const { slow, spans } = this.#options;
    const needsFacts = slow !== undefined || (spans?.end !== undefined && span?.isRecording() === true);
    const record = needsFacts ? new CallRecord(this.#clock) : undefined;
    if (record !== undefined && span !== undefined && plan.sends) record.traceParent = traceParentOf(span);
    const data = dataOf(plan, args, needsFacts ? this.#recorded : 'none');
    return { operation, plan, data, span, record, startMs: this.#clock.monotonicMs() };
  }

  #end(detail: Detail, handler: Handler, failure: Failure, rows?: number, busyMs?: number): void {
    const { operation, plan, record, span } = detail;
    const { slow, spans } = this.#options;
    const returnedRows = rows ?? record?.innerRows ?? 0;
    record?.end(collectionOf(operation.place), returnedRows);
    const durationMs = this.#clock.monotonicMs() - detail.startMs;
    const mayBeSlow = plan.kind !== 'buffered' && !plan.waits;
    const isSlow = slow !== undefined && mayBeSlow && (busyMs ?? durationMs) >= slow.thresholdMs;
    const facts =
      record && (span !== undefined || isSlow) && factsOf(detail, record, durationMs, returnedRows, failure);
    if (plan.kind !== 'buffered') operation.meter.record(durationMs, failure);
    if (facts && spans?.end !== undefined) span?.setAttributes(spans.end(facts, plan, operation));
    if (span !== undefined) endSpan(span, failure, this.#recorded === 'values');
    if (facts && isSlow) slow.report({ ...facts, stack: awaitingFrames(handler).join('\n') });
  }
}

function factsOf(
  { data, operation }: Detail,
  { cachedRows, collections, examinedRows, runs, spentMs }: CallRecord,
  durationMs: number,
  returnedRows: number,
  failure: Failure,
): CallFacts {
  const facts: { -readonly [Name in keyof CallFacts]: CallFacts[Name] } = {
    operation: operation.name,
    durationMs: rounded(durationMs),
    admissionMs: rounded(spentMs.admission),
    lockMs: rounded(spentMs.lock),
    commitMs: rounded(spentMs.commit),
    leaderMs: rounded(spentMs.leader),
    schedulerMs: rounded(spentMs.scheduler),
    runs: Math.max(1, runs),
    examinedRows,
    cachedRows,
    returnedRows,
  };
  if (collections !== undefined) facts.collections = [...collections];
  if (failure !== undefined) facts.error = errorTypeOf(failure.error);
  return Object.assign(facts, operation.place, data);
}

function rounded(ms: number): number {
  return Math.round(ms * 1_000) / 1_000;
}
