import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getCiphers } from 'node:tls';
import { OptionsError } from '@flotilla/program';
import { expect, onTestFinished, test } from 'vitest';
import { etcdArgumentsOf, readEtcdCommand } from '../../src/etcd/etcd-command-line.ts';
import { tlsLimitsOf } from '../../src/tls-limits.ts';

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

test.each([
  ['', 2],
  ['--election-timeout 500', 1],
  ['--heartbeat-interval 100', 1],
])('with "%s" a leader sends a heartbeat every %d ticks', (line, heartbeatTicks) => {
  expect(read(line)).toMatchObject({ config: { tickIntervalMs: 100, heartbeatTicks } });
});

test("flags have Go's syntax, and win over variables", () => {
  const environment = { ETCD_NAME: 'lost', ETCD_DATA_DIR: '/data', ETCD_SERVICE_HOST: '10.96.0.7', ETCD_WAL_DIR: '' };
  const line = `-name=a --unsafe-no-fsync --pre-vote=true --cert-file= --heartbeat-interval 500 --election-timeout 5000
    --watch-progress-notify-interval 1m30s --etcd-version 3.5.24 --quota-backend-bytes 8589934592`;
  expect(read(line, environment)).toMatchObject({
    warnings: ['environment variable ETCD_SERVICE_HOST is no option, and is ignored'],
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
const peerTls = '--peer-cert-file a.crt --peer-key-file a.key --peer-trusted-ca-file ca.crt';

test('a peer certificate protects a peer URL that other machines reach, whatever the clients use', () => {
  const line = `${peerTls} --listen-peer-urls https://10.0.0.1:2380`;
  expect(read(line)).toMatchObject({ config: { listen: '10.0.0.1:2380', insecure: false } });
  expect(read(`${line} --listen-client-urls http://10.0.0.1:2379`)).toMatchObject({ config: { insecure: true } });
});

test('settings that ask for nothing are accepted, and those without effect are named', () => {
  const environment = {
    ...{ ETCD_PEER_AUTO_TLS: 'False', ETCD_PEER_CLIENT_CERT_AUTH: 'false', ETCD_PROXY: 'off', ETCD_DEBUG: 'false' },
    ...{ ETCD_AUTH_TOKEN: 'simple', ETCD_METRICS: 'extensive', ETCD_MAX_REQUEST_BYTES: '10485760' },
  };
  expect(read('--peer-crl-file= --enable-log-rotation=false --backend-batch-limit 1000', environment)).toHaveProperty(
    'warnings',
    ['--backend-batch-limit has no effect', 'max-request-bytes has no effect: the limit stays 1572864'],
  );
});

test("every suite of Go's that OpenSSL has is known by its name there", () => {
  const ciphers = [
    'AES_128_CBC_SHA',
    'AES_256_CBC_SHA',
    'AES_128_CBC_SHA256',
    'AES_128_GCM_SHA256',
    'AES_256_GCM_SHA384',
  ];
  const names = ['RSA', 'ECDHE_RSA', 'ECDHE_ECDSA'].flatMap((exchange) => {
    const more = exchange === 'RSA' ? [] : ['CHACHA20_POLY1305', 'CHACHA20_POLY1305_SHA256'];
    return [...ciphers, ...more].map((cipher) => `TLS_${exchange}_WITH_${cipher}`);
  });
  for (const name of [...names, 'TLS_AES_256_GCM_SHA384']) {
    expect(getCiphers()).toContain(tlsLimitsOf({ tlsCipherSuites: name }).ciphers?.toLowerCase());
  }
});

test.each([
  ['--peer-cert-file a.crt --peer-key-file a.key', /^--peer-trusted-ca-file .*is needed/],
  [`${peerTls} --listen-peer-urls http://localhost:2380`, /^--listen-peer-urls is .*https:.. with --peer-cert-file/],
  [`${peerTls} --peer-cert-allowed-cn a,`, /^--peer-cert-allowed-cn is "a,": expected names/],
  [`${peerTls} --peer-cert-allowed-cn a --peer-cert-allowed-hostname b`, /^--peer-cert-allowed-hostname .*contradicts/],
  [`${tls} ${peerTls} --certs certs`, /^--certs is "certs": contradicts/],
  ['--peer-cert-allowed-cn a', /^--peer-cert-allowed-cn is "a": is not used/],
  ['--peer-client-cert-auth', /^--peer-client-cert-auth is true: needs --peer-cert-file/],
  ['--peer-auto-tls', /^--peer-auto-tls is true/],
  ['--peer-crl-file revoked.crl', /^--peer-crl-file: Flotilla cannot honour/],
  ['--client-cert-allowed-hostname a', /^--client-cert-allowed-hostname: Flotilla cannot honour/],
  ['--cipher-suites=A', /^--cipher-suites is "A": A is no cipher suite/],
  ['--cipher-suites=TLS_AES_128_GCM_SHA256 --tls-max-version TLS1.2', /^--cipher-suites .*no suite that can be used/],
  ['--tls-min-version TLS1.1', /^--tls-min-version is "TLS1.1": expected TLS1.2 or TLS1.3/],
  ['--tls-min-version TLS1.3 --tls-max-version TLS1.2', /^--tls-max-version .*below the least/],
  ['--nmae a', /^--nmae: there is no such option/],
  ['--max-txn-ops 16', /^--max-txn-ops is "16": Flotilla cannot honour less than 128/],
  ['--auto-compaction-retention soon', /^--auto-compaction-retention is "soon": expected a duration/],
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
    expect.stringMatching(/^environment variable ETCD_AUTH_TOKEN is "jwt": Flotilla can honour only simple/),
    expect.stringMatching(/^environment variable ETCD_LOG_LEVEL is "loud"/),
  ]);
});

function fileWith(content: string | Buffer): string {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-etcd-config-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'etcd.yml'), content);
  return join(directory, 'etcd.yml');
}

