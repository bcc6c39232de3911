import { createRequire } from 'node:module';
import { type Client, loadPackageDefinition, type ServiceClientConstructor } from '@grpc/grpc-js';
import type { EtcdSettings } from './etcd-options.ts';

/** The services that are called here. */
export type EtcdService = 'KV' | 'Lease' | 'Watch' | 'Auth';

interface ProtoLoader {
  loadSync(path: string, options: object): Parameters<typeof loadPackageDefinition>[0];
}

/**
 * Generates the clients from the proto files of the package etcd3, with that package's loader and options, so that messages have etcd3's
 * types. etcd3's own clients are not used: they come from whichever copy of grpc-js npm or a bundler has left for etcd3, and grpc-js
 * refuses credentials that another copy has made.
 */
function loadServices(): Readonly<Record<EtcdService, ServiceClientConstructor>> {
  const proto = createRequire(import.meta.url).resolve('etcd3/proto/rpc.proto');
  const { loadSync } = createRequire(proto)('@grpc/proto-loader') as ProtoLoader;
  const definition = loadSync(proto, { keepCase: true, longs: String, enums: String, defaults: true, oneofs: true });
  return loadPackageDefinition(definition)['etcdserverpb'] as Record<EtcdService, ServiceClientConstructor>;
}

/** The constructors of the gRPC clients of etcd's services. */
export const etcdServices: Readonly<Record<EtcdService, ServiceClientConstructor>> = loadServices();

let connections = 0;

/** The gRPC clients that share one connection to an etcd member. Each client is created when it is first used. */
export class EtcdClients {
  readonly #address: string;
  readonly #settings: EtcdSettings;
  readonly #clients = new Map<EtcdService, Client>();
  /** Channels with equal options share connections in the whole process; this number in the options keeps the connection apart. */
  readonly #connection = ++connections;

  constructor(address: string, settings: EtcdSettings) {
    this.#address = address;
    this.#settings = settings;
  }

  clientOf(service: EtcdService): Client {
    let client = this.#clients.get(service);
    if (client === undefined) {
      const { channelOptions, credentials } = this.#settings;
      const options = { ...channelOptions, 'flotilla.host': this.#connection };
      client = new etcdServices[service](this.#address, credentials, options);
      this.#clients.set(service, client);
    }
    return client;
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }
}
