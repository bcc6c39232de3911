import type { RegionMachineFamily, RegionMachineKind } from '@flotilla/raftstore';
import { groupOfKey, groupRange, isKeyInRegion, type MachineGroup } from '@flotilla/region';
import { type AnyMachineDefinition, checkDefinitions } from '../definition.ts';
import { GroupMachine, type InstanceWarning } from './group-machine.ts';

/** A program's mistake that no caller is told of. */
export interface MachineWarning {
  readonly code: 'FLOTILLA_MACHINE_DIVERGED' | 'FLOTILLA_MACHINE_UNSTORABLE';
  readonly message: string;
}

/** A program with a mistake may make it in every instance. A replica tells of one in this time, for each type. */
const warnEveryMs = 60_000;

/**
 * The machines that programs define, for the option `machines` of a raft store. Every store needs this, also one without definitions,
 * since it keeps the replicas of all machines. `onWarning` hears of each warning beside the log.
 *
 * @throws {TypeError} for a wrong definition.
 */
export function createProgramMachines(
  definitions: readonly AnyMachineDefinition[] = [],
  onWarning?: (warning: MachineWarning) => void,
): RegionMachineFamily {
  checkDefinitions(definitions);
  const byName = new Map(definitions.map((definition) => [definition.name, definition]));
  const kindOf = (group: MachineGroup): RegionMachineKind => {
    const { endKey: end, startKey: start } = groupRange(group);
    return {
      name: `${group.name} (group ${group.number})`,
      range: { start, end },
      preparesCalls: true,
      create(host) {
        const { clock, logger } = host.runtime;
        const quietUntilMs = { diverged: 0, unstorable: 0 };
        const warn = (found: InstanceWarning): void => {
          if (clock.monotonicMs() < quietUntilMs[found.type]) return;
          quietUntilMs[found.type] = clock.monotonicMs() + warnEveryMs;
          const warning = warningOf(group.name, found);
          logger.error(warning.message, { code: warning.code, regionId: host.regionId });
          onWarning?.(warning);
        };
        return new GroupMachine({ host, start, definition: byName.get(group.name), onWarning: warn });
      },
    };
  };
  // A call asks for its kind several times.
  let latest: RegionMachineKind | undefined;
  return {
    kindOf(key) {
      if (latest !== undefined && isKeyInRegion(key, { startKey: latest.range.start, endKey: latest.range.end })) {
        return latest;
      }
      const group = groupOfKey(key);
      if (group === undefined) return undefined;
      latest = kindOf(group);
      return latest;
    },
  };
}

function warningOf(name: string, { id, reason, type }: InstanceWarning): MachineWarning {
  const subject = `the instance ${JSON.stringify(id)} of the machine ${name}`;
  if (type === 'unstorable') {
    const effect = 'No command is lost, but its journal grows and the machine cannot be upgraded';
    return { code: 'FLOTILLA_MACHINE_UNSTORABLE', message: `${subject} has no snapshot: ${reason}. ${effect}` };
  }
  const causes =
    'A command depends on more than its arguments, a query changes the state, or commands were changed without a new version';
  const message = `${subject} has diverged: ${reason}, and was replaced by the leader's. ${causes}`;
  return { code: 'FLOTILLA_MACHINE_DIVERGED', message };
}
