import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { SimulatedWorld, silentLogger } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { AdmissionController, defaultAdmissionRules } from '../src/admission/admission-controller.ts';
import { defaultServerConfig } from '../src/config.ts';
import type { ServedCommandsParts } from '../src/store/command-runner.ts';
import { ServedCommands } from '../src/store/served-commands.ts';

const { CommandBatch, CommandMethod } = flotillapb;

const wide = { ...defaultAdmissionRules.writes, least: 1e6, first: 1e6, most: 1e6 };
const wideOpen = { writes: wide, reads: wide, passes: wide };

/** A stream whose store answers only when `answerAll` is called. */
function served(method: flotillapb.CommandMethod, count: number, answer: object, rules = wideOpen) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('store');
  const { timers } = runtime;
  const admission = new AdmissionController(runtime, rules);
  const answers: flotillapb.CommandAnswer[] = [];
  const waiting: ((answer: object) => void)[] = [];
  const answered: number[] = [];
  const flow = { isPaused: false, isReading: true };
  const calls = { call: () => new Promise((resolve) => waiting.push(resolve)) };
  const parts = {
    admission,
    calls,
    singleKeyCalls: new Map(),
    config: defaultServerConfig,
    timers,
    logger: silentLogger,
    nowMs: () => 0,
    observe() {},
  };
  const stream = new ServedCommands(
    {
      write(batch) {
        answers.push(...batch.answers);
        answered.push(...batch.answers.map(({ id }) => id));
        return flow.isReading;
      },
      isPaused: () => flow.isPaused,
      pause: () => Object.assign(flow, { isPaused: true }),
      resume: () => Object.assign(flow, { isPaused: false }),
      end() {},
      fail: ({ details }) => expect.fail(details),
    },
    parts as unknown as ServedCommandsParts,
    undefined,
    () => {},
  );
  // Field 15 is unknown, and stands for the context of a real command.
  const request = Buffer.concat([Buffer.of(0x7a, 16), Buffer.alloc(16)]);
  stream.take(
    Buffer.from(
      CommandBatch.encode(
        flotillapb.CommandBatch.create({
          commands: Array.from({ length: count }, (_, id) => ({ id, method, request })),
        }),
      ),
    ),
  );
  const answerAll = async (): Promise<void> => {
    const count = answered.length + waiting.length;
    for (const resolve of waiting.splice(0)) resolve(answer);
    await world.advance(1);
    expect(answered).toHaveLength(count);
  };
  return { answerAll, answered, answers, admission, flow, stream, timers, waiting, world };
}

test('one message of 10,000 commands begins 4,096 at a time, and all in their order', async () => {
  const { answerAll, answered, flow, waiting } = served(CommandMethod.RawPut, 10_000, { error: '' });
  for (const begun of [4_096, 4_096, 1_808]) {
    expect([waiting.length, flow.isPaused]).toEqual([begun, begun === 4_096]);
    await answerAll();
  }
  expect(answered).toEqual(Array.from({ length: 10_000 }, (_, id) => id));
});

test('reads of large values begin a few at a time, and not at all while the client does not read', async () => {
  const answer = { error: '', value: Buffer.alloc(4 * 1024 * 1024), notFound: false };
  const { answerAll, flow, stream, waiting } = served(CommandMethod.RawGet, 1_000, answer);
  expect(waiting).toHaveLength(32);
  flow.isReading = false;
  await answerAll();
  expect(waiting).toHaveLength(0);
  stream.drained();
  expect(waiting).toHaveLength(8);
});

test('commands that only wait are set aside, up to a bound, so that the commands behind them begin', async () => {
  const { answerAll, answered, waiting, world } = served(CommandMethod.RawPut, 80_000, { error: '' });
  await world.advance(250);
  expect(waiting).toHaveLength(3 * 4_096);
  await world.advance(5_000);
  expect(waiting).toHaveLength(17 * 4_096);
  await answerAll();
  expect(waiting).toHaveLength(4_096);
  expect(answered).toHaveLength(17 * 4_096);
});

test('reads that only wait leave their share of the answers to others, up to a bound', async () => {
  const { waiting, world } = served(CommandMethod.RawGet, 1_000, {});
  await world.advance(150);
  expect(waiting).toHaveLength(2 * 32);
  await world.advance(5_000);
  expect(waiting).toHaveLength(9 * 32);
});

test('nothing is set aside while the store answers', async () => {
  const { waiting, world } = served(CommandMethod.RawPut, 10_000, {});
  for (let answers = 0; answers < 20; answers += 1) {
    waiting.shift()?.({ error: '' });
    await world.advance(50);
  }
  expect(waiting).toHaveLength(4_096);
});

const narrow = { ...wideOpen, writes: { ...wide, least: 2, first: 2, most: 2 } };

test('an answer tells how long its command has waited for admission', async () => {
  const { answerAll, answers, world } = served(CommandMethod.RawPut, 3, { error: '' }, narrow);
  await world.advance(40);
  await answerAll();
  await answerAll();
  expect(answers.map(({ waitedMs }) => waitedMs)).toEqual([undefined, undefined, 40]);
});

test('a command that waits for admission never begins once its caller has given up, or its stream has ended', async () => {
  const { answers, admission, stream, waiting, world } = served(CommandMethod.RawPut, 6, { error: '' }, narrow);
  stream.take(
    Buffer.from(
      CommandBatch.encode(
        flotillapb.CommandBatch.create({ commands: [], givenUp: { ids: [0, 2, 3] }, refusedCalls: 7 }),
      ),
    ),
  );
  await world.advance(1);
  expect(answers.map(({ id }) => id)).toEqual([2, 3]);
  expect(kvrpcpb.RawPutResponse.decode(answers[0]!.response).regionError?.serverIsBusy?.reason).toBe('overloaded');
  stream.closed();
  waiting.shift()?.({ error: '' });
  await world.advance(1);
  expect(waiting).toHaveLength(1);
  expect(admission.stats()).toMatchObject({
    refusedByClients: 7,
    workQueues: { writes: { refused: { gone: 4 }, waiting: 0 } },
  });
});
