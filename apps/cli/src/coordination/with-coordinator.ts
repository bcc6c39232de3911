import type { Coordinator } from '@flotilla/coordination';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { describeFailure } from '../failure.ts';

/** Runs `work` with a coordinator, which is closed whatever happens. */
export async function withCoordinator<T>(
  context: CommandContext,
  work: (coordinator: Coordinator) => Promise<T>,
): Promise<T> {
  let coordinator: Coordinator | undefined;
  try {
    coordinator = await context.coordinate();
    return await work(coordinator);
  } catch (error) {
    throw withEtcdHint(error, context);
  } finally {
    await coordinator?.close();
  }
}

/** The usual hints speak of a Flotilla cluster, which a command with `--etcd` has not asked. */
function withEtcdHint(error: unknown, { options: { certs, etcd } }: CommandContext): unknown {
  if (etcd === undefined || error instanceof CommandError) return error;
  const { message, exitCode: code } = describeFailure(error);
  if (code === exitCode.unavailable) {
    return new CommandError(message, code, { cause: error, hint: `is etcd running at ${etcd.join(' or ')}?` });
  }
  if (code !== exitCode.notPermitted || certs === undefined) return error;
  const hint = '--certs does not apply to --etcd; to reach a Flotilla cluster with TLS, leave --etcd out';
  return new CommandError(message, code, { cause: error, hint });
}