const yaml = `# A member.
name: 'a'
data-dir:
wal-dir:
quota-backend-bytes: 8e+09
listen-peer-urls: https://10.0.0.1:2380
listen-client-urls: https://10.0.0.1:2379, https://127.0.0.1:2379
initial-cluster: >
  a=https://10.0.0.1:2380,
  b=https://10.0.0.2:2380
discovery:
proxy: off
proxy-read-timeout: 0
strict-reconfig-check: false
client-transport-security: &files
  cert-file: a.crt
  key-file: a.key
  trusted-ca-file: ca.crt  # of both ports
  client-cert-auth: yes
  auto-tls: false
peer-transport-security:
  <<: *files
  allowed-cn: [a, b]
  allowed-hostname:
log-outputs: [stdout]
auto-compaction-retention: 1
watch-progress-notify-interval: 5000000000
cipher-suites: [
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384
]
`;

test.each([
  ['as it is', yaml],
  ['with a byte order mark and the line ends of Windows', `\ufeff${yaml.replaceAll('\n', '\r\n')}`],
  ['between the marks of documents', `---\n${yaml}---\n`],
])('a configuration file is read %s', (_how, content) => {
  expect(read(`--config-file ${fileWith(content)}`)).toMatchObject({
    warnings: [],
    logOutput: 'stdout',
    config: {
      ...{ etcdName: 'a', dataDir: 'a.etcd', join: '10.0.0.1:2380,10.0.0.2:2380', etcdQuotaBackendBytes: 8e9 },
      ...{ etcdCertFile: 'a.crt', etcdClientCertAuth: true, etcdPeerKeyFile: 'a.key', etcdPeerAllowedCn: 'a,b' },
      ...{ etcdAutoCompactionRetention: '1', etcdProgressIntervalMs: 5_000 },
      tlsCipherSuites: 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384',
    },
  });
});

