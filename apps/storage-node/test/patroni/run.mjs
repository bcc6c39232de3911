// Runs PostgreSQL under Patroni, with three storage nodes where Patroni expects etcd, and does to both what happens in
// production. Needs Patroni and PostgreSQL; everything is on loopback and in a temporary directory, and goes at the end.
import { execFile, spawn, spawnSync } from 'node:child_process';
import { chmod, chown, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { findFreePorts } from '../../../../packages/test-harness/dist/processes/free-ports.js';

const run = promisify(execFile);
const nodeProgram = fileURLToPath(new URL('../../bin/flotilla-node.js', import.meta.url));
/** The least that Patroni allows. */
const ttlSeconds = 20;
const names = ['alpha', 'beta', 'gamma'];

/** Where PostgreSQL's programs are: Debian keeps them off the PATH. */
async function findPostgres() {
  const asked = spawnSync('pg_config', ['--bindir'], { encoding: 'utf8' });
  const versions = await readdir('/usr/lib/postgresql').catch(() => []);
  const places = [...versions.sort((a, b) => b - a).map((version) => `/usr/lib/postgresql/${version}/bin`)];
  if (asked.status === 0) places.push(asked.stdout.trim());
  return places.find((place) => spawnSync(join(place, 'postgres'), ['--version']).status === 0);
}

/** PostgreSQL refuses to run as root. */
async function findUser() {
  if (process.getuid() !== 0) return {};
  const line = (await readFile('/etc/passwd', 'utf8')).split('\n').find((each) => each.startsWith('postgres:'));
  if (line === undefined) throw new Error('PostgreSQL does not run as root, and there is no user postgres');
  const [, , uid, gid] = line.split(':');
  return { uid: Number(uid), gid: Number(gid) };
}

async function until(what, check, seconds = 60) {
  const end = Date.now() + seconds * 1000;
  let last;
  while (Date.now() < end) {
    try {
      const found = await check();
      if (found) return found;
    } catch (error) {
      last = error;
    }
    await sleep(200);
  }
  throw new Error(`waited ${seconds} s for ${what}${last === undefined ? '' : `: ${last.message}`}`);
}

const bin = await findPostgres();
if (bin === undefined || spawnSync('patroni', ['--version']).status !== 0) {
  process.stderr.write(
    'Patroni and PostgreSQL are needed (Debian: patroni, postgresql), and one of them is not installed\n',
  );
  process.exit(69);
}
const user = await findUser();
const directory = await mkdtemp(join(tmpdir(), 'flotilla-patroni-'));
await chmod(directory, 0o755);
const children = new Set();
const logs = new Map();

function start(name, command, args, options = {}) {
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'], ...options });
  const lines = [];
  logs.set(name, lines);
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk) => {
      lines.push(...chunk.toString().trimEnd().split('\n'));
      lines.splice(0, lines.length - 40);
    });
  }
  child.ended = new Promise((resolve) => child.once('exit', resolve));
  children.add(child);
  child.ended.then(() => children.delete(child));
  return child;
}

async function end(child, signal) {
  child.kill(signal);
  await child.ended;
}

const ports = await findFreePorts(15);
const nodes = [0, 1, 2].map((index) => {
  const [listen, http, scheduler] = ports.slice(3 * index, 3 * index + 3).map((port) => `127.0.0.1:${port}`);
  return { index, listen, http, scheduler, child: undefined };
});

async function startNode(node) {
  const { index, http, listen, scheduler } = node;
  const args = ['--data-dir', join(directory, `node-${index}`), '--listen', listen, '--http', http];
  // Patroni may run as the user postgres.
  args.push('--insecure', '--scheduler-listen', scheduler, ...(index === 0 ? [] : ['--join', nodes[0].listen]));
  node.child = start(`node ${index}`, process.execPath, [nodeProgram, ...args]);
  await until(`node ${index} to be ready`, async () => (await fetch(`http://${http}/readyz`)).ok);
  await until(`node ${index} to serve etcd's clients`, async () => (await fetch(`http://${listen}/health`)).ok);
}

