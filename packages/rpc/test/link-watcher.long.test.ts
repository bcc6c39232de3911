import { type LinkSocket, SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { askByAnyRoute } from '../src/link/ask-by-any-route.ts';
import { LinkWatcher } from '../src/link/link-watcher.ts';
import type { OpenProbe, ProbeState } from '../src/link/probe.ts';

const [a, b, c] = ['a:1', 'b:1', 'c:1'];

/** A connection on which something was written. */
class Waiting implements LinkSocket {
  bytesRead = 0;
  bytesWritten = 1;
  destroyed = false;

  destroy(): void {
    this.destroyed = true;
  }
}

/** A process with a connection to `a`, in a network whose hops can be silent, refuse, or be slow. The process itself is `me`. */
function start(relays: readonly string[] = [b, c]) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('me');
  const network = { silent: new Set<string>(), refusing: new Set<string>(), delayMs: 1, relayedProbes: 0, drops: 0 };
  const openProbe: OpenProbe = (address, via, onChange) => {
    const hops = via === undefined ? [`me ${address}`] : [`me ${via}`, `${via} ${address}`];
    network.relayedProbes += Number(via !== undefined);
    const probe = { state: 'waiting' as ProbeState, hasHeardNode: false, ping, close };
    let timer: { cancel(): void } | undefined;
    const { drops } = network;
    function ping(): void {
      probe.state = 'waiting';
      if (network.drops > drops) return;
      timer = runtime.timers.every(network.delayMs, () => {
        const broken = hops.find((hop) => network.silent.has(hop) || network.refusing.has(hop));
        probe.hasHeardNode ||= broken !== hops[0];
        if (broken !== undefined && network.silent.has(broken)) return;
        timer?.cancel();
        probe.state = broken === undefined ? 'answered' : 'failed';
        onChange();
      });
    }
    function close(): void {
      timer?.cancel();
      probe.state = 'failed';
    }
    ping();
    return probe;
  };
  const frozenMs = { monotonic: 0, wall: 0 };
  const clock = {
    monotonicMs: () => runtime.clock.monotonicMs() + frozenMs.monotonic,
    wallMs: () => runtime.clock.wallMs() + frozenMs.wall,
  };
  /** A connection that answers each question after `answerMs`, or never. */
  const connectAsked = (answerMs?: number) => {
    const socket = Object.assign(new Waiting(), { answerMs, questions: 0 });
    links.track(
      a,
      links.routeTo(a),
      socket,
      () =>
        new Promise((resolve) => {
          socket.questions += 1;
          if (socket.answerMs !== undefined) runtime.timers.after(socket.answerMs, () => resolve(true));
        }),
    );
    return socket;
  };
  const links = new LinkWatcher({
    relays: () => relays,
    runtime: { ...runtime, clock },
    timers: runtime.timers,
    openProbe,
  });
  const connect = (): Waiting => {
    const socket = new Waiting();
    links.track(a, links.routeTo(a), socket);
    return socket;
  };
  const stop = (): void => {
    for (const from of ['me', b, c]) network.silent.add(`${from} ${a}`);
  };
  return { connect, connectAsked, frozenMs, links, network, runtime, stop, world };
}

test('a cut link is relayed within a second, by a node that reaches the address', async () => {
  const { connect, links, network, world } = start();
  network.silent.add(`me ${a}`).add(`${b} ${a}`);
  const socket = connect();
  let wasToldFirst = false;
  links.follow(a, () => {
    wasToldFirst = !socket.destroyed;
  });
  await world.advance(1_000);
  expect([links.down, socket.destroyed, wasToldFirst]).toEqual([[{ address: a, via: c }], true, true]);
});

test('the direct route is taken again, and relayed connections are left time for their calls', async () => {
  const { connect, links, network, world } = start();
  network.silent.add(`me ${a}`);
  connect();
  await world.advance(1_000);
  const relayed = connect();
  await world.advance(20_000);
  network.silent.clear();
  await world.advance(7_000);
  const direct = connect();
  expect([links.down, relayed.destroyed]).toEqual([[], false]);
  await world.advance(30_000);
  expect([relayed.destroyed, direct.destroyed]).toEqual([true, false]);
});

