import { type ApiError, call } from '../api'
import { joined, none, number } from '../format'
import type { Place } from '../pages'
import { useList } from '../query'
import type { Bot } from '../schema'
import { ask, confirm, notify, requireNew } from '../ui/dialog'
import { integer, lines, list, password, text } from '../ui/fields'
import { Button, Card, Facts, Page, Secrets, Warnings } from '../ui/page'
import { Table, TwoLines } from '../ui/table'
import { t } from '../words'

export function Bots({ app }: Place) {
  const bots = useList((pageToken) => call('BotService/ListBots', { app, pageToken }).then((r) => [r.bots, r.nextPageToken]))
  return (
    <Page
      title="Bots"
      about="A bot is a user whose messages a language model writes."
      actions={<Button label="Add bot" kind="primary" onClick={() => edit(app)} />}
    >
      <Card>
        <Table
          list={bots}
          name={(b) => b.name}
          keywords={(b) => [b.model, b.url]}
          empty="No bots. Add one with the URL of an OpenAI-compatible API."
          columns={[
            ['Bot', (b) => b.name],
            ['Model', (b) => <TwoLines below={b.url}>{b.model}</TwoLines>, 'prose'],
            ['Knowledge', (b) => joined(b.knowledge)],
            ['Tools', (b) => joined(b.tools?.map((tool) => tool.name!))],
          ]}
          actions={({ name }) => [
            ['Test', () => test(app, name)],
            // SetBot replaces all settings, so the dialog starts from the current ones.
            ['Edit', () => void call('BotService/GetBot', { app, name }).then((bot) => edit(app, bot), notifyError)],
            ['Delete', () => remove(app, name), 'danger'],
          ]}
        />
      </Card>
    </Page>
  )
}

const notifyError = (error: Error) => notify(error.message)

/** Returns undefined for an object that does not exist. */
const ignoreMissing = (error: ApiError) => (error.code === 'not_found' ? undefined : Promise.reject(error))

const edit = (app: string, old?: Bot) =>
  ask({
    title: old ? t('Edit {0}', old.name) : t('Add bot'),
    about: old && 'Its tools, presets and other settings stay as they are.',
    fields: {
      name: text('Name', { required: true, value: old?.name, disabled: !!old }),
      url: text('API URL', { required: true, value: old?.url, placeholder: 'https://api.openai.com/v1' }),
      model: text('Model', { required: true, value: old?.model }),
      key: password('API key', { hint: old?.hasKey ? 'Leave it empty to keep the stored key, unless the host changes.' : undefined }),
      system: lines('System prompt', { value: old?.system }),
      knowledge: list('Knowledge bases', { value: old?.knowledge, hint: 'Separate several with commas.' }),
      maxOutputTokens: integer('Tokens per answer', { value: old?.maxOutputTokens, placeholder: t('Default') }),
    },
    submit: 'Save',
    async run(values) {
      const name = old?.name ?? values.name
      if (!old) requireNew(name, [(await call('BotService/GetBot', { app, name }).catch(ignoreMissing))?.name])
      const { warnings, tools = [] } = await call('BotService/SetBot', { app, bot: { ...old, ...values, name } })
      const generated = tools.filter((tool) => tool.secret)
      if (!warnings && generated.length === 0) return undefined
      return (
        <>
          {warnings && <Warnings of={warnings} />}
          {generated.map(({ name, secret }) => (
            <div key={name}>
              <h3>{name}</h3>
              <Secrets of={[['Signing secret', secret]]} />
            </div>
          ))}
        </>
      )
    },
  })

const test = (app: string, name?: string) =>
  ask({
    title: t('Test {0}', name),
    about: 'The bot answers one prompt with its tools and knowledge. Only read-only tools are run.',
    fields: { prompt: text('Prompt', { placeholder: t('A request for a short greeting') }) },
    submit: 'Send',
    async run({ prompt }) {
      let result = await call('BotService/TestBot', { app, name, prompt })
      // Each call waits on the node for a few seconds.
      while (result.testId) result = await call('BotService/TestBot', { app, name, prompt, testId: result.testId })
      if (result.failure) throw new Error(t('The test from node {0} failed: {1}', result.node, result.failure))
      return (
        <Facts
          of={[
            ['Answer', <span class="verbatim">{result.answer ?? none}</span>],
            ['Model', result.model],
            ['First token', `${number(result.firstTokenMs)} ms`],
            ['Duration', `${number(result.tookMs)} ms`],
          ]}
        />
      )
    },
  })

const remove = (app: string, name?: string) =>
  confirm(t('Delete bot {0}?', name), 'It stops answering, and its settings and keys are deleted. Its messages remain.', 'Delete', () =>
    call('BotService/DeleteBot', { app, name }),
  )
