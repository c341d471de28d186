import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { type Session, signInProblem, signOut } from './api'
import { WatchContext, newWatch } from './cluster/watch'
import { dateTime } from './format'
import { type Menu, appMenu, clusterMenu } from './pages'
import { Preferences } from './preferences'
import { href, route } from './route'
import { Overlays, closeDialog } from './ui/dialog'
import { Brand, Icon } from './ui/icon'
import { Button, Card, Empty, Notice, Page } from './ui/page'
import { t } from './words'

/** Finds the page for an address. An app's administrator has no page outside that app. */
function resolve(session: Session, segments: string[]) {
  const operator = session.role === 'operator'
  const named = segments[0] === 'apps' ? segments[1] : undefined
  const app = (operator ? named : session.app) ?? ''
  const sees = (who?: string) => who === 'everyone' || (session.access !== 'moderator' && (operator || !who))
  const menu: Menu = (app ? appMenu : clusterMenu).map(([heading, entries]) => [heading, entries.filter(([, , , , who]) => sees(who))])
  const entries = menu.flatMap(([, entries]) => entries)
  const [path, ...rest] = named ? segments.slice(2) : segments
  const allowed = operator || !segments.length || named === app
  return { app, menu, rest, entry: allowed ? entries.find((entry) => !path || entry[0] === path) : undefined }
}

/** The navigation and the current page. */
export function Shell({ session }: { session: Session }) {
  const { app, menu, rest, entry } = resolve(session, route.value)
  const address = href(...route.value)
  const [menuOpen, setMenuOpen] = useState(false)
  const main = useRef<HTMLElement>(null)
  const watch = useMemo(newWatch, [])
  useEffect(() => {
    setMenuOpen(false)
    return closeDialog
  }, [address])
  const Current = entry?.[3] ?? NotFound
  return (
    <div class="shell">
      <header class={menuOpen ? 'side open' : 'side'}>
        <button class="skip button" onClick={() => main.current!.querySelector('h1')!.focus()}>
          {t('Skip to the content')}
        </button>
        <div class="top">
          <Brand />
          <button class="button square" aria-label={t('Menu')} aria-expanded={menuOpen} onClick={() => setMenuOpen(!menuOpen)}>
            <Icon of="menu" />
          </button>
        </div>
        {app && (
          <div class="scope">
            {session.role === 'operator' && (
              <a class="up" href={href('apps')}>
                <Icon of="back" />
                {t('All apps')}
              </a>
            )}
            <b>{app}</b>
          </div>
        )}
        <nav aria-label={t(app ? 'App' : 'Cluster')} onClick={() => setMenuOpen(false)}>
          {menu.map(
            ([heading, entries]) =>
              entries.length > 0 && (
                <div key={heading}>
                  <p>{t(heading)}</p>
                  {entries.map(([path, title, icon]) => (
                    <a key={path} href={app ? href('apps', app, path) : href(path)} aria-current={path === entry?.[0] ? 'page' : undefined}>
                      <Icon of={icon} />
                      {t(title)}
                    </a>
                  ))}
                </div>
              ),
          )}
        </nav>
        <Account session={session} />
      </header>
      <main ref={main}>
        {signInProblem.value && (
          <Notice tone="bad">
            <span>{signInProblem.value}</span>
            <Button label="Close" needs="nothing" onClick={() => (signInProblem.value = '')} />
          </Notice>
        )}
        <WatchContext.Provider value={watch}>
          <Current key={address} app={app} rest={rest} />
        </WatchContext.Provider>
      </main>
      <Overlays />
    </div>
  )
}

function roleName({ role, access }: Session) {
  if (access === 'moderator') return 'Moderator'
  if (access === 'read-only') return 'Read-only'
  return role === 'operator' ? 'Operator' : 'App administrator'
}

function Account({ session }: { session: Session }) {
  return (
    <div class="account">
      <Preferences />
      <div class="user">
        <div title={t('The session ends by {0}.', dateTime(session.expires))}>
          <b>{session.name}</b>
          <small>{t(roleName(session))}</small>
        </div>
        <button class="button square" aria-label={t('Sign out')} title={t('Sign out')} onClick={signOut}>
          <Icon of="out" />
        </button>
      </div>
    </div>
  )
}

function NotFound() {
  return (
    <Page title="Page not found">
      <Card>
        <Empty>{t('This page does not exist, or your session has no access to it. Choose a page from the menu.')}</Empty>
      </Card>
    </Page>
  )
}