test('connections that were left to a relay end when that relay falls silent', async () => {
  const { connect, links, network, world } = start([b]);
  network.silent.add(`me ${a}`);
  connect();
  await world.advance(1_000);
  const relayed = connect();
  network.silent.clear();
  await world.advance(5_000);
  expect([links.down, relayed.destroyed]).toEqual([[], false]);
  network.silent.add(`me ${b}`);
  await world.advance(1_200);
  expect(relayed.destroyed).toBe(true);
});

test('a relay that falls silent is replaced', async () => {
  const { connect, links, network, world } = start();
  network.silent.add(`me ${a}`).add(`${b} ${a}`);
  connect();
  await world.advance(1_000);
  const relayed = connect();
  network.silent.delete(`${b} ${a}`);
  network.silent.add(`me ${c}`);
  await world.advance(1_200);
  expect([links.down, relayed.destroyed]).toEqual([[{ address: a, via: b }], true]);
});

test('an address that nobody reaches is given up within two seconds, and used again when it answers', async () => {
  const { connect, links, network, stop, world } = start();
  stop();
  const socket = connect();
  await world.advance(2_000);
  expect([links.routeTo(a).type, socket.destroyed]).toEqual(['none', true]);
  await world.advance(20_000);
  expect(network.relayedProbes).toBeLessThan(15);
  network.silent.clear();
  await world.advance(200);
  expect(links.down).toEqual([]);
});

test('a process with a single relay gives up an address that the relay no longer reaches', async () => {
  const { connect, links, network, world } = start([b]);
  network.silent.add(`me ${a}`);
  connect();
  await world.advance(1_000);
  const relayed = connect();
  network.silent.add(`${b} ${a}`);
  await world.advance(2_000);
  expect([links.routeTo(a).type, relayed.destroyed]).toEqual(['none', true]);
});

test('a pause of one second costs no connection, although a relay is answered too when it ends', async () => {
  const { connect, links, network, stop, world } = start();
  stop();
  const socket = connect();
  await world.advance(1_000);
  network.silent = new Set([`me ${a}`]);
  await world.advance(50);
  network.silent.clear();
  await world.advance(5_000);
  expect([links.down, socket.destroyed]).toEqual([[], false]);
});

test.each([
  ['knows no other node', []],
  ['hears no other node', [b, c]],
])('a process that %s keeps its connections', async (_, relays) => {
  const { connect, links, network, world } = start(relays);
  for (const to of [a, b, c]) network.silent.add(`me ${to}`);
  const socket = connect();
  await world.advance(60_000);
  expect([links.down, socket.destroyed]).toEqual([[], false]);
});

test('an address is given more time where round trips are slow', async () => {
  const { connect, network, stop, world } = start();
  network.delayMs = 500;
  const socket = connect();
  await world.advance(5_000);
  stop();
  await world.advance(3_500);
  expect(socket.destroyed).toBe(false);
  await world.advance(3_000);
  expect(socket.destroyed).toBe(true);
});

test('one answer that an outage has delayed does not make the next outage last longer', async () => {
  const { connect, network, stop, world } = start();
  const socket = connect();
  await world.advance(3_000);
  for (const to of [a, b, c]) network.silent.add(`me ${to}`);
  await world.advance(10_000);
  network.silent.clear();
  await world.advance(500);
  stop();
  await world.advance(2_500);
  expect(socket.destroyed).toBe(true);
});

test.each([
  ['is kept although no probe can connect', 'refusing', false],
  ['is given up when pings get no answer, because only one direction works', 'silent', true],
] as const)('a connection that brings data %s', async (_, fault, isCut) => {
  const { connect, network, runtime, world } = start();
  const socket = connect();
  await world.advance(500);
  network[fault].add(`me ${a}`);
  runtime.timers.every(100, () => {
    socket.bytesRead += 1;
  });
  await world.advance(2_000);
  expect(socket.destroyed).toBe(isCut);
});

test('an address that refuses is relayed at once when it is examined, and a dead one stays direct', async () => {
  const { links, network, world } = start();
  network.refusing.add(`me ${a}`).add(`me ${b}`).add(`${a} ${b}`).add(`${c} ${b}`).add(`${b} ${a}`);
  const examined = Promise.all([links.examine(a), links.examine(b)]).then(() => links.down);
  await world.advance(10);
  expect(await examined).toEqual([{ address: a, via: c }]);
});

