import type { Socket } from 'node:net';
import { Deadline, directRoute, isBuiltInError, type Runtime, untilAborted } from '@flotilla/runtime';
import { dial, handshakeMs, onRetired } from '@flotilla/security';

/** An address, and how long to wait for it. */
export interface LinkedOptions {
  /** `host:port`. */
  readonly address: string;
  /** The time until TCP is connected. */
  readonly connectTimeoutMs: number;
  /** The time until the handshakes are done too. Defaults to ten times as long, within `handshakeMs`, so that a busy server can catch up. */
  readonly handshakeTimeoutMs?: number | undefined;
  readonly runtime: Pick<Runtime, 'certificates' | 'clock' | 'links' | 'timers'>;
  readonly signal: AbortSignal;
}

/** How a protocol makes a connection of its own out of a socket. */
export interface Handshake<Made> {
  /** The application protocols that TLS offers. */
  readonly protocols?: string[];
  shake(socket: Socket, signal: AbortSignal): Promise<Made>;
  /** Asks for a sign of life, as an `AskConnection` does. */
  ask(made: Made, socket: Socket): Promise<boolean>;
  /** Hears that the connection will be cut soon, because the server's certificate is no longer vouched for. */
  onRetired(made: Made): void;
  /** Whether nothing but the answers to earlier calls is taken from a retired connection, which may then stay for those. */
  readonly awaitsAnswers?: boolean;
}

/**
 * Connects by the route that the address's link has now, encrypted where there are certificates, and hands the connection to that link.
 *
 * @throws when nobody can be reached in time, the handshake fails, or the signal aborts.
 */
export async function openLinked<Made>(options: LinkedOptions, handshake: Handshake<Made>): Promise<Made> {
  const { address, connectTimeoutMs, runtime, signal } = options;
  const { handshakeTimeoutMs = Math.max(connectTimeoutMs, Math.min(handshakeMs, 10 * connectTimeoutMs)) } = options;
  signal.throwIfAborted();
  const route = runtime.links?.routeTo(address) ?? directRoute;
  if (route.type === 'none') throw new Error(`${address} does not answer`);
  const timeout = (): Error => new Error('the server did not answer');
  using deadline = new Deadline(runtime, { signal, timeoutMs: handshakeTimeoutMs }, { timeout });
  const { connected, transport } = dial(
    address,
    route.type === 'relayed' ? route.via : undefined,
    runtime,
    handshake.protocols,
  );
  let onMade!: (ask: () => Promise<boolean>) => void;
  const whenMade = new Promise<() => Promise<boolean>>((resolve) => {
    onMade = resolve;
  });
  const ask = async (): Promise<boolean> => (await whenMade)();
  runtime.links?.track(address, route, transport, ask);
  const timer = runtime.timers.after(connectTimeoutMs, () => transport.connecting && deadline.end(timeout()));
  try {
    const socket = await untilAborted(
      connected.catch((cause: Error) => refuse(address, cause)),
      deadline.signal,
    );
    if (socket !== transport) runtime.links?.track(address, route, socket, ask);
    const made = await untilAborted(handshake.shake(socket, deadline.signal), deadline.signal);
    // A connection that its link has cut says nothing of the server's version.
    if (socket.destroyed && (runtime.links?.routeTo(address) ?? route) !== route)
      throw new Error(`${address} has stopped answering`);
    // The caller has the connection by the next turn.
    const tell = (): void => runtime.timers.defer(() => socket.destroyed || handshake.onRetired(made));
    for (const each of new Set([transport, socket])) onRetired(each, tell, handshake.awaitsAnswers ? tell : undefined);
    onMade(() => handshake.ask(made, socket));
    return made;
  } catch (error) {
    transport.destroy();
    throw error;
  } finally {
    timer.cancel();
  }
}

/** The failure of a name with several addresses has no message of its own. */
function refuse(address: string, cause: Error): never {
  const reasons = isBuiltInError(cause, 'AggregateError') ? cause.errors : [cause];
  throw new Error(`cannot connect to ${address}: ${reasons.map(({ message }) => message).join(', ')}`, { cause });
}
