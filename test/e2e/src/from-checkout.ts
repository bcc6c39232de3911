// What the tests need of the product that its package does not export. All other imports of the product come from the installed package.

export { allRegionRaftRange, parseRegionKey } from '@flotilla/engine';
export { gatewayRoutes, toJson } from '@flotilla/etcd-server';
export { asBuffer, commandMethods, commandOpening, encodeFrame } from '@flotilla/protocol';
export { collectionPrefix, indexCatalogKey } from '@flotilla/region';
export { Connection, FramedCalls } from '@flotilla/rpc';
export { hostOf, portOf } from '@flotilla/runtime';
export { openFramedConnection } from '@flotilla/scheduler-client';
export { hashOfKey } from '@flotilla/security';
export { maxTimestamp, timestampOf } from '@flotilla/transaction';
