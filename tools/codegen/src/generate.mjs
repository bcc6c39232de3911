// Generates strict TypeScript codecs from .proto files: `generate.mjs PROTO_DIRECTORY OUTPUT_DIRECTORY`.
// One module per proto package. Messages are plain readonly objects; created and decoded ones have every field, so that spreading and
// comparing them is safe; the bytes are read and written with the Reader and Writer of protobufjs.
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, join, resolve } from 'node:path';
import { renderModule } from './module.mjs';

const [protoDirectory, outputDirectory] = process.argv.slice(2);
if (protoDirectory === undefined || outputDirectory === undefined) {
  process.stderr.write('usage: generate.mjs PROTO_DIRECTORY OUTPUT_DIRECTORY\n');
  process.exit(64);
}

const require = createRequire(resolve(process.cwd(), 'package.json'));
const protobuf = require('protobufjs');

function load(file, options) {
  const root = new protobuf.Root();
  root.resolvePath = (_origin, target) => join(protoDirectory, basename(target));
  return root.loadSync(file, options).resolveAll();
}

rmSync(outputDirectory, { recursive: true, force: true });
mkdirSync(outputDirectory, { recursive: true });
for (const file of readdirSync(protoDirectory).filter((name) => name.endsWith('.proto'))) {
  const root = load(file, { keepCase: false });
  const asWritten = load(file, { keepCase: true });
  const name = basename(file, '.proto');
  writeFileSync(
    join(outputDirectory, `${name.replaceAll('_', '-')}.ts`),
    renderModule(
      protobuf,
      root.lookup(name),
      file,
      (type, id) => asWritten.lookupType(type.fullName).fieldsById[id].name,
    ),
  );
}
