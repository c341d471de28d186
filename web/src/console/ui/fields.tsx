import type { ComponentChildren } from 'preact'
import { type Numeric, num } from '../format'
import { type Text, t } from '../words'

interface Options<T> {
  value?: T
  hint?: Text
  required?: boolean
  disabled?: boolean
  placeholder?: string
}

/** A form field that yields a T. */
export interface Field<T> {
  label: Text
  hint?: Text
  /** Its control comes before its label. */
  inline?: boolean
  /** It has several controls. */
  group?: boolean
  control(attributes: { id: string; name: string; 'aria-describedby'?: string }): ComponentChildren
  read(form: FormData, name: string): T
}

export type Fields = Record<string, Field<unknown>>
export type Values<F extends Fields> = { [Name in keyof F]: ReturnType<F[Name]['read']> }

const textOf = (form: FormData, name: string) => String(form.get(name) ?? '')

export function text(label: Text, { value, hint, suggestions, ...rest }: Options<string> & { suggestions?: string[] } = {}): Field<string> {
  return {
    label,
    hint,
    control: (a) => (
      <>
        <input {...a} {...rest} defaultValue={value} list={suggestions && `${a.id}-list`} autocomplete="off" autocapitalize="off" spellcheck={false} />
        {suggestions && (
          <datalist id={`${a.id}-list`}>
            {suggestions.map((s) => (
              <option key={s} value={s} />
            ))}
          </datalist>
        )}
      </>
    ),
    read: (form, name) => textOf(form, name).trim(),
  }
}

export function password(label: Text, { hint, required }: Options<never> = {}): Field<string> {
  return { label, hint, control: (a) => <input {...a} type="password" required={required} autocomplete="new-password" />, read: textOf }
}

export function lines(label: Text, { value, hint, ...rest }: Options<string> = {}): Field<string> {
  return {
    label,
    hint,
    control: (a) => <textarea {...a} {...rest} rows={4} defaultValue={value} />,
    read: (form, name) => textOf(form, name).replaceAll('\r\n', '\n'),
  }
}

const split = (all: string, separator: RegExp) =>
  all
    .split(separator)
    .map((item) => item.trim())
    .filter(Boolean)

/** Names, separated by commas. */
export function list(label: Text, { value, ...rest }: Options<string[]> = {}): Field<string[]> {
  return { ...text(label, { ...rest, value: value?.join(', ') }), read: (form, name) => split(textOf(form, name), /[,，]/) }
}

/** Texts that may contain commas, one on each line. */
export function lineList(label: Text, { value, ...rest }: Options<string[]> = {}): Field<string[]> {
  return { ...lines(label, { ...rest, value: value?.join('\n') }), read: (form, name) => split(textOf(form, name), /\n/) }
}

/** A whole number. An empty field is 0. */
export function integer(label: Text, { value, hint, max = 2 ** 32 - 1, ...rest }: Options<Numeric> & { max?: number } = {}): Field<number> {
  return {
    label,
    hint,
    control: (a) => <input {...a} {...rest} type="number" min={0} max={max} defaultValue={num(value) ? String(value) : ''} />,
    read: (form, name) => Number(textOf(form, name)),
  }
}

/** A local date and time, as RFC 3339. */
export function time(label: Text, { hint, required }: Options<never> = {}): Field<string | undefined> {
  return {
    label,
    hint,
    control: (a) => <input {...a} type="datetime-local" max="9999-12-30T00:00" required={required} />,
    read: (form, name) => (textOf(form, name) ? new Date(textOf(form, name)).toISOString() : undefined),
  }
}

export function checkbox(label: Text, { value, hint, disabled }: Options<boolean> = {}): Field<boolean> {
  return {
    label,
    hint,
    inline: true,
    control: (a) => <input {...a} type="checkbox" disabled={disabled} defaultChecked={value} />,
    read: (form, name) => form.has(name),
  }
}

export function select<const T extends string | number>(
  label: Text,
  options: [value: T, label: string][],
  { value, hint }: Options<string | number> = {},
): Field<T> {
  return {
    label,
    hint,
    control: (a) => (
      <select {...a} required>
        {options.map(([option, shown], i) => (
          // The attribute sets only the initial choice; the property would undo the user's at each render.
          <option key={option} value={i} ref={(element) => void (element && option === value && (element.defaultSelected = true))}>
            {shown}
          </option>
        ))}
      </select>
    ),
    read: (form, name) => options[Number(textOf(form, name))]![0],
  }
}

/** Any number of the options. */
export function choices(label: Text, options: string[], { value = [], hint }: Options<string[]> = {}): Field<string[]> {
  return {
    label,
    hint,
    group: true,
    control: ({ name }) => (
      <div class="choices">
        {options.map((option) => (
          <label key={option}>
            <input type="checkbox" name={name} value={option} defaultChecked={value.includes(option)} /> {option}
          </label>
        ))}
      </div>
    ),
    read: (form, name) => form.getAll(name).map(String),
  }
}

export function files(label: Text, { hint, ...rest }: Options<never> & { accept: string; multiple?: boolean }): Field<File[]> {
  return { label, hint, control: (a) => <input {...a} {...rest} type="file" required />, read: (form, name) => form.getAll(name) as File[] }
}
