import { nextTurn, type Runtime, type TimerHandle } from '@flotilla/runtime';
import type { Demand } from '@flotilla/security';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { ClusterAccess, type ConsoleCluster } from './cluster/cluster-access.ts';
import { type Allows, readsAllCollections } from './data/key-permission.ts';
import { failureOf } from './http/failure.ts';
import { LiveFeed } from './http/live-feed.ts';
import { streamLive } from './http/live-stream.ts';
import { servePageFiles } from './http/page-files.ts';
import { addPlaygroundRoute, type PlaygroundAccess, playgroundPath } from './http/playground-route.ts';
import { addRegionRoute } from './http/region-route.ts';
import { demandsOf, regionTopics } from './http/request-demand.ts';
import { guardHeader, refusalOf } from './http/request-guard.ts';
import { addRequestRoutes } from './http/request-routes.ts';
import { addTopRoute } from './http/top-route.ts';
import { withoutCollectionBounds } from './region/hidden-bounds.ts';
import type { Topic } from './topic.ts';
import { createTopics, type FindTopic } from './topics.ts';

/** The options of {@link createConsole}. */
export interface ConsoleOptions {
  /** The cluster; `undefined` while the node is joining it. */
  readonly cluster: () => ConsoleCluster | undefined;
  /** For whom a node that is joining waits, in words that follow "waits for". */
  readonly waitsFor?: (() => string | undefined) | undefined;
  /** Names of this machine by which its pages may be asked for, beside its addresses. */
  readonly hostNames: readonly string[];
  /** The origins under which a reverse proxy serves the pages, such as `https://ops.example.com`. */
  readonly origins?: readonly string[] | undefined;
  /** Whether keys and configuration may be changed from the pages. */
  readonly isEditable: boolean;
  /** Whether the cluster is the directory of a program. Only the pages of data, queues and coordination are shown then. */
  readonly isOfDirectory?: boolean | undefined;
  /** The playground that can kill and restart nodes; unset outside a playground. */
  readonly playground?: PlaygroundAccess | undefined;
  readonly runtime: Runtime;
}

/** A console that can be served. */
export interface Console {
  /**
   * Adds the pages and their API to an HTTP server. `refusalOf` returns the reason why the sender of a request lacks a permission; without
   * it, every request is allowed. `allows` asks the same without logging a refusal, for answers that leave something out.
   */
  addRoutes(app: FastifyInstance, refusalOf?: RefusalOfVisitor, allows?: AllowsVisitor): void;
  close(): Promise<void>;
}

type RefusalOfVisitor = (request: FastifyRequest, demand: Demand) => string | undefined;
type AllowsVisitor = (request: FastifyRequest, demand: Demand) => boolean;

/** How long connections to the cluster and cached data are kept after the last viewer has left. */
const restAfterMs = 30_000;

/** The open connections and topics of one cluster. */
interface Opened {
  readonly access: ClusterAccess;
  readonly findTopic: FindTopic;
  /** The feeds that have viewers, or had some recently. */
  readonly feeds: Map<string, LiveFeed>;
}

/** Makes the console of a node. It asks the cluster nothing while nobody looks. */
export function createConsole(options: ConsoleOptions): Console {
  return new NodeConsole(options);
}

class NodeConsole implements Console {
  readonly #options: ConsoleOptions;
  #opened: Opened | undefined;
  #rest: TimerHandle | undefined;
  #isClosed = false;

  constructor(options: ConsoleOptions) {
    this.#options = options;
  }

