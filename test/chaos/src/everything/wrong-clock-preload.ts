// Preloaded into a node, whose wall clock then follows the `WrongClock` of the process that started it.
import { readFileSync } from 'node:fs';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { clockFileVariable, setClock } from './wrong-clock.ts';

const follow = (): void => setClock(JSON.parse(readFileSync(process.env[clockFileVariable] as string, 'utf8')));
follow();
createSystemRuntime({ logger: silentLogger }).timers.every(50, follow).keepAlive?.(false);
