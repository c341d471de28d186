import type { ReactNode } from 'react'
import { useLabels } from '../components/labels.js'
import { Problem } from '../components/problem.js'
import { useBlocks } from '../hooks/blocks.js'
import { useConversations } from '../hooks/conversations.js'
import { useMentions } from '../hooks/search.js'
import { Result } from '../shell/message-search.js'
import type { Parts } from '../ui/components.js'

/** The list is a search, so it has no copy of a text that could outlast a deletion or the user's access. */
export function MentionList({ room, onSelect, className = '' }: Parts['MentionList']): ReactNode {
  const labels = useLabels()
  const { hits, loading, hasMore, incomplete, error, loadMore, reload } = useMentions(room)
  const { blocked } = useBlocks()
  const unread = new Map(useConversations().conversations.map((c) => [c.room, c.mentions]))
  const shown = hits.filter(({ event }) => !blocked.has(event.user))
  const isEmpty = shown.length === 0 && !hasMore && !error
  const status = incomplete ? labels.searchIncomplete : isEmpty && labels.noMentions
  return (
    <section className={`starling starling-results starling-mentions ${className}`} aria-label={labels.mentions}>
      <ul>
        {shown.map((hit) => {
          const { room, seq } = hit.event
          return <Result key={`${seq} ${room}`} hit={hit} unread={unread.get(room)?.includes(seq)} onSelect={onSelect} />
        })}
      </ul>
      <p className="starling-empty" role="status">
        {loading ? labels.loading : status}
      </p>
      <Problem error={error} />
      {(hasMore || error) && (
        <button type="button" className="starling-link" onClick={hasMore ? loadMore : reload}>
          {hasMore ? labels.moreConversations : labels.retry}
        </button>
      )}
    </section>
  )
}
