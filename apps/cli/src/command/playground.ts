import { dirname } from 'node:path';
import { firstAborted } from '@flotilla/runtime';
import type { ClusterConnection } from '../cluster-connection.ts';
import { type Command, type CommandContext, CommandError } from '../command-context.ts';
import { type ExitCode, exitCode } from '../exit-code.ts';
import { describeFailure } from '../failure.ts';
import {
  boundBasePort,
  hasSchedulerData,
  type PlaygroundOptions,
  type PlaygroundPlan,
  type ProcessPlan,
  planPlayground,
} from '../playground/plan.ts';
import { PlaygroundControls } from '../playground/playground-controls.ts';
import { findTakenPorts } from '../playground/port-probe.ts';
import { ProcessLog } from '../playground/process-log.ts';
import { waitUntilReady } from '../playground/readiness.ts';
import { disregardDiskUse } from '../playground/shared-disk.ts';
import { SupervisedProcess } from '../playground/supervised-process.ts';
import { Workload } from '../playground/workload.ts';
import type { TextStyle } from '../terminal.ts';

const styles: readonly TextStyle[] = ['magenta', 'cyan', 'yellow', 'blue', 'green', 'red'];

/**
 * `playground`: runs storage nodes as processes of their own, the scheduler inside them, keeps their logs in files or shows them, starts
 * again whichever dies, and ends them all on Ctrl-C.
 */
export const playground: Command<PlaygroundOptions> = async (context, options) => {
  const boundPort = boundBasePort(options.dataDir);
  if (boundPort !== undefined && boundPort !== options.basePort) {
    throw new CommandError(`${options.dataDir} holds a cluster whose base port is ${boundPort}`, exitCode.usage, {
      hint: `start it with --base-port ${boundPort}, or begin a new cluster with another --data-dir`,
    });
  }
  const plan = planPlayground(options, hasSchedulerData(options.dataDir));
  const taken = await findTakenPorts([options.basePort, ...processesOf(plan).flatMap(({ ports }) => ports)]);
  if (taken.length > 0) {
    throw new CommandError(`in use on this machine: port ${taken.join(', ')}`, exitCode.portInUse, {
      hint: 'stop what listens there, such as a node or another playground, or choose others with --base-port',
    });
  }
  return new PlaygroundSession(context, plan).run();
};

function processesOf({ scheduler, nodes }: PlaygroundPlan): readonly ProcessPlan[] {
  return scheduler === undefined ? nodes : [scheduler, ...nodes];
}

/** The exit code of a node whose store was removed from the cluster. */
const removedCode = 77;

class PlaygroundSession {
  readonly #context: CommandContext;
  readonly #plan: PlaygroundPlan;
  readonly #children: SupervisedProcess[];
  readonly #controls: PlaygroundControls;
  readonly #workload: Workload;
  #connection: ClusterConnection | undefined;
  readonly #over = new AbortController();
  #exitCode: ExitCode = exitCode.ok;

