import { connect as connectDatabase } from 'flotilla';
import { createRawClient } from 'flotilla/client';
import { createSystemRuntime, silentLogger } from 'flotilla/runtime';
import { GrpcSchedulerClient } from 'flotilla/scheduler-client';
import { withCertificates } from 'flotilla/security';
import { createTransactionClient } from 'flotilla/transaction';
import { CollectionStore } from '../collection-store.ts';
import { FlotillaStore } from '../flotilla-store.ts';
import { fill, type LoadedStore, runLoad, runProbe } from '../load.ts';
import type { LoadTarget } from '../message.ts';
import { serveRequests } from '../serve-requests.ts';

// The process that drives the cluster over gRPC, and etcd where its own client cannot be built.

const world = createSystemRuntime({ logger: silentLogger });

serveRequests(async (request, reply) => {
  if (request.type === 'stop') process.exit(0);
  if (request.type !== 'fill' && request.type !== 'load' && request.type !== 'probe') {
    throw new Error(`${request.type}: not what a generator does`);
  }
  if (request.target === undefined) throw new Error(`${request.type}: no target`);
  const { connections } = request.plan;
  const most = request.type === 'probe' ? connections : Math.min(connections, request.plan.clients);
  const store = await connect(request.target, most);
  try {
    if (request.type === 'probe') {
      const pauseMs = await runProbe(store, request.plan, world, () => reply({ type: 'measuring' }));
      reply({ type: 'probed', pauseMs });
    } else if (request.type === 'fill') {
      await fill(store, request.plan);
      reply({ type: 'filled' });
    } else {
      const result = await runLoad(store, request.plan, world, () => reply({ type: 'measuring' }));
      reply({ type: 'loaded', result });
    }
  } finally {
    await store.close();
  }
});
process.send?.({ type: 'ready', address: '' });

async function connect(target: LoadTarget, connections: number): Promise<LoadedStore> {
  if (target.type === 'etcd') {
    // A project with another release lacks the libraries of this module.
    const { EtcdStore } = await import('../etcd-store.ts');
    return new EtcdStore(target.addresses, connections);
  }
  if (target.type === 'collection') {
    const databases = Array.from({ length: connections }, () => connectDatabase(target.schedulerAddress));
    return new CollectionStore(await Promise.all(databases));
  }
  const { certs, schedulerAddress } = target;
  const runtime = await withCertificates(world, certs === undefined ? undefined : { directory: certs, name: 'root' });
  const schedulerClient = await GrpcSchedulerClient.connect({ endpoints: [schedulerAddress], runtime });
  const clients = Array.from({ length: connections }, () => createRawClient({ schedulerClient, runtime }));
  const transactionClients = clients.map(() => createTransactionClient({ schedulerClient, runtime }));
  const store = new FlotillaStore(clients, transactionClients);
  return {
    put: (key, value) => store.put(key, value),
    get: (key) => store.get(key),
    transact: (keys, value) => store.transact(keys, value),
    close: async () => {
      await store.close();
      await schedulerClient.close();
    },
  };
}
