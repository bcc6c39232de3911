// What the command uses of coordination, by name: a bundler leaves out the rest.
export { create } from '@flotilla/coordination';
