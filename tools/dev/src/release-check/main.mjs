// @ts-check
// `npm run release-check`. In each lane the parts run in this order.
import { useKeptPrograms } from '../programs.mjs';
import { root, setUp } from '../setup.mjs';
import { helmPart, kubernetesPart, powerCutsPart } from './chaos-parts.mjs';
import { releaseCheck } from './command.mjs';
import { seedsPart } from './seeds-part.mjs';
import { soakPart } from './soak-part.mjs';

if (!process.argv.includes('--help')) setUp();
useKeptPrograms();
const parts = [powerCutsPart, kubernetesPart, helmPart, soakPart, seedsPart];
process.exitCode = await releaseCheck({ root, build: ['tools/dev/src/build.mjs'], parts }, process.argv.slice(2));
