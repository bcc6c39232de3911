import type { TestCluster, TestNode } from '@flotilla/test-harness';
import { ViolationError } from '../violation-error.ts';

/** @throws {ViolationError} if a store was outvoted whose data never rotted, or replicas differed although none had. */
export function refuseFalseAlarms(cluster: TestCluster, rotted: ReadonlySet<TestNode>): void {
  for (const node of cluster.nodes) {
    const alarm = node.logger.lines.find(({ level, message }) => {
      if (level !== 'error') return false;
      if (message.includes('not those of the majority')) return !rotted.has(node);
      return message.includes('no majority says which is right') && rotted.size === 0;
    });
    if (alarm !== undefined) {
      throw new ViolationError(`a false alarm on ${node.name}: ${alarm.message} ${JSON.stringify(alarm.fields)}`);
    }
  }
}
