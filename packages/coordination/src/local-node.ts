// The released entry `flotilla/coordination/local-node`. The node itself belongs to the server package.
export { type LocalNode, type LocalNodeOptions, openLocalNode } from '@flotilla/server/local-node';
