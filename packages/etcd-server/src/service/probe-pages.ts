import { Deadline, type Runtime, untilAborted } from '@flotilla/runtime';
import { jsonPage, type Page, type Pages } from '../front/page.ts';
import type { MachineAccess } from '../machine/machine-access.ts';
import { alarmNameOf, type MemberState, readMemberState } from '../machine/member-state.ts';
import type { MemberStateReader } from './member-state.ts';

/** How long the cluster may take to answer a probe's read. */
const readTimeoutMs = 1_000;
const sickDisk = "the member's disk hangs or is far slower than the others'";
const joining = 'the member, or its new cluster, is still getting its data and its vote';

type Read = (consistency: 'linearizable' | 'serializable') => Promise<MemberState>;
/** Checks by their names in etcd. A check fails by rejecting. */
type Checks = Readonly<Record<string, () => Promise<unknown>>>;

/** `/health`, `/livez` and `/readyz`, with the checks, parameters and texts of etcd 3.6. */
export function createProbePages(
  machine: MachineAccess,
  memberState: MemberStateReader,
  runtime: Runtime,
  hasSickDisk: () => boolean,
): Pages {
  const read: Read = async (consistency) => {
    // Another member would answer the read, but clients had better ask that member themselves.
    if (consistency === 'linearizable' && hasSickDisk()) throw new Error(sickDisk);
    const timeout = () => new Error('context deadline exceeded');
    using patience = new Deadline(runtime, { timeoutMs: readTimeoutMs }, { timeout });
    return await untilAborted(readMemberState(machine, consistency, patience.signal), patience.signal);
  };
  const liveness: Checks = { serializable_read: () => read('serializable') };
  const readiness: Checks = {
    async data_corruption() {
      const { alarms } = await read('serializable');
      if (alarms.map(alarmNameOf).includes('CORRUPT')) throw new Error('alarm activated: CORRUPT');
    },
    ...liveness,
    linearizable_read: () => read('linearizable'),
    async non_learner() {
      const own = await memberState.read();
      if (own !== 'voter') throw new Error(own === 'learner' ? 'not supported for learner' : joining);
    },
  };
  return {
    '/health': {
      isOpen: true,
      async show(query) {
        const reason =
          (await illnessOf(machine, read, query)) || ((await memberState.read()) === 'joining' ? joining : '');
        return jsonPage(reason === '' ? 200 : 503, { health: String(reason === ''), reason });
      },
    },
    ...checkPages('/livez', liveness),
    ...checkPages('/readyz', readiness),
  };
}

/** Why the member is not healthy; empty when it is. */
async function illnessOf(machine: MachineAccess, read: Read, query: URLSearchParams): Promise<string> {
  const isSerializable = (query.get('serializable') ?? 'false') !== 'false';
  if (!isSerializable && machine.replica.isLeaderless) return 'RAFT NO LEADER';
  try {
    const { alarms } = await read(isSerializable ? 'serializable' : 'linearizable');
    const alarm = alarms.map(alarmNameOf).find((name) => !query.getAll('exclude').includes(name));
    return alarm === undefined ? '' : `ALARM ${alarm}`;
  } catch (error) {
    return `RANGE ERROR:${(error as Error).message}`;
  }
}

/** A page for all checks, and one below it for each. */
function checkPages(path: string, checks: Checks): Pages {
  const pageOf = (some: Checks) => ({ isOpen: true, show: (query: URLSearchParams) => runChecks(some, query) });
  const single = Object.entries(checks).map(([name, check]) => [`${path}/${name}`, pageOf({ [name]: check })]);
  return { [path]: pageOf(checks), ...Object.fromEntries(single) };
}

async function runChecks(checks: Checks, query: URLSearchParams): Promise<Page> {
  const wanted = Object.entries(checks).filter(([name]) => !query.getAll('exclude').includes(name));
  const lines = await Promise.all(
    wanted.map(([name, check]) =>
      check().then(
        () => `[+]${name} ok\n`,
        (error: Error) => `[-]${name} failed: ${error.message}\n`,
      ),
    ),
  );
  const type = 'text/plain; charset=utf-8';
  if (lines.some((line) => line.startsWith('[-]'))) return { status: 503, type, text: lines.join('') };
  return { status: 200, type, text: `${query.has('verbose') ? lines.join('') : ''}ok\n` };
}
