export type { CpuGauge } from './cpu/cpu-gauge.ts';
