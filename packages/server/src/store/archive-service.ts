import { flotillapb, type MethodDefinition } from '@flotilla/protocol';
import { type GrpcService, serveUnary } from '@flotilla/rpc/server';
import { callContextOf, type TinyKvServiceOptions } from './tinykv-service.ts';

type Handler<Request> = (request: Request) => Promise<flotillapb.ArchiveResponse>;
type Order = Exclude<keyof typeof flotillapb.Archives, 'probeArchive'>;

/** Answers the calls of `flotillapb.Archives`. Of the orders, only the first reads more of its request than the context. */
export type ArchiveHandlers = Readonly<Record<Order, Handler<flotillapb.StartArchiveRequest>>> & {
  /** Without it, the call is not offered. */
  readonly probeArchive?: Handler<flotillapb.ProbeArchiveRequest> | undefined;
};

/** The service `flotillapb.Archives` of one store. */
export function createArchiveService(options: TinyKvServiceOptions, handlers: ArchiveHandlers): GrpcService {
  const context = callContextOf(options);
  const all = Object.entries(flotillapb.Archives) as [
    Order,
    MethodDefinition<flotillapb.StartArchiveRequest, flotillapb.ArchiveResponse>,
  ][];
  const methods = all.filter(([name]) => handlers[name] !== undefined);
  return {
    methods: methods.map(([name, method]) => serveUnary(method, context, (request) => handlers[name](request))),
  };
}
