// Makes a synced write through the built package while the process has no free descriptor.
import { openSync } from 'node:fs';
import { openClassicLevelEngine } from '../dist/index.js';

const engine = await openClassicLevelEngine({ path: process.argv[2] });
const batch = engine.batch();
batch.put(Buffer.from('key'), Buffer.from('value'));
await engine.write(batch, { sync: false });
try {
  for (;;) openSync('/dev/null');
} catch {
  await engine.write(engine.batch(), { sync: true });
}
process.exit(0);