  addRoutes(
    app: FastifyInstance,
    refusalOfVisitor: RefusalOfVisitor = () => undefined,
    allows: AllowsVisitor = (request, demand) => refusalOfVisitor(request, demand) === undefined,
  ): void {
    const allowsOf =
      (request: FastifyRequest): Allows =>
      (demand) =>
        allows(request, demand);
    servePageFiles(app, this.#options.isOfDirectory === true);
    app.register(async (api) => {
      api.addHook('onRequest', async (request, reply) => {
        const refusal = refusalOf(originOf(request), this.#options.hostNames, this.#options.origins);
        if (refusal !== undefined) return reply.code(403).send({ error: refusal });
        // The nodes that a starting node waits for can be started from its own page.
        const needsCluster = request.routeOptions.url !== playgroundPath;
        if (needsCluster && this.#open() === undefined) return reply.code(503).send({ error: this.#absence() });
        this.#restLater();
        return undefined;
      });
      api.addHook('preHandler', async (request, reply) => {
        const { body, method, query } = request;
        const demands = demandsOf({ body, method, path: routedPathOf(request), query });
        for (const demand of demands) {
          const refusal = refusalOfVisitor(request, demand);
          if (refusal !== undefined) return reply.code(403).send({ error: refusal });
        }
        return undefined;
      });
      api.get('/api/live', (request, reply) => this.#live(request, reply, allowsOf(request)));
      api.get('/api/:topic', async (request, reply) => this.#read(request, reply, allowsOf(request)));
      const { isEditable, isOfDirectory = false, playground, runtime } = this.#options;
      if (playground !== undefined) addPlaygroundRoute(api, playground);
      const access = (): ClusterAccess => (this.#opened as Opened).access;
      addRegionRoute(api, { access, allowsOf, runtime });
      addTopRoute(api, { access, allowsOf });
      addRequestRoutes(api, { access, allowsOf, isEditable, isOfDirectory, runtime });
      api.setErrorHandler(async (error, _request, reply) => {
        const { statusCode, message } = failureOf(error);
        return reply.code(statusCode).send({ error: message });
      });
    });
  }

  async close(): Promise<void> {
    const opened = this.#opened;
    this.#isClosed = true;
    this.#opened = undefined;
    this.#rest?.cancel();
    await opened?.access.close();
  }

  /** Why there is no cluster to show. */
  #absence(): string {
    if (this.#isClosed) return 'the node is stopping';
    const awaited = this.#options.waitsFor?.();
    return `the node has not joined its cluster yet${awaited === undefined ? '' : `, and waits for ${awaited}`}`;
  }

  #open(): Opened | undefined {
    const cluster = this.#options.cluster();
    if (this.#opened !== undefined || cluster === undefined || this.#isClosed) return this.#opened;
    const { runtime } = this.#options;
    const access = new ClusterAccess(cluster, runtime);
    const findTopic = createTopics(access, {
      nowMs: () => runtime.clock.wallMs(),
      letOthers: () => nextTurn(runtime.timers),
      playground: () => this.#options.playground?.state ?? { nodes: [], here: '' },
    });
    this.#opened = { access, findTopic, feeds: new Map() };
    return this.#opened;
  }

  #live(request: FastifyRequest, reply: FastifyReply, allows: Allows): void {
    const names = [(request.query as Readonly<Record<string, unknown>>)['topic'] ?? []].flat().map(String);
    const feeds = names.flatMap((name) => this.#feedOf(name, allows) ?? []);
    if (feeds.length === 0 || feeds.length !== names.length) {
      void reply.code(404).send({ error: 'topic: expected names of answers, such as glance' });
      return;
    }
    reply.hijack();
    streamLive(feeds, reply.raw, this.#options.runtime);
    reply.raw.once('close', () => this.#restLater());
  }

  #feedOf(name: string, allows: Allows): LiveFeed | undefined {
    const { feeds } = this.#opened as Opened;
    const topic = this.#topicOf(name, allows);
    if (topic === undefined) return undefined;
    const key = hidesBounds(name, allows) ? `${name} without collections` : name;
    return feeds.getOrInsertComputed(key, () => new LiveFeed(name, topic, this.#options.runtime));
  }

  #topicOf(name: string, allows: Allows): Topic | undefined {
    const topic = this.#opened?.findTopic(name);
    return topic !== undefined && hidesBounds(name, allows) ? withoutCollectionBounds(topic) : topic;
  }

  async #read(request: FastifyRequest, reply: FastifyReply, allows: Allows): Promise<unknown> {
    const { topic: name } = request.params as { readonly topic: string };
    const topic = this.#topicOf(name, allows);
    if (topic === undefined) return reply.code(404).send({ error: `there is no /api/${name}` });
    const reading = new AbortController();
    reply.raw.once('close', () => reading.abort());
    const value = await topic.read(reading.signal);
    return topic.tell === undefined ? value : topic.tell(value, undefined);
  }

  /** Releases connections and caches once there has been no viewer for a while. */
  #restLater(): void {
    this.#rest?.cancel();
    if (this.#isClosed) return;
    this.#rest = this.#options.runtime.timers.after(restAfterMs, () => {
      const { feeds, access } = this.#opened ?? {};
      for (const [name, { hasViewers }] of feeds ?? []) if (!hasViewers) feeds?.delete(name);
      if (feeds === undefined || feeds.size > 0) return;
      // The stores' cached samples are dropped with the connections to them.
      this.#opened = undefined;
      void access?.close();
    });
  }
}

function hidesBounds(topic: string, allows: Allows): boolean {
  return regionTopics.test(topic) && !allows(readsAllCollections);
}

/** The path of the route that handles a request. The URL itself may spell that path in many ways, such as with escaped letters. */
function routedPathOf({ params, routeOptions }: FastifyRequest): string {
  const { topic = '' } = params as { readonly topic?: string };
  return (routeOptions.url ?? '').replace(':topic', encodeURIComponent(topic));
}

function originOf({ method, headers }: FastifyRequest) {
  const one = (name: string): string | undefined => {
    const value = headers[name];
    return Array.isArray(value) ? value[0] : value;
  };
  return { method, host: headers.host, origin: one('origin'), site: one('sec-fetch-site'), mark: one(guardHeader) };
}