test.each(['8_000_000_000', '+8e9', '0x1_dcd6_5000', '073465450000', '0b111011100110101100101000000000000', '*size'])(
  'a configuration file has the numbers of YAML 1.1: %s',
  (number) => {
    const path = fileWith(`max-wals: &size 8_000_000_000\nquota-backend-bytes: ${number}`);
    expect(read(`--config-file ${path}`)).toMatchObject({ config: { etcdQuotaBackendBytes: 8e9 } });
  },
);

test.each(['no', 'y', '2024_01', '2024-01-01'])(
  'a configuration file keeps the name %s, and has the switches of YAML 1.1',
  (name) => {
    const path = fileWith(`name: ${name}\nenable-grpc-tracing: off\nclient-cert-auth: No`);
    expect(read(`--config-file ${path}`)).toMatchObject({ config: { etcdName: name } });
  },
);

test.each(['latin1', 'utf16le'] as const)('a configuration file in %s is refused', (encoding) => {
  const path = fileWith(Buffer.from('name: a\ndata-dir: ./données\n', encoding));
  expect(linesOf(`--config-file ${path}`)).toEqual([expect.stringContaining('not UTF-8')]);
});

test('a configuration file has no numbers of base 60, as in etcd', () => {
  expect(linesOf(`--config-file ${fileWith('quota-backend-bytes: 1:30')}`)[0]).toContain('1:30');
});

test("a configuration file takes the place of etcd's flags and variables, but not of Flotilla's", () => {
  const path = fileWith('{ "name": "a", "nmae": "b" }');
  const environment = { ETCD_CONFIG_FILE: path, ETCD_DATA_DIR: '/data', FLOTILLA_ETCD_VERSION: '3.5.24' };
  expect(read('--name c --http 127.0.0.1:7411', environment)).toMatchObject({
    hasHttp: true,
    config: { etcdName: 'a', dataDir: 'a.etcd', etcdVersion: '3.5.24' },
    warnings: [/^environment variable ETCD_DATA_DIR is ignored/, /^--name is ignored/, /^nmae in .* is no option/].map(
      (line) => expect.stringMatching(line),
    ),
  });
});

test.each([
  ['trusted-ca-file: ca.crt', /^trusted-ca-file in .*: belongs into the section client-transport-security/],
  ['peer-transport-security:\n  alowed-cn: a', /^peer-transport-security.alowed-cn in .*: there is no such key/],
  ['peer-transport-security:\n  auto-tls: true', /^peer-transport-security.auto-tls in .*etcd.yml is true/],
  ['client-transport-security:\n  allowed-cn: [a]', /^client-transport-security.allowed-cn in .*cannot honour/],
  ['allowed-cn: a', /^allowed-cn in .*: there is no such key here/],
  ['trusted_ca_file: ca.crt', /^trusted_ca_file in .*: there is no such key here/],
  ['client-transport-securty:\n  client-cert-auth: true', /^client-transport-securty in .*: there is no such key here/],
  ['client-transport-security: on', /expected a section/],
  ['election-timeout: soon', /^election-timeout in .*etcd.yml is "soon": expected a whole number/],
  ['name: a\n\tdata-dir: b', /etcd.yml: .* at line \d, column \d+$/],
  ['ETCD_NAME=a', /etcd.yml: expected YAML/],
])('the configuration %j is refused', (content, reason) => {
  expect(linesOf(`--config-file ${fileWith(content)}`)[0]).toMatch(reason);
});

test('variables from a file with the line ends of Windows mean the same', () => {
  const { config } = read('', { ETCD_NAME: 'a\r', ETCD_DATA_DIR: '/data\r' }) as { config: object };
  expect(config).toMatchObject({ etcdName: 'a', dataDir: '/data' });
});

test.skipIf(process.platform === 'win32')(
  'a data directory that was made with a carriage return in its name is kept',
  () => {
    const parent = mkdtempSync(join(tmpdir(), 'flotilla-etcd-data-'));
    onTestFinished(() => rmSync(parent, { recursive: true }));
    const dataDir = join(parent, 'data\r');
    mkdirSync(dataDir);
    expect(read('', { ETCD_DATA_DIR: dataDir })).toMatchObject({ config: { dataDir } });
  },
);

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
