// Clients of grpc-js for programs. The product uses none of them; `@flotilla/rpc` has its own client.
export { clusterChannelOptions, openClient } from './released/cluster-channel.ts';
export { createGrpcClient } from './released/grpc-client.ts';
export { type CallFailure, callOnce, type SingleCallOptions, type SingleMethod } from './released/single-call.ts';