test('a link that nobody uses is forgotten, with its relay', async () => {
  const { links, network, world } = start();
  network.silent.add(`me ${a}`);
  let changes = 0;
  links.follow(a, () => {
    changes += 1;
  });
  links.routeTo(a);
  await world.advance(31_000);
  expect([links.down, changes]).toEqual([[], 2]);
});

test('a question waits for a slow relay before it takes its address for silent', async () => {
  const { links, network, runtime, world } = start([b]);
  network.refusing.add(`me ${a}`);
  network.delayMs = 1_200;
  const question = {
    address: a,
    ask: async () => links.routeTo(a).type,
    isAnswer: (route: string) => route === 'relayed',
  };
  const asked = askByAnyRoute(question, { ...runtime, links });
  await world.advance(5_000);
  expect(await asked).toBe('relayed');
});

test('a server that takes one connection in a second works off its queue, while three processes probe it', async () => {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('me');
  // A connection that its caller has closed keeps its place.
  const queue = Array.from({ length: 6 }, () => () => {});
  runtime.timers.every(1_000, () => queue.shift()?.());
  const openProbe: OpenProbe = (_address, via, onChange) => {
    const probe = { state: 'waiting' as ProbeState, hasHeardNode: via !== undefined, isConnected: true, ping, close };
    function answer(): void {
      if (probe.state !== 'waiting') return;
      probe.state = 'answered';
      onChange();
    }
    function ping(): void {
      probe.state = 'waiting';
      runtime.timers.after(100, answer);
    }
    function close(): void {
      probe.state = 'failed';
    }
    queue.push(answer);
    return probe;
  };
  const watchers = [1, 2, 3].map(
    () => new LinkWatcher({ relays: () => [b], runtime, timers: runtime.timers, openProbe }),
  );
  const routes = () => watchers.map((links) => links.routeTo(a).type);
  runtime.timers.every(100, routes);
  await world.advance(5_000);
  expect(routes()).toEqual(['none', 'none', 'none']);
  await world.advance(5_000);
  expect(routes()).toEqual(['direct', 'direct', 'direct']);
  await world.advance(20_000);
  expect(queue).toEqual([]);
});

test.for(['monotonic', 'wall'] as const)(
  'a freeze on the %s clock ends dropped connections, and keeps the route',
  async (clock) => {
    const { connectAsked, frozenMs, links, network, world } = start();
    const dropped = connectAsked();
    await world.advance(10_000);
    expect([links.whenSure(a), dropped.questions]).toEqual([undefined, 0]);
    network.drops += 1;
    frozenMs[clock] += 30_000;
    const wasCutFirst = links.whenSure(a)?.then(() => dropped.destroyed);
    await world.advance(700);
    expect([links.whenSure(a), await wasCutFirst]).toEqual([undefined, true]);
    await world.advance(3_000);
    expect(network.relayedProbes).toBe(0);
  },
);

test.for([
  ['is distant', 900, [1_800]],
  ['stands still too', 60_000, [9_000]],
  ['holds one connection back', 1, [1, 800]],
] as const)('a pause costs no connection to a node that %s', async ([, delayMs, answersMs]) => {
  const { connectAsked, frozenMs, links, network, world } = start([]);
  network.delayMs = delayMs;
  const sockets = answersMs.map(connectAsked);
  frozenMs.monotonic += 30_000;
  await world.advance(10_000);
  for (const socket of sockets) expect(socket).toMatchObject({ destroyed: false, questions: 1 });
  expect(links.whenSure(a)).toBeUndefined();
});

test('an answer from before a second freeze ends only the waits from before it', async () => {
  const { connectAsked, frozenMs, links, world } = start([]);
  const socket = connectAsked(10);
  const freeze = () => {
    frozenMs.wall += 30_000;
    return links.whenSure(a)?.then(() => socket.destroyed);
  };
  const waits = [freeze(), freeze()];
  socket.answerMs = undefined;
  await world.advance(2_000);
  expect(await Promise.all(waits)).toEqual([false, true]);
});
