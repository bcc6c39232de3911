import type { Socket } from 'node:net';
import { types } from 'node:util';
import { createHttp1Server, type ListenAddress, parseListenAddress } from '@flotilla/rpc';
import { openListeningPort, type UserCheck } from '@flotilla/rpc/server';
import type { Certificates, Runtime } from '@flotilla/runtime';
import { AccessList, Audit, type Demand, type Identity, siteRefusalOf, type TrustedSites } from '@flotilla/security';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Registry } from 'prom-client';
import { Visitors } from './access/visitors.ts';
import { readableMetrics } from './metrics/readable-metrics.ts';
import { ScrapedMetrics } from './metrics/scraped-metrics.ts';

/** Whether a store can serve, and if not, why. */
export interface Readiness {
  readonly isReady: boolean;
  /** One line for each thing that is not ready. */
  readonly reasons: readonly string[];
}

/** The options of `startHttpServer`. */
export interface HttpServerOptions {
  /** `host:port`; `:port` is loopback, port 0 lets the system choose. */
  readonly listen: string;
  readonly registry: Registry;
  readonly readiness: () => Readiness;
  /** The content of `/status`; bytes and bigints are turned into text. */
  readonly status: () => unknown;
  /** Adds further routes; `refusalOf` checks the permissions of a request's sender, and `allows` does so without logging. */
  readonly addRoutes?:
    | ((app: FastifyInstance, refusalOf: RefusalOfRequest, allows: Visitors['allows']) => void)
    | undefined;
  /** Whether those routes may have JSON schemas; true unless given. Without them the server does not load Fastify's compilers. */
  readonly allowsSchemas?: boolean | undefined;
  /** The permissions of users identified by a certificate; none by default. */
  readonly access?: AccessList | undefined;
  /** Further names and sites from which a browser may ask for `/metrics` and `/status`. */
  readonly trusted?: TrustedSites | undefined;
  readonly runtime: Runtime;
}

/**
 * Checks that a request's sender has the permission `demand`. Returns the reason for a refusal, which is logged, or
 * `undefined` if allowed.
 */
export type RefusalOfRequest = (request: FastifyRequest, demand: Demand) => string | undefined;

/** An HTTP server that listens. */
export interface HttpServer {
  /** Where it listens, with the real port. */
  readonly address: ListenAddress;
  close(): Promise<void>;
}

function refuseSchemas(): never {
  throw new TypeError('a route has a schema, and the server was started with allowsSchemas: false');
}

/** Paths that need no certificate, since health probes have none. */
const probePaths: readonly string[] = ['/livez', '/readyz'];

/**
 * Serves `/livez` (the process runs), `/readyz` (it can serve; 503 with the reasons otherwise), `/metrics` (Prometheus text)
 * and `/status` (JSON). Where there are certificates, the first two alone are open to clients without one, and the others to monitors.
 * Where there are none, the first three are open to the machine's other users.
 *
 * @throws {ServerError} with code `invalidAddress`, `addressInUse`, `addressNotAvailable`, `permissionDenied` or `listenFailed`.
 */
