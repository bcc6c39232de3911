import { type Client, loadPackageDefinition, type ServiceClientConstructor } from '@grpc/grpc-js';
import { fromJSON } from '@grpc/proto-loader';
import { etcdDescriptor } from '../generated/etcd-descriptor.ts';
import type { EtcdSettings } from './etcd-options.ts';

/** The services that are called here. */
export type EtcdService = 'KV' | 'Lease' | 'Watch' | 'Auth';

type EtcdServices = Readonly<Record<EtcdService, ServiceClientConstructor>>;

let services: EtcdServices | undefined;

/**
 * The constructor of the gRPC client of one of etcd's services. The constructors are made on first use, from the proto files of the package
 * etcd3 and with that package's options, so that messages have etcd3's types.
 */
export function etcdClientClass(service: EtcdService): ServiceClientConstructor {
  if (services === undefined) {
    const options = { longs: String, enums: String, defaults: true, oneofs: true };
    services = loadPackageDefinition(fromJSON(JSON.parse(etcdDescriptor), options))['etcdserverpb'] as EtcdServices;
  }
  return services[service];
}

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
      client = new (etcdClientClass(service))(this.#address, credentials, options);
      this.#clients.set(service, client);
    }
    return client;
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }
}
