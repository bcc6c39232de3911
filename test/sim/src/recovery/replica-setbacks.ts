import type { TestNode } from '@flotilla/test-harness';
import { cutOff } from '../cut-off.ts';
import { ViolationError } from '../violation-error.ts';
import type { Setback, Stage } from './stage.ts';

/** A new replica is removed again twice: before it has written data, and afterwards. */
export const removalWhileInstalling: Setback = {
  description: 'a replica is removed while it installs a snapshot',
  async play(stage) {
    const { cluster, random } = stage;
    for (let number = 0; number < 5; number += 1) await cluster.run(stage.client.put(`x${number}`, 'value'));
    const spare = await stage.addSpare();
    await interruptInstallation(stage, spare, random.integer(1, 8));
    await interruptInstallation(stage, spare, Number.POSITIVE_INFINITY);
  },
};

/** Nobody is left to tell such a replica of its removal. */
export const absenceDuringMerge: Setback = {
  description: 'a store is down while its regions move away and merge',
  async play(stage) {
    const spare = await stage.addSpare();
    await splitInTwo(stage);
    const away = stage.nodesAt('x').at(-1) as TestNode;
    stage.cluster.crash(away);
    for (const key of ['p', 'x']) {
      await stage.carryOut(key, { type: 'movePeer', peer: { storeId: away.storeId }, storeId: spare.storeId });
    }
    await mergeAgain(stage);
    await stage.cluster.restart(away);
  },
};

/** Such a replica does not even know its range. */
export const blankReplicaDuringMerge: Setback = {
  description: 'a replica without data misses its removal and the merge of its region',
  async play(stage) {
    const { cluster } = stage;
    const spare = await stage.addSpare();
    await splitInTwo(stage);
    spare.snapshots.fault = (step) => {
      if (step === 'create') throw new Error('the disk takes no file');
    };
    // Either region may be the one that is merged away.
    const additions = new Map<string, number>();
    for (const key of ['p', 'x'])
      additions.set(key, await stage.order(key, { type: 'addPeer', storeId: spare.storeId }));
    await stage.expect('the store has replicas without data', () => spare.store?.status().length === 2);
    cluster.pause(spare);
    cutOff(cluster, spare);
    for (const [key, addition] of additions) await takeBack(stage, addition, spare, key);
    await mergeAgain(stage);
    cluster.resume(spare);
    cluster.network.heal();
  },
};

/** More is written during each step of a snapshot than the log keeps for a slow follower. */
export const slowLearner: Setback = {
  description: 'a slow store gets a replica of a busy region with a short log',
  config: { logGcThreshold: 10, logGcMaxEntries: 20 },
  async play(stage) {
    const { cluster, random } = stage;
    const spare = await stage.addSpare();
    const stepMs = random.integer(100, 300);
    for (const node of cluster.nodes) node.snapshots.fault = () => cluster.clock.timers.sleep(stepMs);
    let isOver = false;
    const write = async (): Promise<void> => {
      for (let number = 0; !isOver; number += 1) {
        await stage.client.put('x', String(number));
        await cluster.clock.timers.sleep(50);
      }
    };
    const from = { storeId: (stage.nodesAt('x').at(-1) as TestNode).storeId };
    const move = stage.carryOut('x', { type: 'movePeer', peer: from, storeId: spare.storeId }).finally(() => {
      isOver = true;
    });
    await cluster.run(Promise.all([move, write()]), 120_000);
    const installed = spare.store?.metrics().snapshotsApplied;
    if (installed !== 1) throw new ViolationError(`the new replica needed ${installed} snapshots`);
    for (const node of cluster.nodes) node.snapshots.fault = undefined;
  },
};

/** Adds a replica, holds its installation after `reads` reads of its files or once its first data are written, and removes it. */
async function interruptInstallation(stage: Stage, spare: TestNode, reads: number): Promise<void> {
  const { cluster } = stage;
  let readsLeft = reads;
  let isHeld = true;
  spare.snapshots.fault = async (step) => {
    if (step !== 'read') return;
    readsLeft = cluster.valueOn(spare, 'x0') === undefined ? readsLeft - 1 : 0;
    while (readsLeft <= 0 && isHeld) await cluster.clock.timers.sleep(100);
  };
  const addition = await stage.order('x', { type: 'addPeer', storeId: spare.storeId });
  await stage.expect('the installation is under way', () => readsLeft <= 0);
  await takeBack(stage, addition, spare);
  await stage.expect('the replica hears of its removal', () => spare.store?.status().length === 0);
  isHeld = false;
  await stage.expect('the region worker is idle', () => spare.store?.metrics().regionTasksPending === 0);
}

/** Cancels the addition of a replica, and removes the replica. */
async function takeBack(stage: Stage, addition: number, { storeId }: TestNode, key = 'x'): Promise<void> {
  stage.scheduler.core.cancelOperator(addition);
  await stage.carryOut(key, { type: 'removePeer', peer: { storeId } });
}

async function splitInTwo(stage: Stage): Promise<void> {
  for (const key of ['p', 'x']) await stage.cluster.run(stage.client.put(key, 'value'));
  await stage.carryOut('x', { type: 'splitRegion', keys: [Buffer.from('t')] });
  await stage.expect(
    'both parts report',
    () => stage.scheduler.regions().filter(({ leader }) => leader !== undefined).length === 4,
  );
}

async function mergeAgain(stage: Stage): Promise<void> {
  await stage.cluster.run(stage.scheduler.core.control.changeSettings({ splitMergeIntervalSec: 0 }));
  await stage.expect('the regions merge', () => stage.regionAt('p').id === stage.regionAt('x').id);
}
