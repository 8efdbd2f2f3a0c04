/** The fields of forms. */
import type { VNode } from 'preact';
import { useId, useState } from 'preact/hooks';

import { MOMENT_FORMS, parseMoment } from '../../admin/moments.ts';

interface Bound {
  readonly value: string;
  readonly onValue: (value: string) => void;
}

/** Returns the texts of a form, and a function that gives a field the properties to edit one of them. */
export function useForm<Key extends string>(initial: Record<Key, string>): [Record<Key, string>, (key: Key) => Bound] {
  const [form, setForm] = useState(initial);
  return [form, (key) => ({ value: form[key], onValue: (value) => setForm((old) => ({ ...old, [key]: value })) })];
}

interface FieldProps extends Bound {
  readonly label: string;
  readonly hint?: string;
  /** `number` is a whole number, and `lines` is a text of several lines. */
  readonly type?: 'text' | 'number' | 'password' | 'lines';
  readonly placeholder?: string;
  readonly required?: boolean;
  readonly min?: number;
  /** `form` completes the refusal "Type …" of a text that does not match. */
  readonly pattern?: { readonly expression: string; readonly form: string };
  readonly autoComplete?: string;
}

export function Field({ label, hint, type = 'text', min, pattern, onValue, ...rest }: FieldProps): VNode {
  const id = useId();
  const shared = {
    id,
    // Browsers ignore `off` for a password, and would fill in that of the login.
    autoComplete: type === 'password' ? 'new-password' : 'off',
    autoCapitalize: 'off' as const,
    spellcheck: false,
    'aria-describedby': hint && `${id}-hint`,
    onInput: (event: { currentTarget: { value: string } }) => onValue(event.currentTarget.value),
    ...rest,
  };
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {type === 'lines' && <textarea rows={3} {...shared} />}
      {type === 'number' && <input {...numberProps(rest.value, min)} {...shared} />}
      {(type === 'text' || type === 'password') && (
        <input type={type as 'text'} {...(pattern && patternProps(rest.value, pattern))} {...shared} />
      )}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  );
}

/**
 * Makes a text field refuse all but whole numbers. Chromium's own field for numbers drops the characters that it does
 * not know, so `1k` becomes 1, `3 to 4` becomes 34, and a pasted `−50` loses its sign.
 */
function numberProps(text: string, min = -Infinity) {
  const isValid = text === '' || (isWholeNumber(text) && Number(text) >= min);
  const form = `digits only, ${min < 0 ? 'such as 10 or -10' : `at least ${min}`}`;
  const refusal = `Type a whole number with ${SIGNED_DIGITS.test(text) && !isWholeNumber(text) ? 'fewer digits' : form}`;
  return {
    // The numeric keyboard of a phone may have no minus sign.
    inputMode: min < 0 ? ('text' as const) : ('numeric' as const),
    ref: (input: HTMLInputElement | null) => input?.setCustomValidity(isValid ? '' : refusal),
  };
}

/** Makes a field refuse a text that does not match. A browser's own refusal speaks only of "the requested format". */
function patternProps(text: string, { expression, form }: NonNullable<FieldProps['pattern']>) {
  const isValid = text === '' || new RegExp(`^(?:${expression})$`).test(text);
  return { ref: (input: HTMLInputElement | null) => input?.setCustomValidity(isValid ? '' : `Type ${form}`) };
}

const SIGNED_DIGITS = /^\s*[+-]?\d+\s*$/;

export function isWholeNumber(text: string): boolean {
  return SIGNED_DIGITS.test(text) && Number.isSafeInteger(Number(text));
}

/** `options` are the values, or the title of each value. */
export function Choice(
  props: Bound & { label: string; options: readonly string[] | Readonly<Record<string, string>> },
): VNode {
  const { label, options, value, onValue } = props;
  const id = useId();
  const entries = Array.isArray(options) ? options.map((option) => [option, option]) : Object.entries(options);
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <select id={id} value={value} onChange={(event) => onValue(event.currentTarget.value)}>
        {entries.map(([option, title]) => (
          <option value={option}>{title}</option>
        ))}
      </select>
    </div>
  );
}

export function Check(props: { label: string; isOn: boolean; onToggle: (isOn: boolean) => void }): VNode {
  return (
    <label class="check">
      <input type="checkbox" checked={props.isOn} onChange={(event) => props.onToggle(event.currentTarget.checked)} />
      {props.label}
    </label>
  );
}

/** Reads a field of type `number` that may be left empty. */
export function numberIn(text: string): number | undefined {
  return text === '' ? undefined : Number(text);
}

/** Returns the value of a number field for a command line. A mistyped text is passed on, so the command refuses it too. */
export function numberOption(text: string): number | string | undefined {
  return isWholeNumber(text) ? Number(text) : text || undefined;
}

export function MomentField(bound: Bound): VNode {
  return <Field label="Time" hint="2026-03-01 14:30, or 2h ago" required {...bound} />;
}

export function momentIn(text: string): number {
  const timeMs = parseMoment(text, Date.now());
  if (timeMs === null) throw new Error(`"${text}" must be ${MOMENT_FORMS}`);
  return timeMs;
}

/** The pattern of a field for a list of partitions. */
export const PARTITION_LIST = {
  expression: ' *\\d+( *, *\\d+)* *',
  form: 'numbers of partitions with commas between them, such as 0, 2',
};

export function PartitionsField(bound: Bound): VNode {
  return <Field label="Partitions" placeholder="All" hint="Such as 0, 2, 5" pattern={PARTITION_LIST} {...bound} />;
}

/** Returns undefined for all partitions. */
export function partitionsIn(text: string): number[] | undefined {
  return text.match(/\d+/g)?.map(Number);
}

/** Returns the list for a command, or '' for all partitions. A mistyped list stays so, or the command would mean other partitions. */
export function partitionsOption(text: string): string {
  return text.trim().replaceAll(/ *, */g, ',');
}