export async function startHttpServer(options: HttpServerOptions): Promise<HttpServer> {
  const { registry, readiness, status, runtime } = options;
  const wanted = parseListenAddress(options.listen);
  const { certificates } = runtime;
  if (certificates !== undefined) registerExpiry(registry, certificates);
  // Loaded here, so that a node without an HTTP port, as `flotilla-etcd` usually is, does not hold the library's code.
  const { default: fastify } = await import('fastify');
  const { allowsSchemas = options.addRoutes !== undefined } = options;
  const app = fastify({
    logger: false,
    bodyLimit: 1_024,
    serverFactory: (handler) => createHttp1Server(handler),
    schemaController: {
      compilersFactory: allowsSchemas ? {} : { buildValidator: refuseSchemas, buildSerializer: refuseSchemas },
    },
  });
  const openPaths = certificates === undefined ? [...probePaths, '/metrics'] : probePaths;
  const audit = new Audit(runtime.logger);
  const visitors = new Visitors(options.access ?? new AccessList(), audit);
  const monitorRefusalOf = (request: FastifyRequest, reply: FastifyReply): string | undefined => {
    const refusal =
      siteRefusalOf(request.raw, options.trusted ?? {}) ?? visitors.refusalOf(request, { type: 'monitor' });
    const { origin } = request.headers;
    if (refusal === undefined && origin !== undefined)
      reply.headers({ 'access-control-allow-origin': origin, vary: 'origin' });
    return refusal;
  };
  const userChecks = guardRoutes(app, openPaths, audit);
  app.get('/livez', async (_request, reply) => reply.type('text/plain').send('ok\n'));
  app.get('/readyz', async (_request, reply) => {
    const { isReady, reasons } = readiness();
    return reply.code(isReady ? 200 : 503).send({ ready: isReady, reasons });
  });
  app.get('/metrics', async (request, reply) => {
    const refusal = monitorRefusalOf(request, reply);
    if (refusal !== undefined) return reply.code(403).type('text/plain').send(`${refusal}\n`);
    const text = readableMetrics(await registry.metrics(), (demand) => visitors.allows(request, demand));
    return reply.type(registry.contentType).send(text);
  });
  app.get('/status', async (request, reply) => {
    const refusal = monitorRefusalOf(request, reply);
    if (refusal !== undefined) return reply.code(403).send({ error: refusal });
    const isShown = (key: Uint8Array): boolean => visitors.mayRead(request, key);
    return reply.type('application/json').send(JSON.stringify(status(), textOfBytes(isShown)));
  });
  app.setErrorHandler(async (error: Error & { readonly statusCode?: number }, request, reply) => {
    const statusCode = error.statusCode ?? 500;
    if (statusCode >= 500) runtime.logger.error('an HTTP request failed', { url: request.url.split('?', 1)[0], error });
    // Only a route that knows why it cannot answer gives 503. The message of any other failure may tell of the server's inside.
    const isExplained = statusCode < 500 || statusCode === 503;
    return reply.code(statusCode).send({ error: isExplained ? error.message : 'internal error' });
  });
  options.addRoutes?.(app, visitors.refusalOf, visitors.allows);
  await app.ready();
  const sockets = new Set<Socket>();
  const serve = (socket: Socket, identity?: Identity): void => {
    sockets.add(socket);
    visitors.admit(socket, identity);
    socket.once('close', () => sockets.delete(socket));
    app.server.emit('connection', socket);
  };
  const serveUnchecked = (socket: Socket, checkUser: UserCheck): void => {
    userChecks.set(socket, checkUser);
    serve(socket);
  };
  const port = await openListeningPort({
    ...{ address: wanted, protocols: [], serveOther: serve, servesUnchecked: () => serveUnchecked, runtime },
    serveStranger: (socket, refusal) => serveUnchecked(socket, async () => refusal),
  });
  return {
    address: port.address,
    close: async () => {
      port.close();
      for (const socket of sockets) socket.destroy();
      await app.close();
      app.server.close();
    },
  };
}

/** Refuses all but `openPaths` on a connection whose check, in the returned map, gives a refusal. */
function guardRoutes(app: FastifyInstance, openPaths: readonly string[], audit: Audit): WeakMap<Socket, UserCheck> {
  const userChecks = new WeakMap<Socket, UserCheck>();
  app.addHook('onRequest', async (request, reply) => {
    if (openPaths.includes(request.routeOptions.url ?? '')) return;
    const { socket } = request.raw;
    const refusal = await userChecks.get(socket)?.();
    if (refusal === undefined) return;
    if (socket.destroyed) return reply.hijack();
    audit.note('refusal', 'nobody', { from: request.ip, reason: refusal });
    // Only a new connection shows whether the certificates have been mended.
    return reply.code(403).header('connection', 'close').type('text/plain; charset=utf-8').send(`${refusal}\n`);
  });
  return userChecks;
}

function registerExpiry(registry: Registry, certificates: Certificates): void {
  const metrics = new ScrapedMetrics(registry, 'flotilla_certificate_');
  const until = 'until the certificates of this process expire.';
  metrics.gauge('remaining_seconds', `Seconds ${until}`, () => certificates.daysLeft * 86_400);
  metrics.gauge('days_left', `Days ${until}`, () => certificates.daysLeft);
}

/** A JSON replacer that writes bytes, which are always keys, in hexadecimal; a key that `isShown` rejects becomes a placeholder. */
function textOfBytes(isShown: (key: Uint8Array) => boolean): (name: string, value: unknown) => unknown {
  const textOf = (key: Buffer): string => (isShown(key) ? key.toString('hex') : 'hidden');
  return (_name, value) => {
    if (typeof value === 'bigint') return value.toString();
    if (types.isUint8Array(value)) return textOf(Buffer.from(value));
    // JSON.stringify calls a Buffer's own toJSON before it asks us.
    const { type, data } = (value ?? {}) as { readonly type?: unknown; readonly data?: unknown };
    return type === 'Buffer' && Array.isArray(data) ? textOf(Buffer.from(data)) : value;
  };
}
