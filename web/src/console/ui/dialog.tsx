import { signal } from '@preact/signals'
import { type ComponentChildren, type VNode, isValidElement } from 'preact'
import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { refresh } from '../query'
import { type Text, t } from '../words'
import { type Fields, type Values, checkbox, text } from './fields'
import { Form } from './form'
import { Button } from './page'

interface Question<F extends Fields> {
  /** Names the action and its object. */
  title: string
  /** The consequences. */
  about?: Text
  /** More about the object. */
  detail?: ComponentChildren
  fields?: F
  submit: Text
  danger?: boolean
  /** Performs the action. If it returns an element, such as a secret, the dialog stays open and shows it. */
  run(values: Values<F>): Promise<unknown>
}

const current = signal<VNode | undefined>(undefined)
const toast = signal('')
let opened = 0
let toastTimer = 0

/** Opens a dialog that asks before an action. The page reloads its data afterwards. */
export function ask<F extends Fields = {}>(question: Question<F>) {
  current.value = <Asking key={++opened} {...question} />
}

/** Asks before an action that destroys something. */
export const confirm = (title: string, about: Text, submit: Text, run: () => Promise<unknown>) => ask({ title, about, submit, run, danger: true })

/** Like confirm, for a great loss: the user must type the object's name. forceLabel adds a checkbox. */
export function confirmByName(name: string, title: string, about: Text, submit: Text, run: (force: boolean) => Promise<unknown>, forceLabel?: Text) {
  const fields: Fields = { typed: text('Type the name to confirm', { required: true }) }
  if (forceLabel) fields.force = checkbox(forceLabel)
  const check = async (values: Values<Fields>) => {
    const typed = String(values.typed)
    if (typed.normalize() !== name.trim().normalize()) throw new Error(t('“{0}” is not the name. Type “{1}”.', typed, name))
    return run(values.force === true)
  }
  ask({ title, about, fields, submit, danger: true, run: check })
}

/** Opens a dialog that only shows something. */
export function show(title: string, content: VNode) {
  current.value = <Modal key={++opened} title={title} result={content} />
}

export function closeDialog() {
  current.value = undefined
}

/** Shows a short message for a few seconds. */
export function notify(message: string) {
  toast.value = message
  clearTimeout(toastTimer)
  toastTimer = setTimeout(() => (toast.value = ''), 3500)
}

/** The open dialog and the current message. */
export function Overlays() {
  return (
    <>
      {current.value}
      <div class="toast" role="status">
        {toast.value && <p>{toast.value}</p>}
      </div>
    </>
  )
}

function Asking<F extends Fields>({ title, about, detail, fields = {} as F, submit, danger, run }: Question<F>) {
  const [result, setResult] = useState<VNode>()
  const [busy, setBusy] = useState(false)
  const perform = async (values: Values<F>) => {
    const mine = current.peek()
    setBusy(true)
    try {
      const outcome = await run(values)
      if (isValidElement(outcome)) return setResult(outcome)
      if (current.peek() === mine) closeDialog()
      notify(t('Done.'))
    } finally {
      setBusy(false)
      refresh() // a failed action may have had some effect too
    }
  }
  return (
    <Modal title={title} result={result} locked={busy}>
      {about && <p>{t(about)}</p>}
      {detail}
      <Form fields={fields} submit={submit} danger={danger} run={perform}>
        {/* A stray Enter must not destroy anything. */}
        <button type="button" class="button" autofocus={danger && !('typed' in fields)} disabled={busy} onClick={closeDialog}>
          {t('Cancel')}
        </button>
      </Form>
    </Modal>
  )
}

/** A locked dialog ignores Escape, so that a secret which is on its way is not lost. */
function Modal({ title, result, locked, children }: { title: string; result?: VNode; locked?: boolean; children?: ComponentChildren }) {
  const dialog = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => {
    const [element, opener] = [dialog.current!, document.activeElement as HTMLElement | null]
    element.showModal()
    return () => {
      element.close()
      opener?.focus()
    }
  }, [])
  useLayoutEffect(() => void (result && dialog.current!.querySelector('button')!.focus()), [result])
  const onClose = () => dialog.current?.isConnected && (locked ? dialog.current.showModal() : closeDialog())
  return (
    <dialog ref={dialog} aria-labelledby="dialog-title" onClose={onClose}>
      <h2 id="dialog-title">{title}</h2>
      {result ?? children}
      {result && (
        <div class="buttons">
          <Button label="Close" needs="nothing" kind="primary" onClick={closeDialog} />
        </div>
      )}
    </dialog>
  )
}

/** Refuses the name of an existing object, which the API's Set methods would silently replace. */
export function requireNew(name: string, existing: (string | undefined)[] = []) {
  if (existing.includes(name.normalize())) throw new Error(t('“{0}” exists already. Edit it, or choose another name.', name))
}
