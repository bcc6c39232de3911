/** What is counted for a transaction, by the lines of the nodes' metrics that are added up. */
const patterns = {
  requests: /^flotilla_grpc_calls_total\{method="(?:Kv|AllocTimestamps)/,
  raftMessages: /^flotilla_store_raft_messages_sent_total\b/,
  proposals: /^flotilla_store_proposals_total\b/,
  logBytes: /^flotilla_store_log_bytes_total\b/,
  regions: /^flotilla_store_leaders\b/,
};

/** Sums over all nodes. `regions` is the present number, and the others count from the nodes' start. */
export type NodeCounts = Record<keyof typeof patterns, number>;

/** Reads the metrics of the nodes that serve HTTP at these addresses. */
export async function readNodeCounts(addresses: readonly string[]): Promise<NodeCounts> {
  const pages = await Promise.all(addresses.map(async (address) => (await fetch(`http://${address}/metrics`)).text()));
  const lines = pages.flatMap((page) => page.split('\n'));
  const sumOf = (pattern: RegExp): number =>
    lines.reduce((sum, line) => sum + (pattern.test(line) ? Number(line.slice(line.lastIndexOf(' '))) : 0), 0);
  return Object.fromEntries(Object.entries(patterns).map(([name, pattern]) => [name, sumOf(pattern)])) as NodeCounts;
}

/** The counts between two readings, with the number of regions at the second. */
export function countsBetween(before: NodeCounts, after: NodeCounts): NodeCounts {
  const differences = Object.entries(after).map(([name, count]) => [name, count - before[name as keyof NodeCounts]]);
  return { ...Object.fromEntries(differences), regions: after.regions };
}