const databases = names.map((name, index) => {
  const [port, api] = ports.slice(9 + 2 * index, 11 + 2 * index);
  return { name, port, api, home: join(directory, name), child: undefined };
});

async function writeSettings({ api, home, name, port }) {
  const settings = {
    ...{ scope: 'flotilla', name },
    restapi: { listen: `127.0.0.1:${api}`, connect_address: `127.0.0.1:${api}` },
    etcd3: { hosts: nodes.map(({ listen }) => listen) },
    bootstrap: {
      dcs: {
        ...{ ttl: ttlSeconds, loop_wait: 2, retry_timeout: 5 },
        postgresql: { use_pg_rewind: true, parameters: { wal_log_hints: 'on' } },
      },
      initdb: [{ encoding: 'UTF8' }, { locale: 'C' }, 'no-sync'],
    },
    postgresql: {
      ...{ listen: `127.0.0.1:${port}`, connect_address: `127.0.0.1:${port}` },
      ...{ data_dir: join(home, 'data'), bin_dir: bin, pgpass: join(home, 'pgpass') },
      authentication: { superuser: { username: 'postgres' }, replication: { username: 'replicator' } },
      parameters: { unix_socket_directories: home, shared_buffers: '16MB', fsync: 'off' },
      pg_hba: ['local all all trust', 'host all all 127.0.0.1/32 trust', 'host replication all 127.0.0.1/32 trust'],
      remove_data_directory_on_diverged_timelines: true,
    },
  };
  await mkdir(home, { mode: 0o700 });
  await writeFile(join(home, 'patroni.yml'), JSON.stringify(settings));
  if (user.uid !== undefined)
    await Promise.all([home, join(home, 'patroni.yml')].map((path) => chown(path, user.uid, user.gid)));
}

function startDatabase(database) {
  const { home, name } = database;
  const env = { PATH: process.env.PATH, HOME: home, LC_ALL: 'C' };
  database.child = start(name, 'patroni', [join(home, 'patroni.yml')], { ...user, cwd: home, env });
}

/** The cluster as Patroni tells it, wherever it runs. */
async function cluster() {
  for (const { api } of databases) {
    const answer = await fetch(`http://127.0.0.1:${api}/cluster`).catch(() => undefined);
    if (answer !== undefined) return (await answer.json()).members;
  }
  return [];
}

async function leader() {
  const members = await cluster();
  const found = members.find(({ role, state }) => role === 'leader' && state === 'running');
  return found === undefined ? undefined : databases.find(({ name }) => name === found.name);
}

const isWhole = async () => {
  const members = await cluster();
  const timelines = new Set(members.map(({ timeline }) => timeline));
  const isUp = members.length === 3 && members.every(({ state }) => state === 'running' || state === 'streaming');
  return isUp && timelines.size === 1 && (await leader());
};

async function query({ port }, text) {
  const args = ['-h', '127.0.0.1', '-p', String(port), '-U', 'postgres', '-X', '-A', '-t', '-c', text];
  return (await run(join(bin, 'psql'), args)).stdout.trim();
}

const control = async (...args) => {
  const env = { ...process.env, LC_ALL: 'C', LANG: 'C' };
  return (await run('patronictl', ['-c', join(databases[0].home, 'patroni.yml'), ...args], { env })).stdout;
};

let written = 0;
/** Writes a row, and finds all that were written before. */
async function writeRow(database) {
  await until('the primary to take a row', () => query(database, 'insert into proof default values').then(() => true));
  written += 1;
  const rows = Number(await query(database, 'select count(*) from proof'));
  if (rows < written) throw new Error(`${written} rows were written, and ${rows} are there`);
}

const timelineOf = async ({ name }) => (await cluster()).find((member) => member.name === name)?.timeline;

