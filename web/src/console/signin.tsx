import { useEffect } from 'preact/hooks'
import { useSingleSignOn } from '../sso'
import { signInProblem } from './api'
import { Preferences } from './preferences'
import { Brand } from './ui/icon'
import { Button, Copyable, Notice } from './ui/page'
import { t } from './words'

export function SignIn() {
  useEffect(() => void (document.title = `${t('Sign in to the console')} – Starling`), [])
  const singleSignOn = useSingleSignOn()
  return (
    <main class="sign-in">
      <Brand />
      <div class="card">
        <h1>{t('Sign in to the console')}</h1>
        {signInProblem.value && <Notice tone="bad">{signInProblem.value}</Notice>}
        {singleSignOn && <Button label="Continue with single sign-on" kind="primary" onClick={singleSignOn} />}
        <p>{t('Operators: run this command on a node, and open the link that it prints. A link works once.')}</p>
        <Copyable text="edge-node console" />
        <p>{t('Administrators of one app: ask an operator for a link from this command.')}</p>
        <Copyable text="edge-node console --app APP" />
      </div>
      <Preferences />
    </main>
  )
}
