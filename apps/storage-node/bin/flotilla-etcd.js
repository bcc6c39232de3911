#!/usr/bin/env node
// The same program as `flotilla-node etcd`. Test frameworks call it through a link named `etcd`, so its name tells nothing.
process.argv.splice(2, 0, 'etcd');
await import('./flotilla-node.js');