/** Holds when the same primary serves on the same timeline before and after. */
async function withoutFailover(disturb) {
  const before = await until('a whole cluster', isWhole);
  const timeline = await timelineOf(before);
  await disturb();
  // A primary that had lost its lease would be known as such by then.
  await sleep(1000 * (ttlSeconds / 4));
  const after = await until('a whole cluster', isWhole);
  await writeRow(after);
  if (after !== before || (await timelineOf(after)) !== timeline) {
    throw new Error(`${before.name} led on timeline ${timeline}, and now ${after.name} on ${await timelineOf(after)}`);
  }
}

const steps = {
  'three nodes start': async () => {
    for (const node of nodes) await startNode(node);
  },
  'a primary is elected, and two replicas follow it': async () => {
    for (const database of databases) {
      await writeSettings(database);
      startDatabase(database);
    }
    const primary = await until('a whole cluster', isWhole, 120);
    await query(primary, 'create table proof (id serial)');
    await writeRow(primary);
  },
  'patronictl edit-config changes every member': async () => {
    await control('edit-config', '--force', '-s', 'postgresql.parameters.work_mem=5MB');
    for (const database of databases) {
      await until(
        `${database.name} to have the setting`,
        async () => (await query(database, 'show work_mem')) === '5MB',
      );
    }
  },
  'patronictl switchover hands the primary over': async () => {
    const before = await until('a whole cluster', isWhole);
    const candidate = databases.find((database) => database !== before);
    await control('switchover', 'flotilla', '--force', '--leader', before.name, '--candidate', candidate.name);
    await until(`${candidate.name} to lead`, async () => (await isWhole()) === candidate);
    await writeRow(candidate);
  },
  'a killed node comes back without a failover': () =>
    withoutFailover(async () => {
      await end(nodes[1].child, 'SIGKILL');
      await sleep(2000);
      await startNode(nodes[1]);
    }),
  'a killed primary is replaced, and follows when it is back': async () => {
    const before = await until('a whole cluster', isWhole);
    const postmaster = Number((await readFile(join(before.home, 'data', 'postmaster.pid'), 'utf8')).split('\n')[0]);
    const gone = end(before.child, 'SIGKILL');
    process.kill(postmaster, 'SIGKILL');
    await gone;
    const after = await until('another primary', async () => {
      const found = await leader();
      return found !== before && found;
    });
    await writeRow(after);
    startDatabase(before);
    await until('a whole cluster', isWhole);
  },
  'all nodes restart one by one without a failover': () =>
    withoutFailover(async () => {
      for (const node of nodes) {
        await end(node.child, 'SIGTERM');
        await startNode(node);
      }
    }),
  'the configuration is kept': async () => {
    const settings = await control('show-config');
    if (!/work_mem: 5MB/.test(settings)) throw new Error(`the setting is gone:\n${settings}`);
  },
};

let passed = 0;
let failure;
const interrupted = new Promise((_resolve, reject) => {
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => reject(new Error(`ended by ${signal}`)));
});
try {
  for (const [what, step] of Object.entries(steps)) {
    const began = Date.now();
    failure = what;
    await Promise.race([step(), interrupted]);
    failure = undefined;
    passed += 1;
    process.stdout.write(`ok ${what}, ${((Date.now() - began) / 1000).toFixed(1)} s\n`);
  }
} catch (error) {
  process.stdout.write(`not ok ${failure}\n${error.stack}\n`);
  for (const [name, lines] of logs) process.stdout.write(`--- ${name}\n${lines.join('\n')}\n`);
} finally {
  // Patroni ends its PostgreSQL in order; nodes have to be there for that.
  const owned = (child) => databases.some((database) => database.child === child);
  await Promise.all([...children].filter(owned).map((child) => end(child, 'SIGTERM')));
  await Promise.all([...children].map((child) => end(child, 'SIGTERM')));
  await rm(directory, { recursive: true, force: true });
}
process.stdout.write(`${passed} passed, ${failure === undefined ? 0 : 1} failed\n`);
process.exit(failure === undefined ? 0 : 1);
