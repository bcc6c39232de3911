// The days on which people use an archive. Each begins and ends with an application in production that has its archive.
import { BackupError } from '@flotilla/archive';
import { clientOf, expect, type Operation } from './operation.ts';
import type { SimulatedMachine, StartOptions } from './simulated-machine.ts';

const latest = { atMs: Number.POSITIVE_INFINITY };
const stagingKey = 'account/staging';

/** By their names. */
export const operatorDays: Readonly<Record<string, (operation: Operation) => Promise<void>>> = {
  'a deploy with overlap': deployWithOverlap,
  'a deploy that is rolled back': rollBack,
  'a stale copy': openStaleCopy,
  'a lost machine': loseMachine,
  'a killed restore': killRestore,
  'a drill': drill,
  'staging with the options of production': startStaging,
  'a missing mount': bootWithoutMount,
  'a full target': fillTarget,
  'a clock that jumps': letClockJump,
  'a start with a wrong clock': startWithWrongClock,
  'one trouble after another': addTroubles,
};

/** The new instance starts on an empty disk while the old one is idle or busy, and the old one closes sooner or later. */
async function deployWithOverlap(operation: Operation): Promise<void> {
  const old = operation.production;
  const options = { ...operation.options, restoresIfEmpty: true };
  await restart(operation, options);
  const successor = operation.newMachine();
  let isOldServing = true;
  const starting = refusalOf(successor, options).then((refusal) => ({ refusal, wasEarly: isOldServing }));
  await operation.sleep(operation.draw(0, 9_000, 25_000));
  await operation.work(operation.draw(1, 3_000));
  isOldServing = false;
  await old.stop();
  const { refusal, wasEarly } = await starting;
  expect(refusal !== undefined || !wasEarly, 'two instances have served at once');
  if (refusal !== undefined) {
    await expectNothingLeft(successor, refusal, 'archiveInUse');
    await successor.start(options);
  }
  await operation.promote(successor);
}

/** The new instance starts, perhaps writes, and ends. Then the old instance is started again on its disk. */
async function rollBack(operation: Operation): Promise<void> {
  const old = operation.production;
  const options = { ...operation.options, restoresIfEmpty: true };
  await restart(operation, options);
  await old.stop();
  const successor = operation.newMachine();
  await successor.start(options);
  const hasWritten = operation.draw(true, false);
  if (hasWritten) {
    operation.production = successor;
    await operation.work(1_000);
  }
  await (hasWritten || operation.draw(true, false) ? successor.stop() : successor.kill());
  old.warnings.length = 0;
  await old.start(options);
  const told = old.warnings.join();
  if (!hasWritten) {
    expect(/has taken over/.test(told), `the old instance does not take its unchanged archive back: ${told}`);
    return successor.wipe();
  }
  expect(/has newer writes/.test(told), `the old instance is not told that it lacks writes: ${told}`);
  await old.wipe();
  await old.start(options);
  await operation.promote(old);
}

/** The latest state is restored, production writes on and closes, and then the copy is opened. */
async function openStaleCopy(operation: Operation): Promise<void> {
  const { options, production } = operation;
  const copy = operation.newMachine();
  await copy.restore(latest);
  const wasUsed = operation.draw(true, false);
  if (wasUsed) copy.use();
  await operation.work(1_000);
  await production.stop();
  const refusal = await refusalOf(copy, options);
  expect(refusal === undefined || wasUsed, `a copy that was never used does not catch up: ${refusal?.message}`);
  if (refusal === undefined) return operation.promote(copy);
  await copy.wipe();
  await production.start(options);
}

/** The successor starts on an empty disk, at first while the target is down, or without the option that restores. */
async function loseMachine(operation: Operation): Promise<void> {
  const { options, target } = operation;
  const lostAtMs = operation.nowMs;
  await operation.production.kill();
  const successor = operation.newMachine();
  target.isDown = true;
  const outage = operation.sleep(operation.draw(50, 3_000, 15_000)).then(() => {
    target.isDown = false;
  });
  const refusal = await refusalOf(successor, { ...options, restoresIfEmpty: false });
  await expectNothingLeft(successor, refusal, 'archiveInUse', 'archiveUnavailable');
  await outage;
  await successor.start({ ...options, restoresIfEmpty: true });
  operation.options = { ...options, restoresIfEmpty: true };
  await operation.promote(successor, lostAtMs - options.intervalMs - 1_200);
}

/** A restore to some seconds ago is killed, and is run again later, through an outage. */
async function killRestore(operation: Operation): Promise<void> {
  const machine = operation.newMachine();
  const agoMs = operation.nowMs - (operation.calmTimesMs.at(-1) as number);
  const first = await machine.restore({ atMs: operation.nowMs - agoMs, agoMs }, { isKilled: true });
  const refusal = await refusalOf(machine, { ...operation.options, restoresIfEmpty: false });
  expect(refusal?.code === 'restoreRefused', `half a restore is not refused: ${refusal?.message}`);
  await operation.work(1_000);
  const again = machine.restore({ atMs: operation.nowMs - agoMs, agoMs });
  await operation.sleep(60);
  operation.target.isDown = true;
  await operation.sleep(operation.draw(20_000, 20_000, 20_000, 300_000));
  operation.target.isDown = false;
  const { timeMs } = (await again).header;
  expect(timeMs === first.header.timeMs, 'the restore has gone on with another moment');
  await operation.judgeState('the restore that has gone on is wrong', await operation.stateOf(machine), timeMs);
  await machine.wipe();
}

