import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { OptionsError } from '@flotilla/program';
import { expect, onTestFinished, test } from 'vitest';
import { etcdArgumentsOf, readEtcdCommand } from '../../src/etcd/etcd-command-line.ts';

const read = (line: string, environment = {}) =>
  readEtcdCommand(line.split(/\s+/).filter(Boolean), environment, '1.2.3');

function linesOf(line: string, environment = {}): readonly string[] {
  try {
    read(line, environment);
  } catch (error) {
    if (error instanceof OptionsError) return error.lines;
    throw error;
  }
  return [];
}

const cluster = '--initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380';

test("without options a member has etcd's defaults", () => {
  expect(read('')).toMatchObject({
    hasHttp: false,
    logOutput: 'stderr',
    config: { dataDir: 'default.etcd', etcdListen: 'http://localhost:2379', listen: 'localhost:2380', insecure: false },
  });
  expect(read('')).toHaveProperty('config.etcdAutoCompactionRetention', '0');
});

test("flags have Go's syntax, and win over variables", () => {
  const environment = { ETCD_NAME: 'lost', ETCD_DATA_DIR: '/data', ETCD_SERVICE_HOST: '10.96.0.7', ETCD_WAL_DIR: '' };
  const line = `-name=a --unsafe-no-fsync --pre-vote=true --cert-file= --heartbeat-interval 500 --election-timeout 5000
    --watch-progress-notify-interval 1m30s --etcd-version 3.5.24 --quota-backend-bytes 8589934592`;
  expect(read(line, environment)).toMatchObject({
    ignored: ['ETCD_SERVICE_HOST'],
    config: {
      ...{ etcdName: 'a', dataDir: '/data', etcdVersion: '3.5.24', etcdProgressIntervalMs: 90_000 },
      ...{ tickIntervalMs: 100, heartbeatTicks: 5, electionTicks: 50, etcdQuotaBackendBytes: 8 * 1024 ** 3 },
    },
  });
});

test('a new member may found the initial cluster, and one of an existing cluster may only join it', () => {
  const line = `--name b --listen-peer-urls http://0.0.0.0:2380 ${cluster}`;
  expect(read(line)).toMatchObject({
    config: { advertise: '10.0.0.2:2380', join: '10.0.0.1:2380,10.0.0.2:2380,10.0.0.3:2380', insecure: true },
  });
  expect(read(`${line} --initial-cluster-state existing`)).toMatchObject({
    config: { join: '10.0.0.1:2380,10.0.0.3:2380' },
  });
});

const tls = '--listen-client-urls https://10.0.0.1:2379 --cert-file a.crt --key-file a.key --trusted-ca-file ca.crt';

test.each([
  ['--peer-cert-file peer.crt', /^--peer-cert-file: Flotilla cannot honour .*--certs/],
  ['--cipher-suites=A', /^--cipher-suites: Flotilla cannot honour/],
  ['--nmae a', /^--nmae: there is no such option/],
  ['--max-txn-ops 1024', /^--max-txn-ops is "1024": Flotilla can honour only 128/],
  ['--auto-compaction-retention soon', /^--auto-compaction-retention is "soon": expected a duration/],
  ['--force-new-cluster', /^--force-new-cluster is true/],
  ['--client-cert-auth false', /^"false" is not an option/, 2],
  ['--data-dir', /^--data-dir: expected a value/],
  ['--listen-client-urls unix://socket', /^--listen-client-urls is .*expected http/],
  ['--listen-peer-urls https://localhost:2380', /^--listen-peer-urls is .*--certs/],
  ['--watch-progress-notify-interval 5', /^--watch-progress-notify-interval is "5": expected a duration/],
  [`--name a --etcd-snapshot etcd.db ${cluster}`, /^--etcd-snapshot is .*starts alone/],
  [`--name d ${cluster}`, /^--initial-cluster is .*lacks this member's --name "d"/],
  [
    `--name a --initial-advertise-peer-urls http://10.0.0.9:2380 ${cluster}`,
    /^--initial-advertise-peer-urls is .*differs/,
  ],
  [`${tls} --listen-peer-urls http://10.0.0.1:2380`, /^--listen-peer-urls is .*needs certificates, or --insecure/],
])('%s is refused by name', (line, reason, count = 1) => {
  const lines = linesOf(line);
  expect(lines[0]).toMatch(reason);
  expect(lines).toHaveLength(count);
});

test('variables are refused by name too, all at once', () => {
  expect(linesOf('', { ETCD_AUTH_TOKEN: 'jwt', ETCD_LOG_LEVEL: 'loud' })).toEqual([
    expect.stringMatching(/^environment variable ETCD_AUTH_TOKEN: Flotilla cannot honour/),
    expect.stringMatching(/^environment variable ETCD_LOG_LEVEL is "loud"/),
  ]);
});

test("an etcd's data directory is refused, with the way to import it", () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-etcd-data-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, 'member', 'snap'), { recursive: true });
  writeFileSync(join(directory, 'member', 'snap', 'db'), '');
  expect(linesOf('', { ETCD_DATA_DIR: directory })).toEqual([expect.stringContaining('--etcd-snapshot')]);
});

test('the version and the help have the lines that test frameworks look for', () => {
  expect(read('--version')).toEqual({ type: 'print', text: 'etcd Version: 3.6.6\nFlotilla Version: 1.2.3\n' });
  expect(read('--help')).toEqual({ type: 'print', text: expect.stringMatching(/^\s*--unsafe-no-fsync\b/m) });
});

test("flotilla-node knows etcd's command line from its own", () => {
  expect(etcdArgumentsOf(['etcd', '--name', 'a'])).toEqual(['--name', 'a']);
  expect(etcdArgumentsOf(['--listen-client-urls=http://a:1'])).toHaveLength(1);
  expect(etcdArgumentsOf(['--data-dir', 'etcd'])).toBeUndefined();
});
