// Spans by OpenTelemetry's semantic conventions for databases and messaging.
//
// The provider is taken from the global object that all copies of OpenTelemetry's API share. So a program without a provider loads no library,
// and one whose SDK brings an older API gets spans too, which the check of versions in our own copy would refuse.
import type { Attributes, Link, Span, SpanOptions, Tracer, TracerProvider } from '@opentelemetry/api';
import type { CallFacts } from './call-facts.ts';
import { type CallPlan, errorTypeOf, type Operation } from './call-plan.ts';

const apiKey: unique symbol = Symbol.for('opentelemetry.js.api.1');
const globals = globalThis as { readonly [apiKey]?: { readonly trace?: TracerProvider } };

/** The values of `SpanKind` and `SpanStatusCode`. */
const kinds = { internal: 0, client: 2, producer: 3, consumer: 4 } as const;
const errorStatus = 2;
const sampledFlag = 1;

/** How a span begins. */
export interface SpanStart extends SpanOptions {
  readonly name: string;
}

/** Names and describes the spans of one part of the product. */
export interface SpanStyle {
  /** The name of the tracer. */
  readonly scope: string;
  /** Names the server in the spans of jobs, which `start` does not describe. */
  readonly server?: Attributes;
  start(operation: Operation, plan: CallPlan, args: readonly unknown[]): SpanStart;
  /** Without this, a span tells only of its error. */
  end?(facts: CallFacts, plan: CallPlan, operation: Operation): Attributes;
}

/** Finds the tracer of a scope, however late the program registers its provider. */
export class TracerLookup {
  readonly #scope: string;
  #provider: TracerProvider | undefined;
  #tracer: Tracer | undefined;

  constructor(scope: string) {
    this.#scope = scope;
  }

  get tracer(): Tracer | undefined {
    const provider = globals[apiKey]?.trace;
    if (provider !== this.#provider) {
      this.#provider = provider;
      this.#tracer = provider?.getTracer(this.#scope);
    }
    return this.#tracer;
  }
}

/** The kind of a span that is no message. */
export function spanKindOf({ kind }: CallPlan): number {
  return kind === 'buffered' || kind === 'local' ? kinds.internal : kinds.client;
}

/** The spans of a database. `address` is the one by which the program has reached it, as `host:port`. */
export function databaseSpans(address: string | undefined): SpanStyle {
  const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(address ?? '') ?? [];
  const server = host === undefined ? {} : { 'server.address': host, 'server.port': Number(port) };
  return {
    scope: 'flotilla',
    server,
    start({ name, place: { collection, index, queue } }, plan, [first]) {
      const size = plan.isBatch && Array.isArray(first) ? first.length : undefined;
      const attributes: Attributes = { ...server };
      if (queue !== undefined) {
        Object.assign(attributes, messagingAttributes(name, queue));
        if (plan.sends) attributes['messaging.operation.type'] = plan.kind === 'buffered' ? 'create' : 'send';
        if (size !== undefined) attributes['messaging.batch.message_count'] = size;
        return { name: `${name} ${queue}`, kind: plan.sends ? kinds.producer : spanKindOf(plan), attributes };
      }
      attributes['db.system.name'] = 'flotilla';
      attributes['db.operation.name'] = name;
      if (collection !== undefined) attributes['db.collection.name'] = collection;
      if (index !== undefined) attributes['flotilla.index.name'] = index;
      if (size !== undefined && size > 1) attributes['db.operation.batch.size'] = size;
      return { name: collection === undefined ? name : `${name} ${collection}`, kind: spanKindOf(plan), attributes };
    },
    end: endAttributes,
  };
}

function messagingAttributes(name: string, queue: string): Attributes {
  return { 'messaging.system': 'flotilla', 'messaging.operation.name': name, 'messaging.destination.name': queue };
}

function endAttributes(facts: CallFacts, plan: CallPlan, { place }: Operation): Attributes {
  const attributes: Attributes = {};
  if (facts.key !== undefined) attributes['db.query.parameter.key'] = facts.key;
  if (facts.value !== undefined) attributes['db.query.parameter.value'] = facts.value;
  if (plan.kind === 'buffered') return attributes;
  if (facts.collections !== undefined) attributes['flotilla.collections'] = [...facts.collections];
  // The conventions for messaging have no name for this.
  attributes[place.queue === undefined ? 'db.response.returned_rows' : 'flotilla.returned_rows'] = facts.returnedRows;
  attributes['flotilla.examined_rows'] = facts.examinedRows;
  attributes['flotilla.cached_rows'] = facts.cachedRows;
  attributes['flotilla.runs'] = facts.runs;
  attributes['flotilla.time.admission_ms'] = facts.admissionMs;
  attributes['flotilla.time.lock_ms'] = facts.lockMs;
  attributes['flotilla.time.commit_ms'] = facts.commitMs;
  attributes['flotilla.time.leader_ms'] = facts.leaderMs;
  attributes['flotilla.time.scheduler_ms'] = facts.schedulerMs;
  return attributes;
}

/** One attempt at a job. */
export interface JobFacts {
  readonly id: string;
  /** Whether the program has chosen the id, which then counts as a key. */
  readonly hasOwnId: boolean;
  readonly attempt: number;
  /** What the job's record holds in the place of a `traceparent`. */
  readonly traceParent: unknown;
}

/** The span of a handler. It begins a trace, since a job may run days after its request, and many times. */
export function jobSpan(queue: string, job: JobFacts, showsKeys: boolean, server?: Attributes): SpanStart {
  const attributes = { ...server, ...messagingAttributes('process', queue) };
  attributes['messaging.operation.type'] = 'process';
  attributes['flotilla.job.attempt'] = job.attempt;
  if (showsKeys || !job.hasOwnId) attributes['messaging.message.id'] = job.id;
  return { name: `process ${queue}`, kind: kinds.consumer, root: true, links: linksTo(job.traceParent), attributes };
}

function linksTo(traceParent: unknown): Link[] {
  const parts = typeof traceParent === 'string' ? /^00-([0-9a-f]{32})-([0-9a-f]{16})-01$/.exec(traceParent) : null;
  const [, traceId, spanId] = parts ?? [];
  if (traceId === undefined || spanId === undefined) return [];
  return [{ context: { traceId, spanId, traceFlags: sampledFlag, isRemote: true } }];
}

/** A span as W3C's `traceparent`; `undefined` for one that no backend will get. */
export function traceParentOf(span: Span): string | undefined {
  const { spanId, traceFlags, traceId } = span.spanContext();
  return (traceFlags & sampledFlag) === 0 ? undefined : `00-${traceId}-${spanId}-01`;
}

/** Ends a span. The message of an error may hold keys and values. */
export function endSpan(span: Span, failure: { readonly error: unknown } | undefined, showsMessage: boolean): void {
  if (failure !== undefined) {
    const { error } = failure;
    const type = errorTypeOf(error);
    span.setStatus({ code: errorStatus, message: showsMessage && Error.isError(error) ? error.message : type });
    span.setAttribute('error.type', type);
  }
  span.end();
}
