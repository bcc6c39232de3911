import { flotillapb, type MethodDefinition } from '@flotilla/protocol';
import { type GrpcService, serveUnary, undecoded } from '@flotilla/rpc/server';
import { callContextOf, type TinyKvServiceOptions } from './tinykv-service.ts';

type Name = keyof typeof flotillapb.Archives;

/** Answers the calls of `flotillapb.Archives`. Only the first reads more of its request than the context. */
export type ArchiveHandlers = Readonly<
  Record<Name, (request: flotillapb.StartArchiveRequest) => Promise<flotillapb.ArchiveResponse>>
>;

/** The service `flotillapb.Archives` of one store. */
export function createArchiveService(options: TinyKvServiceOptions, handlers: ArchiveHandlers): GrpcService {
  const context = callContextOf(options);
  const methods = Object.entries(flotillapb.Archives) as [
    Name,
    MethodDefinition<flotillapb.StartArchiveRequest, flotillapb.ArchiveResponse>,
  ][];
  return {
    definition: Object.fromEntries(methods.map(([name, method]) => [name, undecoded(method)])),
    implementation: Object.fromEntries(
      methods.map(([name, method]) => [name, serveUnary(method, context, (request) => handlers[name](request))]),
    ),
  };
}
