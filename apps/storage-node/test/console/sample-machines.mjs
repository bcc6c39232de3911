import { defineMachine } from '@flotilla/coordination/program-machine';

export default [
  defineMachine({
    name: 'hall',
    initial: () => ({ guests: 0 }),
    commands: { enter: (state) => ++state.guests },
  }),
];
