import { asBuffer, type MethodDefinition } from '@flotilla/protocol';
import type { GrpcService, UnaryServiceMethod } from '@flotilla/rpc/server';

/** Makes a single call of a service without a port. */
export async function callService<Request, Response>(
  { methods }: GrpcService,
  method: MethodDefinition<Request, Response>,
  request: Request,
): Promise<Response> {
  const served = methods.find((each) => each.method.path === method.path) as UnaryServiceMethod;
  const call = { namedCluster: undefined, admit: <Any>(admitted: Any) => admitted, noteAnswer() {} };
  return method.responseDeserialize(asBuffer(await served.answer(method.requestSerialize(request), call)));
}
