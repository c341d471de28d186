import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { type Emoji, categories, loadEmoji, recent, recentEmoji, remember, searchEmoji, setSkinTone, skinTone, withTone } from '../emoji'
import { say } from '../words'
import { Popup } from './dialog'
import { usePage } from './page'

/** The same as in dialogs.css. */
const columns = 8
const recentCategory = { group: -1, sign: '🕘', name: 'Recently used' }
const hands = ['✋', '✋🏻', '✋🏼', '✋🏽', '✋🏾', '✋🏿']

/** Chooses any emoji, by category or by search. */
export function EmojiPicker({ anchor, choose }: { anchor: DOMRect; choose: (emoji: string) => void }) {
  const { show } = usePage()
  const [all, setAll] = useState<Emoji[]>()
  const [failed, setFailed] = useState(false)
  const [query, setQuery] = useState('')
  const [category, setCategory] = useState(recent.peek().length ? recentCategory : categories[0]!)
  const grid = useRef<HTMLDivElement>(null)
  const field = useRef<HTMLInputElement>(null)
  useEffect(() => void loadEmoji().then(setAll, () => setFailed(true)), [])
  useLayoutEffect(() => grid.current!.scrollTo(0, 0), [query, category])
  const searching = !!query.trim()
  const shown = !all ? [] : searching ? searchEmoji(all, query) : category === recentCategory ? recentEmoji(all) : all.filter((e) => e.group === category.group)
  const take = (emoji: Emoji) => {
    const text = withTone(emoji, skinTone.peek())
    remember(text)
    show()
    choose(text)
  }
  const inField = (e: KeyboardEvent) => {
    if (e.isComposing || !shown[0] || (e.key !== 'Enter' && e.key !== 'ArrowDown')) return
    e.preventDefault()
    if (e.key === 'Enter') take(shown[0])
    else grid.current!.querySelector('button')!.focus()
  }
  const inGrid = (e: KeyboardEvent) => {
    const buttons = [...grid.current!.querySelectorAll('button')]
    const at = buttons.indexOf(e.target as HTMLButtonElement)
    const to = { ArrowLeft: at - 1, ArrowRight: at + 1, ArrowUp: at - columns, ArrowDown: at + columns, Home: 0, End: buttons.length }[e.key]
    if (to === undefined) return
    e.preventDefault()
    ;(to < 0 ? field.current : buttons[Math.min(to, buttons.length - 1)])?.focus()
  }
  return (
    <Popup label={say('Emoji')} anchor={anchor}>
      <div class="emoji">
        <div class="row">
          <input
            ref={field}
            type="search"
            autofocus
            placeholder={say('Search emoji')}
            aria-label={say('Search emoji')}
            value={query}
            onInput={(e) => setQuery(e.currentTarget.value)}
            onKeyDown={inField}
          />
          <button
            title={say('Skin tone')}
            aria-label={`${say('Skin tone')}: ${hands[skinTone.value]}`}
            onClick={() => setSkinTone((skinTone.value + 1) % hands.length)}
          >
            {hands[skinTone.value]}
          </button>
        </div>
        <div class="categories" role="group" aria-label={say('Categories')}>
          {[recentCategory, ...categories].map((c) => (
            <button
              key={c.group}
              title={say(c.name)}
              aria-label={say(c.name)}
              aria-pressed={!searching && c === category}
              onClick={() => {
                setQuery('')
                setCategory(c)
              }}
            >
              {c.sign}
            </button>
          ))}
        </div>
        <small role="status">
          {say(failed ? 'The emoji could not be loaded' : !all ? 'Loading' : !searching ? category.name : shown.length ? 'Results' : 'No results')}
        </small>
        <div ref={grid} class="grid" role="group" aria-label={say('Emoji')} onKeyDown={inGrid}>
          {shown.map((emoji, i) => (
            <button key={emoji.text} tabIndex={i ? -1 : 0} title={emoji.name} aria-label={emoji.name} onClick={() => take(emoji)}>
              {withTone(emoji, skinTone.value)}
            </button>
          ))}
        </div>
      </div>
    </Popup>
  )
}
