import type { ComponentChildren } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { type Needs, may } from '../api'
import { type Query, refresh } from '../query'
import { type Text, t } from '../words'
import { Icon } from './icon'

type Children = { children?: ComponentChildren }

/** A page with its heading. A page about one object has its name as the heading, and links back to its list. */
export function Page(props: { title: Text; about?: Text; object?: { name: string; list: string }; actions?: ComponentChildren } & Children) {
  const heading = useRef<HTMLHeadingElement>(null)
  const title = props.object?.name ?? t(props.title)
  useEffect(() => {
    document.title = `${title} – Starling`
    heading.current!.focus({ preventScroll: true }) // screen readers announce the new page
    scrollTo(0, 0)
  }, [title])
  return (
    <>
      <header class="page-head">
        <div>
          {props.object && (
            <a class="up" href={props.object.list}>
              <Icon of="back" />
              {t(props.title)}
            </a>
          )}
          <h1 ref={heading} tabIndex={-1}>
            {title}
          </h1>
          {props.about && <p>{t(props.about)}</p>}
        </div>
        <div class="buttons">
          <button class="button square" aria-label={t('Refresh')} title={t('Refresh')} onClick={refresh}>
            <Icon of="refresh" />
          </button>
          {props.actions}
        </div>
      </header>
      {props.children}
    </>
  )
}

export function Card({ title, about, actions, children }: { title?: Text; about?: Text; actions?: ComponentChildren } & Children) {
  return (
    <section class="card">
      {title && (
        <header>
          <div>
            <h2>{t(title)}</h2>
            {about && <p>{t(about)}</p>}
          </div>
          {actions && <div class="buttons">{actions}</div>}
        </header>
      )}
      {children}
    </section>
  )
}

export function Button({ label, kind, needs, onClick }: { label: Text; needs?: Needs; kind?: 'primary' | 'danger'; onClick(): void }) {
  if (!may(needs)) return null
  return (
    <button type="button" class={`button ${kind ?? ''}`} onClick={onClick}>
      {t(label)}
    </button>
  )
}

export type Tone = 'good' | 'warn' | 'bad' | 'plain'

export const Badge = ({ tone = 'plain', children }: { tone?: Tone } & Children) => <span class={`badge ${tone}`}>{children}</span>

export type Names = Record<string, [Text, Tone]>

/** Shows a state of the API in words. A state of a later release is shown as it is. */
export function State({ of = '', names }: { of?: string; names: Names }) {
  const known = Object.hasOwn(names, of) ? names[of] : undefined
  return <Badge tone={known?.[1]}>{known ? t(known[0]) : of}</Badge>
}

export const Notice = ({ tone = 'warn', children }: { tone?: Tone } & Children) => (
  <div class={`notice ${tone}`} role={tone === 'bad' ? 'alert' : undefined}>
    {children}
  </div>
)

export const Empty = ({ children }: Children) => <p class="placeholder">{children}</p>

/** Shows a query's data, or that it is loading, and why it failed. */
export function Loaded<T>({ query, children }: { query: Query<T>; children(data: T): ComponentChildren }) {
  return (
    <>
      {query.error && (
        <Notice tone="bad">
          <span>{query.error.message}</span>
          <Button label="Try again" needs="nothing" onClick={refresh} />
        </Notice>
      )}
      {query.data !== undefined
        ? children(query.data)
        : !query.error && (
            <p class="placeholder loading" role="status">
              {t('Loading…')}
            </p>
          )}
    </>
  )
}

type Fact = [label: Text, value: ComponentChildren, tone?: Tone]

/** Labelled values: large ones in a row of tiles, or small ones in a list. */
export function Facts({ of, tiles }: { of: (Fact | false | undefined)[]; tiles?: boolean }) {
  return (
    <dl class={tiles ? 'tiles' : 'facts'}>
      {of.map(
        (fact) =>
          fact && (
            <div key={fact[0]}>
              <dt>{t(fact[0])}</dt>
              <dd class={fact[2]}>{fact[1]}</dd>
            </div>
          ),
      )}
    </dl>
  )
}

/** A command or a secret, with a button that copies it. */
export function Copyable({ text }: { text: string }) {
  const [copied, setCopied] = useState(false)
  const code = useRef<HTMLElement>(null)
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text)
      setCopied(true)
    } catch {
      getSelection()?.selectAllChildren(code.current!) // the browser forbids it: leave the copying to the user
    }
  }
  return (
    <div class="copyable">
      <code ref={code}>{text}</code>
      <Button label={copied ? 'Copied' : 'Copy'} needs="nothing" onClick={copy} />
    </div>
  )
}

/** Values that the node will never show again. */
export function Secrets({ of }: { of: [label: Text, value: string | undefined][] }) {
  return (
    <div class="secrets">
      <Notice>{t('Copy this now and store it safely. It is shown only once.')}</Notice>
      <Facts of={of.map(([label, value]) => [label, <Copyable text={value ?? ''} />])} />
    </div>
  )
}

/** Chooses one of a few views of a page. */
export function Switch<T extends string>(props: { label: Text; options: [value: T, label: string][]; value: T; onChange(value: NoInfer<T>): void }) {
  return (
    <div class="switch" role="group" aria-label={t(props.label)}>
      {props.options.map(([value, label]) => (
        <button key={value} aria-pressed={value === props.value} onClick={() => props.onChange(value)}>
          {label}
        </button>
      ))}
    </div>
  )
}

/** A single field that looks something up. */
export function Lookup({ label, button, onSubmit }: { label: Text; button: Text; onSubmit(text: string): void }) {
  const input = useRef<HTMLInputElement>(null)
  return (
    <form
      class="buttons"
      onSubmit={(event) => {
        event.preventDefault()
        onSubmit(input.current!.value.trim())
      }}
    >
      <input ref={input} required pattern=".*\S.*" placeholder={t(label)} aria-label={t(label)} />
      <button class="button">{t(button)}</button>
    </form>
  )
}

export const Badges = ({ of = [] }: { of?: string[] }) => (
  <span class="badges">
    {of.map((text) => (
      <Badge key={text}>{text}</Badge>
    ))}
  </span>
)

/** The result of a change that was saved with warnings. */
export const Warnings = ({ of }: { of: string[] }) => (
  <>
    <p>{t('Saved, with warnings:')}</p>
    {of.map((warning) => (
      <Notice key={warning}>{warning}</Notice>
    ))}
  </>
)
