import { metapb, schedulerpb } from '@flotilla/protocol';
import { grpcStatus, type StreamEvents, statusError } from '@flotilla/rpc';
import { createMemoryLogger, SimulatedWorld } from '@flotilla/runtime';
import { beforeEach, expect, test } from 'vitest';
import { type HeartbeatConnection, HeartbeatStream } from '../src/remote/heartbeat-stream.ts';
import { testGrpcSchedulerClientConfig } from './test-config.ts';

/** The client's side of a stream; what was written is kept. */
class FakeStream {
  readonly written: schedulerpb.RegionHeartbeatRequest[] = [];
  /** Messages that it takes before it asks to wait. */
  room = Number.POSITIVE_INFINITY;
  isCancelled = false;
  hasEnded = false;
  readonly events: Required<StreamEvents<schedulerpb.RegionHeartbeatResponse>>;

  constructor(events: FakeStream['events']) {
    this.events = events;
  }

  end(): void {
    this.hasEnded = true;
  }

  write(message: schedulerpb.RegionHeartbeatRequest): boolean {
    this.written.push(message);
    this.room -= 1;
    return this.room > 0;
  }

  cancel(): void {
    this.isCancelled = true;
  }

  /** Region ids with the versions that were written. */
  get reports(): string[] {
    return this.written.map(({ region }) => `${region?.id}@${region?.regionEpoch?.version}`);
  }
}

let world: SimulatedWorld;
let logger: ReturnType<typeof createMemoryLogger>;
let streams: FakeStream[];
let answers: schedulerpb.RegionHeartbeatResponse[];
let heartbeats: HeartbeatStream;
let nextRoom: number;

beforeEach(() => {
  world = new SimulatedWorld(3);
  logger = createMemoryLogger();
  streams = [];
  answers = [];
  nextRoom = Number.POSITIVE_INFINITY;
  const connection = {
    endpoint: 'one:1',
    rotate: () => {},
    openStream: async (_method: unknown, events: FakeStream['events']) => {
      const stream = new FakeStream(events);
      stream.room = nextRoom;
      streams.push(stream);
      return stream;
    },
  } as unknown as HeartbeatConnection;
  const runtime = world.createRuntime('node', logger);
  heartbeats = new HeartbeatStream(connection, runtime, testGrpcSchedulerClientConfig, (answer) =>
    answers.push(answer),
  );
});

/** Resolves when a stream that the heartbeat needs has opened. */
async function send(id: number, version = 1): Promise<void> {
  const region = metapb.Region.create({ id, regionEpoch: { version, confVer: 1 } });
  heartbeats.send(schedulerpb.RegionHeartbeatRequest.create({ region }));
}

test('no stream is opened before there is something to send', async () => {
  expect(streams).toHaveLength(0);
  await send(1);
  expect(streams.map((stream) => stream.reports)).toEqual([['1@1']]);
});

test('what waits for a slow stream is the latest of each region, in order, and bounded', async () => {
  nextRoom = 1;
  await send(50);
  for (const version of [1, 2]) for (let id = 1; id <= 9; id += 1) await send(id, version);
  expect(streams[0]?.reports).toEqual(['50@1']);
  expect(heartbeats.counts).toEqual({ sent: 1, dropped: 2, refused: 0 });
  streams[0]!.room = 100;
  streams[0]!.events.onDrain();
  expect(streams[0]?.reports.slice(1)).toEqual(['1@2', '2@2', '3@2', '4@2', '5@2', '6@2', '7@2', '8@2']);
});

test('a lost stream is opened again after a pause that grows, told of once, and so is the recovery', async () => {
  await send(1);
  for (let round = 0; round < 4; round += 1) {
    const lost = streams.at(-1)!;
    lost.events.onEnd({ type: 'broken', cause: new Error('gone') });
    await send(1);
    expect(streams.at(-1)).toBe(lost);
    expect(await world.runUntil(() => streams.at(-1) !== lost, 21)).toBe(true);
  }
  expect(streams).toHaveLength(5);
  streams.at(-1)!.events.onMessage(schedulerpb.RegionHeartbeatResponse.create({ regionId: 1 }));
  expect(answers.map(({ regionId }) => regionId)).toEqual([1]);
  expect(logger.lines.map((line) => line.level)).toEqual(['warn', 'info']);
});

test.each([
  [2, []],
  [3, ['warn', 'info']],
])('a hand-over is no cause for a warning, but a third loss is: %d losses log %j', async (losses, levels) => {
  const trailers = { 'flotilla-scheduler-leader': 'two:1' };
  const redirect = statusError(grpcStatus.UNAVAILABLE, 'this is not the leading member', trailers);
  await send(1);
  for (let round = 0; round < losses; round += 1) {
    const lost = streams.at(-1)!;
    if (round === 0) lost.events.onEnd(undefined);
    else lost.events.onEnd({ type: 'refused', cause: redirect });
    await send(1);
    expect(await world.runUntil(() => streams.at(-1) !== lost, 21)).toBe(true);
  }
  streams.at(-1)!.events.onMessage(schedulerpb.RegionHeartbeatResponse.create({ regionId: 1 }));
  expect(logger.lines.map((line) => line.level)).toEqual(levels);
});

test('without anything to send a lost stream stays closed', async () => {
  await send(1);
  streams[0]!.events.onEnd(undefined);
  await world.runUntilIdle();
  expect(streams).toHaveLength(1);
  await send(2);
  expect(streams[1]?.reports).toEqual(['2@1']);
});

test('a refused heartbeat is counted and not handed on', async () => {
  await send(1);
  const error = { type: schedulerpb.ErrorType.UNKNOWN, message: 'staleEpoch' };
  streams[0]!.events.onMessage(schedulerpb.RegionHeartbeatResponse.create({ header: { clusterId: 1, error } }));
  expect(answers).toEqual([]);
  expect(heartbeats.counts.refused).toBe(1);
});

test('closing ends the stream and what it was waiting for', async () => {
  await send(1);
  streams[0]!.events.onEnd(undefined);
  await send(2);
  heartbeats.close();
  heartbeats.close();
  await world.runUntilIdle();
  await send(3);
  expect(streams).toHaveLength(1);
});

test('heartbeats leave a retired stream, and go on over the next one without a warning', async () => {
  await send(1);
  streams[0]!.events.onRetired();
  await send(2);
  expect([streams[0]?.hasEnded, streams[0]?.reports]).toEqual([true, ['1@1']]);
  streams[0]!.events.onEnd(undefined);
  await world.runUntilIdle();
  expect([streams[1]?.reports, logger.lines]).toEqual([['2@1'], []]);
});

test('a stream that opens after the client has closed is cancelled', async () => {
  const sent = send(1);
  heartbeats.close();
  await sent;
  expect([streams[0]?.isCancelled, streams[0]?.reports]).toEqual([true, []]);
});
