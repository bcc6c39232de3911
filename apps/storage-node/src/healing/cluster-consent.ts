import { FramedStoreChannels } from '@flotilla/client';
import { flotillapb, metapb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import { isSchedulerError, OperatorClient, SchedulerError } from '@flotilla/scheduler-client';
import { judgeDispensability, type StoreAnswers, type Verdict } from './dispensability.ts';

/** The question of a damaged node to its cluster. */
export interface ConsentRequest {
  readonly clusterId: number;
  /** The node's store. */
  readonly storeId: number;
  /** Earlier stores of the node that the cluster may still count on. */
  readonly formerStoreIds: readonly number[];
  /** Where others reach the node. */
  readonly address: string;
  /** Where the scheduler is reached. */
  readonly endpoints: readonly string[];
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
}

const answerTimeoutMs = 2_000;

/**
 * Asks the scheduler and all other stores whether the cluster can do without the node's store. That store is closed before the question
 * and answers nobody. So of two damaged nodes that need each other, the one that asks later finds the other one silent.
 */
export async function askConsent(request: ConsentRequest): Promise<Verdict> {
  const { endpoints, runtime, signal } = request;
  try {
    await using operators = await OperatorClient.connect({ endpoints, runtime, signal });
    return await ask(operators, request);
  } catch (error) {
    signal.throwIfAborted();
    if (isSchedulerError(error, 'notBootstrapped')) return { type: 'never', reason: 'the scheduler knows no store' };
    if (!(error instanceof SchedulerError)) throw error;
    return { type: 'notYet', reason: `the scheduler does not answer (${error.message})` };
  }
}

async function ask(operators: OperatorClient, request: ConsentRequest): Promise<Verdict> {
  const { clusterId, formerStoreIds, signal, storeId } = request;
  if (operators.clusterId !== clusterId) {
    return { type: 'never', reason: `the scheduler is that of cluster ${operators.clusterId}, not of ${clusterId}` };
  }
  const stores = (await operators.listStores(signal)).flatMap(({ store }) => store ?? []);
  const own = stores.find(({ id }) => id === storeId);
  if (own === undefined) return { type: 'never', reason: `the scheduler does not know store ${storeId}` };
  if (own.state !== metapb.StoreState.Up) {
    return { type: 'never', reason: `store ${storeId} was told to leave the cluster` };
  }
  const answers = await askStores(stores, request);
  if (answers.has(storeId)) {
    return { type: 'never', reason: `its directory is a copy, and store ${storeId} runs at ${own.address}` };
  }
  const regions = (await operators.listRegions(signal)).flatMap(({ region }) => region ?? []);
  return judgeDispensability([...formerStoreIds, storeId], regions, answers);
}

async function askStores(stores: readonly metapb.Store[], request: ConsentRequest): Promise<StoreAnswers> {
  const { address, clusterId, runtime, signal } = request;
  const getStore = async (storeId: number) => stores.find(({ id }) => id === storeId);
  const channels = new FramedStoreChannels({ schedulerClient: { clusterId, getStore }, runtime });
  const answers = new Map<number, flotillapb.StoreStatusResponse>();
  const asked = stores.filter((store) => store.state !== metapb.StoreState.Tombstone && store.address !== address);
  try {
    await Promise.all(
      asked.map(async ({ id }) => {
        const outcome = await channels.attempt(id, flotillapb.Admin.storeStatus, {}, signal, answerTimeoutMs);
        if (outcome.type === 'answered' && outcome.response.store?.id === id) answers.set(id, outcome.response);
      }),
    );
    return answers;
  } finally {
    channels.close();
  }
}
