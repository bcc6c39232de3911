// The process that misbehaves: `offender-main.js NAME SCENE`.
import { type Misbehaviour, misbehaviours, type Scene } from './misbehaviour.ts';

const [name, scene = ''] = process.argv.slice(2);
process.stdout.write('begun\n');
await misbehaviours[name as Misbehaviour](JSON.parse(scene) as Scene);
