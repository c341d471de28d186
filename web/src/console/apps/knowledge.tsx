import { useState } from 'preact/hooks'
import { call, may } from '../api'
import { bytes, dateTime, number } from '../format'
import type { Place } from '../pages'
import { part, useList, useQuery } from '../query'
import { href } from '../route'
import type { EmbeddingModel, SearchKnowledgeResponse } from '../schema'
import { readText } from '../textfile'
import { ask, confirm, confirmByName } from '../ui/dialog'
import { files, password, text } from '../ui/fields'
import { Button, Card, Empty, Facts, Loaded, Lookup, Notice, Page } from '../ui/page'
import { Table } from '../ui/table'
import { t } from '../words'

/** A document must fit one API request, of 256 KiB. */
const maxDocumentBytes = 200_000

export const Knowledge = ({ app, rest: [base] }: Place) => (base ? <Base app={app} knowledgeBase={base} /> : <Bases app={app} />)

function Bases({ app }: { app: string }) {
  const bases = useQuery(async () => (await call('KnowledgeService/ListKnowledgeBases', { app })).knowledgeBases ?? [])
  const model = useQuery(() => call('KnowledgeService/GetEmbeddingModel', { app }))
  const remove = (knowledgeBase: string) =>
    confirmByName(knowledgeBase, t('Delete knowledge base {0}?', knowledgeBase), 'All its documents are deleted.', 'Delete', () =>
      call('KnowledgeService/DeleteKnowledgeBase', { app, knowledgeBase }),
    )
  return (
    <Page title="Knowledge" about="The documents that bots answer from." actions={<Button label="Add documents" kind="primary" onClick={() => add(app)} />}>
      <Card>
        <Table
          list={bases}
          name={(b) => b.name}
          empty="No knowledge bases. Add documents to create one."
          columns={[
            ['Knowledge base', (b) => <a href={href('apps', app, 'knowledge', b.name!)}>{b.name}</a>],
            ['Documents', (b) => number(b.documents), 'number'],
            ['Size', (b) => bytes(b.bytes), 'number'],
          ]}
          actions={(b) => [['Delete', () => remove(b.name!), 'danger']]}
        />
      </Card>
      <Card title="Embedding model" actions={model.data && <Button label="Edit" onClick={() => setModel(app, model.data!)} />}>
        <Loaded query={model}>
          {(m) =>
            m.model ? (
              <Facts
                of={[
                  ['Model', m.model],
                  ['API URL', m.url],
                  ['Embedded passages', number(m.embeddedPassages)],
                  ['Pending passages', number(m.pendingPassages)],
                  !!m.failure && ['Last error', m.failure, 'bad'],
                ]}
              />
            ) : (
              <Empty>{t('Without an embedding model, searches match words only.')}</Empty>
            )
          }
        </Loaded>
      </Card>
    </Page>
  )
}

function Base({ app, knowledgeBase }: { app: string; knowledgeBase: string }) {
  const documents = useList((pageToken) =>
    call('KnowledgeService/ListDocuments', { app, knowledgeBase, pageToken }).then((r) => [r.documents, r.nextPageToken]),
  )
  const [query, setQuery] = useState('')
  const found = useQuery<SearchKnowledgeResponse>(async () => (query ? call('KnowledgeService/SearchKnowledge', { app, knowledgeBase, query }) : {}), [query])
  const remove = (source: string) =>
    confirm(t('Remove {0}?', source), 'Bots no longer answer from this document.', 'Remove', () =>
      call('KnowledgeService/RemoveDocuments', { app, knowledgeBase, sources: [source] }),
    )
  const actions = (
    <>
      {may() && <Lookup label="Question" button="Search" onSubmit={setQuery} />}
      <Button label="Add documents" kind="primary" onClick={() => add(app, knowledgeBase)} />
    </>
  )
  return (
    <Page title="Knowledge" object={{ name: knowledgeBase, list: href('apps', app, 'knowledge') }} actions={actions}>
      {query && (
        <Card title="Best passages" actions={<Button label="Close" needs="nothing" onClick={() => setQuery('')} />}>
          {found.data?.warning && <Notice>{found.data.warning}</Notice>}
          <Table
            list={part(found, ({ hits = [] }) => hits.map((hit, rank) => ({ ...hit, rank })))}
            name={(h) => `${h.rank + 1} ${h.source}`}
            empty="No passage matches. Try other words."
            columns={[
              ['Source', (h) => h.source],
              ['Passage', (h) => <span class="verbatim">{h.text}</span>, 'prose'],
            ]}
          />
        </Card>
      )}
      <Card title="Documents">
        <Table
          list={documents}
          name={(d) => d.source}
          empty="This knowledge base has no documents."
          columns={[
            ['Source', (d) => d.source, 'prose'],
            ['Added', (d) => dateTime(d.time)],
            ['Passages', (d) => number(d.passages), 'number'],
            ['Size', (d) => bytes(d.bytes), 'number'],
          ]}
          actions={(d) => [['Remove', () => remove(d.source!), 'danger']]}
        />
      </Card>
    </Page>
  )
}

const add = (app: string, base?: string) =>
  ask({
    title: t('Add documents'),
    about: 'A document replaces the one with the same file name.',
    fields: {
      knowledgeBase: text('Knowledge base', { required: true, value: base }),
      chosen: files('Files', {
        accept: '.md,.markdown,.txt',
        multiple: true,
        hint: 'Markdown or plain text. For other formats and larger files, use edge-node knowledge add.',
      }),
    },
    submit: 'Add',
    async run({ knowledgeBase, chosen }) {
      // Reads all files first, so that a bad one adds none.
      const documents = await Promise.all(chosen.map(async (file) => ({ source: file.name, text: await readText(file, maxDocumentBytes) })))
      for (const document of documents) await call('KnowledgeService/AddDocuments', { app, knowledgeBase, documents: [document] })
    },
  })

const setModel = (app: string, old: EmbeddingModel) =>
  ask({
    title: t('Embedding model'),
    about: 'Another URL or model embeds all documents again. Clear all fields to delete the model and its vectors.',
    fields: {
      url: text('API URL', { value: old.url, placeholder: 'https://api.openai.com/v1' }),
      model: text('Model', { value: old.model }),
      key: password('API key', { hint: old.hasKey ? 'Enter the key again: saving replaces the stored one.' : undefined }),
    },
    submit: 'Save',
    run: (values) => {
      const prefixes = values.model === old.model && { queryPrefix: old.queryPrefix, passagePrefix: old.passagePrefix }
      return call('KnowledgeService/SetEmbeddingModel', { app, ...values, ...prefixes })
    },
  })
