import { call } from '../api'
import { dateTime, joined } from '../format'
import type { Place } from '../pages'
import { useQuery } from '../query'
import type { Issuer } from '../schema'
import { ask, confirm, requireNew } from '../ui/dialog'
import { lineList, text } from '../ui/fields'
import { Badge, Button, Card, Page } from '../ui/page'
import { Table, TwoLines } from '../ui/table'
import { t } from '../words'

export function Issuers({ app }: Place) {
  const issuers = useQuery(async () => (await call('TenantService/ListIssuers', { app })).issuers ?? [])
  const names = issuers.data?.map((i) => i.issuer)
  const edit = (old?: Issuer) =>
    ask({
      title: old ? t('Edit {0}', old.issuer) : t('Add provider'),
      fields: {
        issuer: text('Issuer', { required: true, value: old?.issuer, disabled: !!old, hint: 'The iss claim of its tokens.' }),
        jwksUri: text('Key set URL', { required: true, value: old?.jwksUri, hint: 'The jwks_uri of its OpenID configuration.' }),
        audiences: lineList('Audiences', { required: true, value: old?.audiences, hint: 'One on each line. A token must name one of them.' }),
        audienceClaim: text('Audience claim', { value: old?.audienceClaim, placeholder: 'aud' }),
      },
      submit: 'Save',
      run(values) {
        if (!old) requireNew(values.issuer, names)
        return call('TenantService/SetIssuer', { app, issuer: { ...values, issuer: old?.issuer ?? values.issuer } })
      },
    })
  const remove = ({ issuer }: Issuer) =>
    confirm(t('Delete provider {0}?', issuer), 'Its tokens and their sessions end.', 'Delete', () => call('TenantService/DeleteIssuer', { app, issuer }))
  return (
    <Page
      title="Identity providers"
      about="Users can sign in with the tokens of these OpenID Connect providers."
      actions={<Button label="Add provider" kind="primary" onClick={() => edit()} />}
    >
      <Card>
        <Table
          list={issuers}
          name={(i) => i.issuer}
          empty="No identity providers. Users sign in with tokens from the app’s backend."
          columns={[
            ['Issuer', (i) => <TwoLines below={i.jwksUri}>{i.issuer}</TwoLines>, 'prose'],
            ['Audiences', (i) => (i.audiences ? joined(i.audiences) : <Badge tone="bad">{t('None, so its tokens are refused')}</Badge>), 'prose'],
            ['Key set', (i) => <KeySet of={i} />, 'prose'],
          ]}
          actions={(i) => [
            ['Edit', () => edit(i)],
            ['Delete', () => remove(i), 'danger'],
          ]}
        />
      </Card>
    </Page>
  )
}

const KeySet = ({ of: { failure, fetched } }: { of: Issuer }) => (
  <TwoLines below={failure ?? (fetched && dateTime(fetched))}>
    <Badge tone={failure ? 'bad' : fetched ? 'good' : 'plain'}>{t(failure ? 'Failing' : fetched ? 'Fetched' : 'Not fetched yet')}</Badge>
  </TwoLines>
)
