import type { ClusterMember, ProcessCluster, ProcessEnd, ProcessUnderTest } from '@flotilla/test-harness';

/** The exit code of a node whose data directory has refused a write. */
const directoryNotWritable = 73;
/** How long such a node may go on in a whole cluster. Under the load of a run, its next write comes within about a second. */
const lateEndMs = 5_000;

/** The processes of the cluster, each of which must run unless a fault excuses its end. */
export class Members {
  readonly cluster: ProcessCluster;
  readonly #onViolation: (text: string) => void;
  readonly #excuses = new Map<ClusterMember, number>();
  readonly #calmMs: () => number;
  /** The processes that have met a full disk, each with the reading of `calmMs` until which that excuses its end. */
  readonly #fullDiskExcuses = new WeakMap<ProcessUnderTest, number>();
  #isOver = false;

  /** `calmMs` is a clock that stands still while a fault lasts, since a node that is paused or cut off writes nothing. */
  constructor(cluster: ProcessCluster, onViolation: (text: string) => void, calmMs: () => number) {
    this.#calmMs = calmMs;
    this.cluster = cluster;
    this.#onViolation = onViolation;
  }

  /** Starts a member unless it runs. */
  ensureRunning(member: ClusterMember): void {
    if (this.cluster.isRunning(member) || this.#isOver) return;
    const child = this.cluster.spawn(member);
    child.ended.then(
      (end) => this.#judgeEnd(member, child, end),
      (error: unknown) => this.#onViolation(`${child.name} could not be started: ${String(error)}`),
    );
  }

  /** Allows a member to end, until the returned function is called. */
  excuse(member: ClusterMember): () => void {
    this.#excuses.set(member, (this.#excuses.get(member) ?? 0) + 1);
    let isOver = false;
    return () => {
      if (!isOver) this.#excuses.set(member, (this.#excuses.get(member) ?? 0) - 1);
      isOver = true;
    };
  }

  /**
   * Allows a process to end for its full disk within the next few seconds, and then starts its member again. A node stops only with the
   * next write that needs the failed database, which may come after the cluster has been found whole.
   */
  excuseFullDisk(child: ProcessUnderTest): void {
    this.#fullDiskExcuses.set(child, this.#calmMs() + lateEndMs);
  }

  /** Ends a member as a power cut would. */
  async kill(member: ClusterMember): Promise<void> {
    const settle = this.excuse(member);
    await this.cluster.kill(member);
    settle();
  }

  /** Asks a member to stop; answers how it ended. */
  async stop(member: ClusterMember): Promise<ProcessEnd | undefined> {
    const settle = this.excuse(member);
    const end = await this.cluster.stop(member);
    settle();
    return end;
  }

  /** Ends every process. */
  async close(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.cluster.members.map((member) => this.cluster.kill(member)));
  }

  async #judgeEnd(member: ClusterMember, child: ProcessUnderTest, { code }: ProcessEnd): Promise<void> {
    if (this.#isOver || (this.#excuses.get(member) ?? 0) > 0) return;
    const isExcused = this.#calmMs() <= (this.#fullDiskExcuses.get(child) ?? Number.NEGATIVE_INFINITY);
    if (code === directoryNotWritable && isExcused) return this.ensureRunning(member);
    const { logPath } = this.cluster.planOf(member);
    this.#onViolation(
      `${child.describeState()}, though nothing was wrong; see ${logPath}:\n${await this.#lastLine(member)}`,
    );
  }

  async #lastLine(member: ClusterMember): Promise<string> {
    const lines = (await this.cluster.logTail(member)).trimEnd().split('\n');
    return `  ${lines.at(-1)}`;
  }
}
