import { useState } from 'preact/hooks'
import { call } from '../api'
import { bytes, dateTime, joined } from '../format'
import type { Place } from '../pages'
import { useList, useQuery } from '../query'
import { go, href } from '../route'
import type { Function as Deployed } from '../schema'
import { ask, confirm, confirmByName } from '../ui/dialog'
import { password, text } from '../ui/fields'
import { Badge, Badges, Button, Card, Facts, Loaded, Page, Switch } from '../ui/page'
import { Table, TwoLines } from '../ui/table'
import { t } from '../words'
import { onFailure } from './failure'
import { Failures, type FunctionName, Logs } from './functionruns'

export const Functions = ({ app, rest: [name] }: Place) => (name ? <FunctionPage app={app} name={name} /> : <FunctionList app={app} />)

function FunctionList({ app }: { app: string }) {
  const functions = useList((pageToken) => call('FunctionService/ListFunctions', { app, pageToken }).then((r) => [r.functions, r.nextPageToken]))
  return (
    <Page title="Functions" about="Code that the cluster runs for the app. Open a function to see its logs and failed events.">
      <Card>
        <Table
          list={functions}
          name={(f) => f.name}
          keywords={(f) => f.exports ?? []}
          empty="No functions. Deploy one with edge-node functions deploy."
          columns={[
            [
              'Function',
              (f) => (
                <TwoLines below={f.filename}>
                  <a href={href('apps', app, 'functions', f.name!)}>{f.name}</a>
                </TwoLines>
              ),
            ],
            ['Triggers', (f) => <Badges of={f.exports} />],
            ['Deployed', (f) => dateTime(f.deployTime)],
            ['Version', (f) => f.version, 'number'],
          ]}
        />
      </Card>
    </Page>
  )
}

function FunctionPage(id: FunctionName) {
  const { app, name } = id
  const details = useQuery(() => call('FunctionService/GetFunction', { app, name }))
  const [view, setView] = useState<'logs' | 'failures' | 'versions' | 'secrets'>('logs')
  const remove = () =>
    confirmByName(name, t('Delete function {0}?', name), 'It stops running, and its versions and secrets are deleted.', 'Delete', async () => {
      await call('FunctionService/DeleteFunction', { app, name })
      go('apps', app, 'functions')
    })
  const views: [typeof view, string][] = [
    ['logs', t('Logs')],
    ['failures', t('Failed events')],
    ['versions', t('Versions')],
    ['secrets', t('Secrets')],
  ]
  return (
    <Page
      title="Functions"
      object={{ name, list: href('apps', app, 'functions') }}
      actions={details.data && <Button label="Delete" kind="danger" onClick={remove} />}
    >
      <Loaded query={details}>
        {(f) => (
          <>
            <Card>
              <Facts
                of={[
                  ['Version', `${f.version} · ${f.filename} · ${dateTime(f.deployTime)}`],
                  ['Triggers', <Badges of={f.exports} />],
                  f.schedules && ['Schedules', f.schedules.map((s) => <p>{`${s.cron} (${s.timezone ?? 'UTC'}) · ${s.room}`}</p>)],
                  ['Room prefixes', joined(f.rooms, t('All'))],
                  ['Allowed hosts', joined(f.hosts)],
                  f.exports?.includes('beforeSend') && ['If beforeSend fails', onFailure(f)],
                ]}
              />
            </Card>
            <Switch label="View" options={views} value={view} onChange={setView} />
            {view === 'logs' && <Logs {...id} />}
            {view === 'failures' && <Failures {...id} />}
            {view === 'versions' && <Versions {...id} of={f} />}
            {view === 'secrets' && <SecretNames {...id} of={f} />}
          </>
        )}
      </Loaded>
    </Page>
  )
}

function Versions({ app, name, of }: FunctionName & { of: Deployed }) {
  const rollBack = (version?: number) =>
    ask({
      title: t('Roll {0} back to version {1}?', name, version),
      about: 'The code and settings of that version become active. State and secrets stay as they are.',
      submit: 'Roll back',
      run: () => call('FunctionService/RollbackFunction', { app, name, version }),
    })
  return (
    <Card title="Versions">
      <Table
        list={{ data: of.versions ?? [] }}
        name={(v) => String(v.version)}
        columns={[
          [
            'Version',
            (v) => (
              <>
                {v.version} {v.version === of.version && <Badge tone="good">{t('Active')}</Badge>}
              </>
            ),
          ],
          ['Source', (v) => <TwoLines below={v.sourceSha256?.slice(0, 12)}>{v.filename}</TwoLines>],
          ['Deployed', (v) => dateTime(v.deployTime)],
          ['Size', (v) => bytes(v.bytes), 'number'],
        ]}
        actions={(v) => [v.version !== of.version && ['Roll back', () => rollBack(v.version)]]}
      />
    </Card>
  )
}

function SecretNames({ app, name, of }: FunctionName & { of: Deployed }) {
  const set = (secret?: string) =>
    ask({
      title: t('Set a secret of {0}', name),
      fields: { secret: text('Name', { required: true, value: secret }), value: password('Value', { required: true }) },
      submit: 'Save',
      run: (values) => call('FunctionService/SetFunctionSecret', { app, name, ...values }),
    })
  const remove = (secret: string) =>
    confirm(t('Delete secret {0}?', secret), 'The function can no longer read it.', 'Delete', () =>
      call('FunctionService/DeleteFunctionSecret', { app, name, secret }),
    )
  return (
    <Card title="Secrets" about="Only the function can read their values." actions={<Button label="Add secret" onClick={() => set()} />}>
      <Table
        list={{ data: of.secrets ?? [] }}
        name={(secret) => secret}
        empty="This function has no secrets."
        columns={[['Name', (secret) => <code>{secret}</code>]]}
        actions={(secret) => [
          ['Edit', () => set(secret)],
          ['Delete', () => remove(secret), 'danger'],
        ]}
      />
    </Card>
  )
}