  constructor(context: CommandContext, plan: PlaygroundPlan) {
    this.#context = context;
    this.#plan = plan;
    const plans = processesOf(plan);
    const width = Math.max(...plans.map(({ name }) => name.length));
    this.#children = plans.map((child, position) => this.#supervise(child, position, width));
    this.#workload = new Workload({
      open: async (signal) => (await (await this.#connect(signal)).transactions()).collection<number>('playground'),
      onNews: () => this.#controls.tell(),
      runtime: context.runtime,
    });
    this.#controls = new PlaygroundControls(this.#children.slice(-plan.nodes.length), this.#workload, (text) =>
      this.#note(text),
    );
  }

  async run(): Promise<ExitCode> {
    const { interrupt } = this.#context;
    const onInterrupt = (): void => this.#over.abort();
    interrupt.addEventListener('abort', onInterrupt, { once: true });
    // Whatever ends this process, its children do not outlive it.
    const onExit = (): void => {
      for (const child of this.#children) child.kill();
    };
    process.once('exit', onExit);
    try {
      await this.#start();
      await firstAborted(this.#over.signal);
    } finally {
      await this.#stop();
      process.removeListener('exit', onExit);
      interrupt.removeEventListener('abort', onInterrupt);
    }
    return this.#exitCode;
  }

  async #start(): Promise<void> {
    const { signal } = this.#over;
    try {
      // Each waits for those that it needs.
      for (const child of this.#children) child.start();
      await Promise.all(this.#children.map((child) => this.#awaitReady(child, signal)));
      this.#controls.tell();
      await this.#configure(signal);
      this.#welcome();
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  /** The cluster is of use without the settings, so a failure is only told. */
  async #configure(signal: AbortSignal): Promise<void> {
    try {
      await disregardDiskUse(this.#context.runtime, this.#plan.address, signal);
    } catch (error) {
      signal.throwIfAborted();
      this.#note(`the scheduler's settings for a shared disk could not be set: ${describeFailure(error).message}`);
    }
  }

  /** Connects by the address of any node, since some may be away already. */
  async #connect(signal: AbortSignal): Promise<ClusterConnection> {
    const { address, nodes, scheduler } = this.#plan;
    const addresses = scheduler === undefined ? [address, ...nodes.map((node) => node.address)] : [address];
    const { connectCluster } = await import('../connect-cluster.ts');
    const options = { ...this.#context.options, scheduler: addresses.join() };
    this.#connection ??= await connectCluster(options, this.#context.runtime, signal);
    return this.#connection;
  }

  async #awaitReady(child: SupervisedProcess, signal: AbortSignal): Promise<void> {
    await waitUntilReady(child.plan.readyUrl, this.#context.runtime.timers, signal);
    child.markReady();
  }

  /** A child that died and was started again: said when it serves again, unless everything is over by then. */
  async #awaitReturn(child: SupervisedProcess): Promise<void> {
    try {
      await this.#awaitReady(child, this.#over.signal);
      this.#note(`${child.plan.name} is ready again`);
    } catch (error) {
      if (!this.#over.signal.aborted) throw error;
    }
  }

  /** A scheduler by itself last, so that the nodes still find it while they hand their leaderships on. */
  async #stop(): Promise<void> {
    const nodes = this.#children.slice(-this.#plan.nodes.length);
    const [scheduler] = this.#children.slice(0, -this.#plan.nodes.length);
    this.#note(this.#context.interrupt.aborted ? 'stopping (Ctrl-C again forces)' : 'stopping');
    await this.#workload.stop();
    await this.#connection?.close();
    await Promise.all(nodes.map((node) => node.stop()));
    await scheduler?.stop();
    this.#note('everything has stopped; the data stays');
  }

  #supervise(plan: ProcessPlan, position: number, width: number): SupervisedProcess {
    const { terminal, runtime } = this.#context;
    const style = styles[position % styles.length]!;
    const log = plan.logFile === undefined ? undefined : new ProcessLog(plan.logFile);
    const child: SupervisedProcess = new SupervisedProcess(plan, {
      clock: runtime.clock,
      timers: runtime.timers,
      write: (text) => (log === undefined ? terminal.writeError(text) : log.write(text)),
      prefix: log === undefined ? `${terminal.style('error', style, `${plan.name.padEnd(width)} │`)} ` : '',
      note: (text) => this.#note(text),
      onRestarted: () => {
        this.#controls.restarted(child);
        void this.#awaitReturn(child);
      },
      onMessage: (message) => {
        if (!this.#over.signal.aborted) this.#controls.hear(child, message);
      },
      onRefused: (exit) => {
        if (exit.wasReady && exit.code === removedCode) {
          this.#note(`${plan.name} is out of the cluster; the others go on`);
          return;
        }
        if (log !== undefined) terminal.writeError(log.latest);
        this.#exitCode = (exit.code ?? exitCode.internal) as ExitCode;
        this.#over.abort();
      },
    });
    return child;
  }

  #welcome(): void {
    const { terminal } = this.#context;
    const { address: reached, nodes } = this.#plan;
    const flag = reached === '127.0.0.1:7400' ? '' : ` --scheduler ${reached}`;
    const { logFile } = nodes[0]!;
    const strong = (text: string): string => terminal.style('error', 'bold', text);
    const rows = processesOf(this.#plan).map(({ name, address, readyUrl }, position) => {
      const pid = this.#children[position]?.pid;
      return `  ${name.padEnd(10)} ${address.padEnd(16)} ${readyUrl.replace('/readyz', '/metrics').padEnd(32)} pid ${pid}`;
    });
    const [first] = nodes;
    terminal.writeError(
      [
        '',
        strong(`A cluster of ${nodes.length} node${nodes.length === 1 ? '' : 's'} is ready:`),
        ...rows,
        '',
        ...(first === undefined
          ? []
          : [`Look at it in a browser: ${strong(first.readyUrl.replace('readyz', ''))}`, '']),
        'Try in another terminal:',
        `  npx flotilla${flag} put hello world`,
        `  npx flotilla${flag} get hello`,
        `  npx flotilla${flag} scan`,
        `  npx flotilla${flag} status`,
        `  npx flotilla${flag} lock nightly -- echo "I alone"`,
        `  npx flotilla${flag} scheduler members`,
        `  ${process.platform === 'win32' ? 'taskkill /f /pid' : 'kill -9'} ${this.#children.at(-1)?.pid}   # it comes back, and nothing is lost`,
        '',
        ...(logFile === undefined ? [] : [`Logs are in ${dirname(logFile)}; --logs shows them here.`]),
        'Ctrl-C stops it all.',
        '',
        '',
      ].join('\n'),
    );
  }

  #note(text: string): void {
    const { terminal } = this.#context;
    terminal.writeError(`${terminal.style('error', 'bold', 'playground:')} ${text}\n`);
  }
}
