import { call } from '../api'
import { useQuery } from '../query'
import type { Finding } from '../schema'
import { Icon } from '../ui/icon'
import { Card, Copyable, Empty, Facts, Loaded, Page, State } from '../ui/page'
import { t } from '../words'

export const useFindings = () => useQuery(() => call('HealthService/ListFindings', {}), [], 15_000)

export function Findings() {
  return (
    <Page title="Findings" about="Problems that edge-node doctor finds, most severe first.">
      <Loaded query={useFindings()}>
        {({ findings = [], node, nodes = 0, responding = 0, omitted }) => (
          <>
            {findings.map((finding) => (
              <Details key={`${finding.code} ${finding.subject}`} finding={finding} />
            ))}
            {!findings.length && (
              <Card>
                <Healthy />
              </Card>
            )}
            <small>
              {t('Diagnosed by {0}. Nodes responding: {1} of {2}.', node, responding, nodes)} {!!omitted && t('Further findings omitted: {0}.', omitted)}
            </small>
          </>
        )}
      </Loaded>
    </Page>
  )
}

export const Healthy = () => (
  <Empty>
    <Icon of="check" />
    {t('No problems found.')}
  </Empty>
)

export const Severity = ({ of }: { of: Finding }) => (
  <State of={of.severity} names={{ SEVERITY_CRITICAL: ['Critical', 'bad'], SEVERITY_WARNING: ['Warning', 'warn'], SEVERITY_INFO: ['Info', 'plain'] }} />
)

function Details({ finding }: { finding: Finding }) {
  const { summary, cause, evidence, command, runbook } = finding
  return (
    <article class="card finding">
      <header>
        <h2>
          <Severity of={finding} /> {summary}
        </h2>
        {runbook?.startsWith('https://') && (
          <a href={runbook} target="_blank" rel="noreferrer">
            {t('Runbook')}
          </a>
        )}
      </header>
      <Facts
        of={[
          !!cause && ['Probable cause', cause],
          evidence && ['Evidence', evidence.map((line) => <p>{line}</p>)],
          !!command && ['Next command', <Copyable text={command} />],
        ]}
      />
    </article>
  )
}
