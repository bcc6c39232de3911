// The types of `this` by which a call that would always throw does not compile. The compiler's message shows the text.
//
// Each takes a member of a conditional type. In a generic function the compiler accepts nothing for a bare conditional type, but judges such
// a member by the constraint of the type parameter.

interface Possible {
  readonly this: unknown;
}

/** A collection whose keys are no tuples. */
export type UnlessTuple<Key> = (Key extends readonly unknown[]
  ? { readonly this: 'add makes no tuple keys; use put' }
  : Possible)['this'];

/** A collection whose values can be such amounts. Text and bytes can hold the digits of a number. */
export type IfHolds<Value, Amount> = (Value extends Amount | (Amount extends number ? string | Uint8Array : never)
  ? Possible
  : Amount extends Value
    ? Possible
    : { readonly this: 'increment needs values of the type of its amount; patch adds to a field' })['this'];
