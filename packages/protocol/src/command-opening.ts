/**
 * The first bytes of a connection that carries `flotillapb.Commands.run` without gRPC: frames of `CommandBatch` one
 * way, of `CommandAnswerBatch` the other.
 */
export const commandOpening: Uint8Array = Buffer.from('FLOTILLA-COMMANDS/1\n');

/**
 * The first bytes of a connection that carries calls of any service of the port without gRPC: frames of `Call` one way,
 * of `CallAnswer` the other. The caller may name cluster 0 while it does not know which one it has reached.
 */
export const callOpening: Uint8Array = Buffer.from('FLOTILLA-CALLS/1\n');

/**
 * The same as `callOpening`, with a server whose answers have trailers and tell whether a call was begun. The ports of a cluster
 * take calls only with this opening. Releases up to 0.7 do not know it.
 */
export const wholeCallOpening: Uint8Array = Buffer.from('FLOTILLA-CALLS/2\n');
