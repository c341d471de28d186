import { call } from '../api'
import { dateTime, joined, none, number } from '../format'
import { useQuery } from '../query'
import type { Site } from '../schema'
import { ask, confirm, confirmByName } from '../ui/dialog'
import { checkbox, lines, list, select, text } from '../ui/fields'
import { Button, Card, type Names, Page, Secrets, State } from '../ui/page'
import { type Action, Table, TwoLines } from '../ui/table'
import { t } from '../words'

/** Each refresh crosses the uplinks, which may be metered. */
const refreshInterval = 30_000

const states: Names = {
  waiting: ['Waiting for a node', 'plain'],
  online: ['Online', 'good'],
  offline: ['Offline', 'warn'],
  removing: ['Removing', 'warn'],
  removed: ['Removed', 'plain'],
  stolen: ['Stolen', 'bad'],
}

export function Sites() {
  const sites = useQuery(async () => (await call('SiteService/ListSites', {})).sites ?? [], [], refreshInterval)
  return (
    <Page
      title="Sites"
      about="A site runs on your premises, keeps working offline, and has only its own apps."
      actions={<Button label="Add site" kind="primary" onClick={add} />}
    >
      <Card>
        <Table
          list={sites}
          name={(site) => site.name}
          keywords={(site) => [site.state, ...(site.apps ?? [])]}
          empty="There are no sites."
          columns={[
            ['Name', (site) => <TwoLines below={joined(site.nodes, '')}>{site.name}</TwoLines>],
            ['State', (site) => <State of={site.state} names={states} />],
            ['Apps', (site) => joined(site.apps)],
            ['Version', (site) => <TwoLines below={site.outdated ? t('Needs an upgrade') : ''}>{joined(site.releases)}</TwoLines>],
            ['Last contact', (site) => <TwoLines below={site.link && `${site.link}, ${number(site.rttMs)} ms`}>{dateTime(site.lastContact)}</TwoLines>],
            ['Queued at the site', (site) => site.queuedAtSite ?? none, 'number'],
            ['Queued for the site', (site) => site.queuedForSite ?? none, 'number'],
            ['Can stay offline until', (site) => dateTime(site.offlineUntil)],
          ]}
          actions={actionsOf}
        />
      </Card>
    </Page>
  )
}

function actionsOf({ name = '', state = '', unrecovered }: Site): Action[] {
  const actions: Action[] = []
  if (unrecovered?.length) actions.push(['Recover rooms', () => recover(name)])
  if (['waiting', 'online', 'removing'].includes(state)) actions.push(['Remove', () => remove(name), 'danger'])
  if (state !== 'stolen') actions.push(['Report stolen', () => lockOut(name), 'danger'])
  return actions
}

function parseSigner(json: string) {
  try {
    const signer = JSON.parse(json.trim() || '{}')
    return { signerChain: signer.signer_chain, signerKey: signer.signer_key }
  } catch {
    throw new Error(t('For a new site, paste the output of edge-node sites signer.'))
  }
}

const add = () =>
  ask({
    title: t('Add site'),
    fields: {
      site: text('Name', { required: true }),
      apps: list('Apps', { required: true }),
      nodes: select(
        'Nodes',
        [1, 3].map((n) => [n, String(n)]),
      ),
      signer: lines('Signer', { hint: 'For a new site, paste the output of edge-node sites signer.' }),
      chatPage: checkbox('Turn on the chat page of these apps', { value: true }),
      exception: checkbox('Exempt the site’s rooms from residency rules'),
    },
    submit: 'Create',
    async run({ signer, ...values }) {
      const { tokens } = await call('SiteService/AddSite', { ...values, ...parseSigner(signer) })
      if (!tokens?.length) return undefined
      return (
        <>
          {tokens.map((token) => (
            <Secrets key={token} of={[['Join token', token]]} />
          ))}
          <p>{t('Save it in a file on the new machine, and run:')}</p>
          <code>edge-node sites join --data FOLDER --token-file FILE --join HOST:PORT</code>
        </>
      )
    },
  })

const remove = (site: string) =>
  confirm(t('Remove site {0}?', site), 'Its nodes hand their rooms and files to an ordinary region, and then stop.', 'Remove', () =>
    call('SiteService/RemoveSite', { site }),
  )

const lockOut = (site: string) =>
  confirmByName(
    site,
    t('Lock out site {0}?', site),
    'Its nodes can never connect again. Messages that it has not delivered are lost.',
    'Report stolen',
    async () => {
      const { exposed = [] } = await call('SiteService/RemoveSite', { site, stolen: true })
      return (
        <>
          <p>{t('The site knew the following. Rotate the secrets now.')}</p>
          <ul>
            {exposed.map(({ app, what, action }, i) => (
              <li key={i}>
                <TwoLines below={action}>{app ? `${app}: ${what}` : what}</TwoLines>
              </li>
            ))}
          </ul>
        </>
      )
    },
  )

const recover = (site: string) =>
  ask({
    title: t('Recover the rooms of site {0}?', site),
    about: 'They continue from their copy in an ordinary region. Rooms without a copy are lost.',
    submit: 'Recover rooms',
    run: () => call('SiteService/RecoverSite', { site }),
  })
