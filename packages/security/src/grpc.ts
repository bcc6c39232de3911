// A client of grpc-js for programs. The product does not use it; `@flotilla/rpc` has its own client.
export { openClient } from './grpc-js/cluster-channel.ts';
