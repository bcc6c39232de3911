export { clusterChannelOptions, openClient } from './cluster-channel.ts';
export { createGrpcClient } from './grpc-client.ts';
export { type CallFailure, callOnce, type SingleCallOptions, type SingleMethod } from './single-call.ts';
