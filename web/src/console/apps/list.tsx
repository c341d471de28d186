import { call } from '../api'
import { joined } from '../format'
import { useList } from '../query'
import { href } from '../route'
import { ask, confirmByName } from '../ui/dialog'
import { checkbox, list, text } from '../ui/fields'
import { Button, Card, Page, Secrets } from '../ui/page'
import { Table } from '../ui/table'
import { t } from '../words'

export function Apps() {
  const apps = useList((pageToken) => call('AppService/ListApps', { pageToken }).then((r) => [r.apps, r.nextPageToken]))
  return (
    <Page title="Apps" about="Each app is a tenant with its own users, rooms and keys." actions={<Button label="Create app" kind="primary" onClick={create} />}>
      <Card>
        <Table
          list={apps}
          name={(a) => a.app}
          empty="No apps yet. Create one to get its first key."
          columns={[
            ['App', (a) => <a href={href('apps', a.app!)}>{a.app}</a>],
            ['Home regions', (a) => joined(a.homes, t('All'))],
            ['Room creation', (a) => t(a.open ? 'On the first message' : 'Explicit')],
            ['Keys', (a) => a.keyIds?.length ?? 0, 'number'],
          ]}
          actions={(a) => [['Delete', () => remove(a.app!), 'danger']]}
        />
      </Card>
    </Page>
  )
}

function create() {
  const clientMsgId = crypto.randomUUID() // a retry after a lost response returns the same secret
  ask({
    title: t('Create app'),
    fields: {
      app: text('Name', { required: true }),
      homes: list('Home regions', { placeholder: t('All'), hint: 'Separate several with commas.' }),
      open: checkbox('Create rooms on their first message'),
    },
    submit: 'Create',
    async run(values) {
      const { keyId, secret } = await call('AppService/CreateApp', { ...values, clientMsgId })
      return (
        <Secrets
          of={[
            ['Key ID', keyId],
            ['Secret', secret],
          ]}
        />
      )
    },
  })
}

const remove = (app: string) =>
  confirmByName(
    app,
    t('Delete app {0}?', app),
    'All its rooms, messages, files and keys are deleted permanently. If a large app times out, delete it again to continue.',
    'Delete',
    () => call('AppService/DeleteApp', { app }),
  )
