import { createProgramLogger } from 'flotilla/program';
import { createSystemRuntime } from 'flotilla/runtime';
import { defaultStorageNodeConfig, startStorageNode } from 'flotilla/storage-node';
import { FlotillaStore } from '../flotilla-store.ts';
import { fill, runLoad } from '../load.ts';
import { unreachedRegionBytes } from '../options.ts';
import { serveRequests } from '../serve-requests.ts';

// `embedding-program.js DATA_DIRECTORY ADDRESS splits|fixed`: a program that holds the first node of a cluster, with default settings, and
// loads that node through a client inside. With `fixed`, regions never split by size.

const [dataDir = '', listen = '', regions] = process.argv.slice(2);
const options = { logLevel: 'warn', logFormat: 'json' } as const;
const logger = createProgramLogger(options, { isTerminal: false, showsColour: false });
const runtime = createSystemRuntime({ logger });
const config = {
  ...defaultStorageNodeConfig,
  ...options,
  ...(regions === 'fixed' && { regionMaxBytes: unreachedRegionBytes, regionSplitBytes: unreachedRegionBytes }),
  dataDir,
  listen,
  schedulerListen: '127.0.0.1:0',
  http: '127.0.0.1:0',
};
const node = await startStorageNode(config, runtime, { version: 'bench' });
const store = new FlotillaStore([node.createClient()], [node.createTransactionClient()]);

serveRequests(async (request, reply) => {
  if (request.type === 'fill') {
    await fill(store, request.plan);
    reply({ type: 'filled' });
  } else if (request.type === 'load') {
    const result = await runLoad(store, request.plan, runtime, () => reply({ type: 'measuring' }));
    reply({ type: 'loaded', result });
  } else if (request.type === 'stop') {
    await store.close();
    await node.close();
    process.exit(0);
  } else throw new Error(`${request.type}: not what a program with a node inside does`);
});
process.send?.({ type: 'ready', address: node.addresses.grpc });
