import { DiscoveryNode, DiscoveryServer, defaultDiscoveryNodeConfig, PeerClient } from '@flotilla/discovery/server';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CommandBench } from '../run-command.ts';

/** A busy machine takes its time. */
const patience = { timeout: 20_000 };

const bench = new CommandBench();
const network = new PeerClient();
const server = new DiscoveryServer({
  host: '127.0.0.1',
  port: 0,
  runtime: createSystemRuntime({ logger: silentLogger }),
  handleOther: (_request, response) => response.end(),
});
let node: DiscoveryNode;
let address: string;

beforeAll(async () => {
  address = `127.0.0.1:${await server.listen()}`;
  const config = { ...defaultDiscoveryNodeConfig, advertise: address, hostname: 'disc-1' };
  const onFailure = (cause: unknown): void => {
    throw cause;
  };
  node = new DiscoveryNode({ config, runtime: createSystemRuntime({ logger: silentLogger }), network, onFailure });
  server.serve(node);
  await node.start();
});

afterAll(async () => {
  await node.close();
  server.closeAllConnections();
  await server.close();
  network.close();
  await bench.close();
});

/** Runs `flotilla discovery …` against the node; resolves with the exit code. */
function run(...args: readonly string[]): Promise<number> {
  bench.clear();
  return bench.run('discovery', '--registry', address, ...args);
}

describe('flotilla discovery', () => {
  it('registers an instance until Ctrl-C, shows it, changes it and takes it out', async () => {
    bench.clear();
    const { interrupt, terminal } = bench;
    const registered = bench.run(
      'discovery',
      '--registry',
      address,
      'register',
      'shop.cart',
      'cart-1',
      '10.0.0.5:9000',
    );
    await expect.poll(() => terminal.output, patience).toBe('registered shop.cart/cart-1 in zone01\n');

    expect(await run('apps', '--json')).toBe(0);
    const apps = bench.terminal.output
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(apps).toEqual([
      { env: 'dev', app: 'infra.discovery', ready: 1, instances: 1, zones: ['zone01'] },
      { env: 'dev', app: 'shop.cart', ready: 1, instances: 1, zones: ['zone01'] },
    ]);

    expect(
      await run('set', 'shop.cart', 'cart-1', '--status', 'waiting', '--lasting', '--metadata', 'note=a\u001b[2Jb'),
    ).toBe(0);
    expect(await run('instances', 'shop.cart')).toBe(0);
    expect(bench.terminal.output).toContain('waiting, by an operator');
    expect(bench.terminal.output).toContain('grpc://10.0.0.5:9000');
    expect(bench.terminal.output).toContain('note=a [2Jb');
    expect(await run('set', 'shop.cart', 'cart-1', '--status', 'own')).toBe(0);

    interrupt.abort();
    expect(await registered).toBe(130);
    expect(await run('instances', 'shop.cart')).toBe(1);
  });

  it('shows the nodes, and says what is wrong', async () => {
    expect(await run('nodes', '--json')).toBe(0);
    expect(JSON.parse(bench.terminal.output)).toEqual({
      address,
      zone: 'zone01',
      hostname: 'disc-1',
      state: 'answers',
    });
    expect(await run('cancel', 'shop.cart', 'nobody')).toBe(73);
    expect(bench.terminal.errors).toContain('there is no instance "nobody" of shop.cart in zone zone01 of dev');
    expect(await run('set', 'shop.cart', 'cart-1')).toBe(64);
    expect(await bench.run('discovery', '--registry', '127.0.0.1:1', 'apps')).toBe(69);
    expect(bench.terminal.errors).toContain('no node of the registry answers');
    expect(bench.hint).toContain('is flotilla-discovery running at 127.0.0.1:1?');
  });
});
