import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { type Needs, may } from '../api'
import type { List } from '../query'
import { type Text, t } from '../words'
import { Button, Empty, Loaded } from './page'

/** The first column is the row's heading. Numbers align at the end, and prose wraps. */
export type Column<T> = [title: Text, cell: (row: T) => ComponentChildren, kind?: 'number' | 'prose']

export type Action = [label: Text, run: () => void, kind?: 'danger', needs?: Needs]

interface Props<T> {
  list: List<T>
  /** Identifies a row, also in the labels of its buttons. */
  name(row: T): string | undefined
  /** Replaces the name in those labels. */
  label?(row: T): string | undefined
  columns: Column<T>[]
  actions?(row: T): (Action | false | undefined)[]
  /** Says what to do if there are no rows. */
  empty?: Text
  /** What the filter searches, besides the name. */
  keywords?(row: T): unknown[]
}

/** A table shows this many rows at first, and as many more on each request. */
const pageSize = 50

/** A shorter table needs no filter. */
const filterFrom = 12

const fold = (text: string) =>
  text
    .normalize('NFD')
    .replace(/[\u0300-\u036f]/g, '')
    .toLowerCase()

export function Table<T>(props: Props<T>) {
  return <Loaded query={props.list}>{(rows) => <Rows {...props} all={rows} />}</Loaded>
}

function Rows<T>({ all, list, name, label = name, columns, actions, empty = 'Nothing to show.', keywords }: Props<T> & { all: T[] }) {
  const [filter, setFilter] = useState('')
  const [limit, setLimit] = useState(pageSize)
  const wanted = fold(filter.trim())
  const rows = all.filter((row) => !wanted || fold([name(row), ...(keywords?.(row) ?? [])].join(' ')).includes(wanted))
  const showMore = () => {
    if (rows.length <= limit) list.more?.()
    if (rows.length >= limit) setLimit(limit + pageSize)
  }
  return (
    <>
      {(all.length >= filterFrom || filter) && (
        <div class="toolbar">
          <input type="search" placeholder={t('Filter')} aria-label={t('Filter')} value={filter} onInput={(e) => setFilter(e.currentTarget.value)} />
          <small role="status">{t('{0} of {1}', Math.min(limit, rows.length), `${all.length}${list.more ? '+' : ''}`)}</small>
        </div>
      )}
      {rows.length === 0 ? (
        <Empty>{t(list.more ? 'Nothing found so far. Show more to continue the search.' : wanted ? 'Nothing matches the filter.' : empty)}</Empty>
      ) : (
        <table class="rows">
          <thead>
            <tr>
              {columns.map(([title, , kind]) => (
                <th key={title} scope="col" class={kind}>
                  {t(title)}
                </th>
              ))}
              {actions && (
                <th scope="col">
                  <span class="unseen">{t('Actions')}</span>
                </th>
              )}
            </tr>
          </thead>
          <tbody>
            {rows.slice(0, limit).map((row) => (
              <tr key={name(row)}>
                {columns.map(([title, cell, kind], i) =>
                  i === 0 ? (
                    <th key={title} scope="row" class={kind}>
                      {cell(row)}
                    </th>
                  ) : (
                    <td key={title} class={kind} data-label={t(title)}>
                      <div>{cell(row)}</div>
                    </td>
                  ),
                )}
                {actions && <Actions of={actions(row)} name={label(row)} />}
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {(rows.length > limit || list.more) && (
        <footer>
          <Button label="Show more" needs="nothing" onClick={showMore} />
        </footer>
      )}
    </>
  )
}

function Actions({ of, name }: { of: (Action | false | undefined)[]; name?: string }) {
  return (
    <td class="actions">
      {of.map(
        (action, i) =>
          action &&
          may(action[3]) && (
            <button key={i} class={action[2]} aria-label={`${t(action[0])}: ${name}`} onClick={action[1]}>
              {t(action[0])}
            </button>
          ),
      )}
    </td>
  )
}

/** A cell with a second, fainter line. */
export const TwoLines = ({ children, below }: { children: ComponentChildren; below: ComponentChildren }) => (
  <>
    {children}
    {below && <small class="below">{below}</small>}
  </>
)
