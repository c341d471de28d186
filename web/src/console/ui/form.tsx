import type { ComponentChildren } from 'preact'
import { useId, useState } from 'preact/hooks'
import { type Text, t } from '../words'
import type { Field, Fields, Values } from './fields'
import { Notice } from './page'

interface Props<F extends Fields> {
  fields: F
  /** The label of the submit button. Without it, the form only shows values. */
  submit?: Text
  danger?: boolean
  run(values: Values<F>): Promise<unknown>
  /** Further buttons. */
  children?: ComponentChildren
}

/** A form that submits once at a time, and keeps what was typed if that fails. */
export function Form<F extends Fields>({ fields, submit, danger, run, children }: Props<F>) {
  const [busy, setBusy] = useState(false)
  const [error, setError] = useState('')
  const onSubmit = async (event: SubmitEvent) => {
    event.preventDefault()
    if (busy) return
    const form = new FormData(event.currentTarget as HTMLFormElement)
    setBusy(true)
    setError('')
    try {
      await run(Object.fromEntries(Object.entries(fields).map(([name, field]) => [name, field.read(form, name)])) as Values<F>)
    } catch (failure) {
      setError((failure as Error).message)
    }
    setBusy(false)
  }
  return (
    <form class="form" onSubmit={onSubmit} aria-busy={busy}>
      <fieldset class="fields" disabled={!submit}>
        {Object.entries(fields).map(([name, field]) => (
          <Labelled key={name} name={name} field={field} />
        ))}
      </fieldset>
      {error && <Notice tone="bad">{error}</Notice>}
      {submit && (
        <div class="buttons">
          {children}
          <button class={danger ? 'button primary danger' : 'button primary'} aria-disabled={busy}>
            {t(busy ? 'Working…' : submit)}
          </button>
        </div>
      )}
    </form>
  )
}

function Labelled({ name, field }: { name: string; field: Field<unknown> }) {
  const id = useId()
  const hint = field.hint && <small id={`${id}-hint`}>{t(field.hint)}</small>
  const control = field.control({ id, name, 'aria-describedby': hint && `${id}-hint` })
  if (field.group) {
    return (
      <fieldset class="field">
        <legend>{t(field.label)}</legend>
        {control}
        {hint}
      </fieldset>
    )
  }
  return (
    <div class={field.inline ? 'field inline' : 'field'}>
      <label for={id}>{t(field.label)}</label>
      {control}
      {hint}
    </div>
  )
}
