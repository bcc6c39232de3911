/** The topic `queues`: the jobs of each queue by their state, or why they could not be counted. */
export interface Queues {
  readonly queues: readonly ({ readonly name: string } & (
    | Readonly<Record<'waiting' | 'delayed' | 'active' | 'failed', number>>
    | { readonly error: string }
  ))[];
}
