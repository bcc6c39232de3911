// Writes one generation, and waits to be killed.
import type { Place } from './subject.ts';
import { startAndWrite } from './templates.ts';

const [place = '', generation] = process.argv.slice(2);
await startAndWrite(JSON.parse(place) as Place, Number(generation));
process.stdout.write('written\n');
setTimeout(() => process.exit(1), 60_000);
