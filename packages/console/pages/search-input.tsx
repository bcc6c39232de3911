import { useRef } from 'preact/hooks';
import type { GoOptions } from './address.ts';

interface SearchInputProps {
  readonly label: string;
  readonly value: string;
  readonly placeholder: string;
  readonly disabled: boolean;
  readonly onInput: (text: string, options: GoOptions) => void;
}

/** A field whose text stands in the address. One stretch of typing makes one entry of the history, so that Back undoes it as a whole. */
export function SearchInput({ label, onInput, ...input }: SearchInputProps) {
  const typedAddress = useRef<string | undefined>(undefined);
  const endStretch = (): void => {
    typedAddress.current = undefined;
  };
  return (
    <label class="search">
      {label}
      <input
        {...input}
        type="search"
        autocapitalize="off"
        spellcheck={false}
        onChange={endStretch}
        onInput={({ currentTarget }) => {
          onInput(currentTarget.value, { replace: typedAddress.current === location.hash });
          typedAddress.current = location.hash;
        }}
      />
    </label>
  );
}