/** A trial copy is opened with production's options, perhaps while production is closed. */
async function drill(operation: Operation): Promise<void> {
  const { options, production, target } = operation;
  await production.stop();
  const copy = operation.newMachine();
  await copy.restore(latest, { isTrial: true });
  const files = [...target.files.keys()].join();
  await copy.start(options);
  await writeTestData(copy);
  await copy.stop();
  expect([...target.files.keys()].join() === files, 'a trial copy has written the archive');
  await copy.wipe();
  await production.start(options);
}

/** A copy that is no trial takes the archive, with a short `keep`. Production goes on, and takes the archive back. */
async function startStaging(operation: Operation): Promise<void> {
  const { production } = operation;
  const options = { ...operation.options, restoresIfEmpty: false };
  await restart(operation, options);
  await operation.work(1);
  // Production is idle, and has made the full backup that was due.
  await operation.sleep(options.intervalMs + 11_000);
  const staging = operation.newMachine();
  await staging.restore(latest);
  await staging.start({ ...options, keepMs: 1_000, intervalMs: 1_000 });
  expect(/has taken over/.test(staging.warnings.join()), 'a copy has taken the archive without a word');
  await writeTestData(staging);
  await operation.work(3_000);
  const stagingMs = operation.nowMs;
  await staging.stop();
  await staging.wipe();
  production.warnings.length = 0;
  await restart(operation, options);
  const takeOver = /takeOver: '([\w-]+)'/.exec(production.warnings.join())?.[1];
  expect(takeOver !== undefined, 'production is not told how to take its archive back');
  await operation.work(1_000);
  await production.stop();
  await production.start({ ...options, takeOver });
  const { state } = await operation.restored({ atMs: stagingMs });
  expect(state.has(stagingKey), "staging's history cannot be restored");
}

async function bootWithoutMount(operation: Operation): Promise<void> {
  const { options, production, target } = operation;
  await production.stop();
  target.unmount();
  production.warnings.length = 0;
  await production.start(options);
  await operation.work(3_000);
  expect(target.mount() === 0, 'a new archive was begun beneath the missing mount');
  expect(/missing or empty/.test(production.warnings.join()), 'no warning tells of the missing archive');
  await awaitHealth(operation, 'after the mount has come back');
}

/** The operator lowers `keep`, on the same machine or by a deploy, and later raises it again. */
async function fillTarget(operation: Operation): Promise<void> {
  const { options, target } = operation;
  await operation.work(18_000);
  target.quota = target.files.size;
  await operation.work(2_000);
  await restart(operation, { ...options, keepMs: 2_000 });
  await awaitHealth(operation, 'with a lower keep');
  target.quota = Number.POSITIVE_INFINITY;
  await restart(operation, options);
  operation.calmTimesMs = [];
}

async function letClockJump(operation: Operation): Promise<void> {
  const { clock } = operation.production.runtime;
  // A clock that is behind shows earlier times again, and those then mean the later occasion.
  const byMs = operation.draw(600_000, 30 * 86_400_000, -86_400_000);
  clock.jumpWall(byMs);
  await operation.work(1_500);
  const wrongMs = operation.nowMs;
  await operation.work(1_500);
  clock.jumpWall(-byMs);
  await operation.workCalmly();
  await operation.judgeRestore(wrongMs, true);
}

async function startWithWrongClock(operation: Operation): Promise<void> {
  const { options, production } = operation;
  const byMs = 30 * 86_400_000;
  await production.stop();
  production.runtime.clock.jumpWall(byMs);
  await production.start(options);
  await operation.work(2_000);
  const wrongMs = operation.nowMs;
  await operation.work(2_000);
  await production.stop();
  production.runtime.clock.jumpWall(-byMs);
  await production.start(options);
  await operation.workCalmly();
  await operation.judgeRestore(wrongMs, true);
}

/** The target refuses removals, and later goes down. */
async function addTroubles(operation: Operation): Promise<void> {
  const { options, production, target } = operation;
  target.refusesRemovals = true;
  target.files.set('signals/left-over', new Uint8Array(0));
  production.warnings.length = 0;
  await operation.work(8_000);
  const [first = '', ...further] = production.warnings;
  expect(/old files/.test(first) && further.length === 0, `refused removals give the warnings ${production.warnings}`);
  target.isDown = true;
  await operation.work(options.intervalMs + 7_000);
  expect(/is behind/.test(production.warnings.join()), 'an earlier warning hides the outage');
  target.isDown = false;
  target.refusesRemovals = false;
  await awaitHealth(operation, 'after an outage');
}

async function restart(operation: Operation, options: StartOptions): Promise<void> {
  await operation.production.stop();
  await operation.production.start(options);
  operation.options = options;
}

function refusalOf(machine: SimulatedMachine, options: StartOptions): Promise<BackupError | undefined> {
  return machine.start(options).then(
    () => undefined,
    (error: unknown) => (error instanceof BackupError ? error : Promise.reject(error)),
  );
}

async function expectNothingLeft(
  machine: SimulatedMachine,
  refusal: BackupError | undefined,
  ...codes: string[]
): Promise<void> {
  expect(
    codes.includes(refusal?.code ?? ''),
    `${machine.name} is not refused with ${codes}: ${refusal?.message ?? 'it serves'}`,
  );
  expect((await machine.content()).type === 'nothing', `the refusal has left a database on ${machine.name}`);
}

function writeTestData(machine: SimulatedMachine): Promise<void> {
  return clientOf(machine).transaction(async (transaction) => transaction.put(stagingKey, Buffer.from('test')));
}

async function awaitHealth(operation: Operation, when: string): Promise<void> {
  for (const endMs = operation.nowMs + 30_000; ; await operation.sleep(500)) {
    const { lagMs = Number.NaN, problem } = operation.production.writer?.status() ?? {};
    if (problem === '' && lagMs < 2_000) return;
    expect(operation.nowMs < endMs, `the archive does not recover ${when}: ${problem}, ${lagMs} ms behind`);
  }
}
