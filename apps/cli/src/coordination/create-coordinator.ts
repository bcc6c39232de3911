// What the command uses of coordination, by name: a bundler leaves out the rest.
export { coordinatorOver, create } from '@flotilla/coordination';
