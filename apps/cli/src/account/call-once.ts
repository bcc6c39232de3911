import { type CalledMethod, grpcStatus, maxReceivedBytes, openGrpc } from '@flotilla/rpc';
import { Deadline, type Runtime } from '@flotilla/runtime';
import { tokenHeader } from '@flotilla/security';

/** How a call has failed: a status of gRPC with its text. A call without an answer has the status `UNAVAILABLE`. */
export interface CallFailure {
  readonly code: number;
  readonly details: string;
}

/** The answer to a call, or its failure. */
export type Outcome<Response> = { readonly response: Response } | { readonly failure: CallFailure };

/** Connects for one call of etcd's protocol, which has no frames. `login` is the token of a login, for a cluster without certificates. */
export async function callOnce<Request, Response>(
  address: string,
  runtime: Runtime,
  method: CalledMethod<Request, Response>,
  request: Request,
  { login, timeoutMs }: { readonly login?: string | undefined; readonly timeoutMs: number },
): Promise<Outcome<Response>> {
  using deadline = new Deadline(runtime, { timeoutMs });
  const token = login ?? runtime.certificates?.place.login;
  const headers = token === undefined ? {} : { [tokenHeader]: token };
  const limits = { connectTimeoutMs: timeoutMs, maxMessageBytes: maxReceivedBytes, signal: deadline.signal };
  const outcome = await openGrpc({ address, headers, ...limits, runtime }).then(
    (client) => client.call(method, request, { timeoutMs: deadline.remainingMs }).finally(() => client.close()),
    (cause: unknown) => ({ type: 'notSent', cause }) as const,
  );
  if (outcome.type === 'answered') return { response: outcome.response };
  if (outcome.type === 'refused') return { failure: outcome.cause };
  return { failure: { code: grpcStatus.UNAVAILABLE, details: (outcome.cause as Error).message } };
}
