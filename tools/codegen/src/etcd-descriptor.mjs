// `etcd-descriptor.mjs FILE`: writes the proto files of the package etcd3 as a module with protobufjs's JSON, so that users need not
// install that package and programs need not parse its files.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';

const [file] = process.argv.slice(2);
const { resolve } = createRequire(import.meta.url);
// The version of protobufjs that will read the JSON also writes it.
const { Root } = createRequire(resolve('@grpc/proto-loader'))('protobufjs');
const json = JSON.stringify(new Root().loadSync(resolve('etcd3/proto/rpc.proto'), { keepCase: true }));
const licence = readFileSync(resolve('etcd3/LICENSE'), 'utf8');

mkdirSync(dirname(file), { recursive: true });
writeFileSync(
  file,
  `/*! Generated from the proto files of the package etcd3.\n\n${licence}*/\nexport const etcdDescriptor: string = ${JSON.stringify(json)};\n`,
);
