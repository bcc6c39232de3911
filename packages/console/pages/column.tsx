/** The heading of a table's column. `kind` is its class in the style sheet, such as `number`. */
export function Column({ title, kind }: { readonly title: string; readonly kind?: string }) {
  return (
    <th scope="col" class={kind}>
      {title}
    </th>
  );
}
