import { createSystemRuntime, silentLogger } from 'flotilla/runtime';
import { Phase, scatteredKey } from '../../large/phase.ts';
import { openStore, type StoreTarget } from '../../large/stores.ts';
import { serveRequests } from '../serve-requests.ts';

// `large-driver.js TARGET`: the callers of the large suite, with the database in the same process unless that is a cluster.
// TARGET is a `StoreTarget` as JSON. The process is ready when a first read has been answered.

const runtime = createSystemRuntime({ logger: silentLogger });
const store = await openStore(JSON.parse(process.argv[2] ?? '') as StoreTarget, runtime);
await store.get(scatteredKey(0));
let phase: Phase | undefined;

serveRequests(async (request, reply) => {
  if (request.type === 'beginPhase') {
    phase = new Phase(store, request.plan, runtime);
    void phase.run();
    reply({ type: 'measuring' });
  } else if (request.type === 'progress' && phase !== undefined) reply({ type: 'progress', progress: phase.report() });
  else throw new Error(`${request.type}: not what the driver of the large suite does`);
});
process.send?.({ type: 'ready', address: '' });
