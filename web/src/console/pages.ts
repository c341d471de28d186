import type { ComponentType } from 'preact'
import { Audit } from './apps/audit'
import { Bots } from './apps/bots'
import { Functions } from './apps/functions'
import { Hooks } from './apps/hooks'
import { Issuers } from './apps/issuers'
import { Keys } from './apps/keys'
import { Knowledge } from './apps/knowledge'
import { Apps } from './apps/list'
import { Quotas } from './apps/quotas'
import { Reports } from './apps/reports'
import { Rooms } from './apps/rooms'
import { Settings } from './apps/settings'
import { Usage } from './apps/usage'
import { Users } from './apps/users'
import { Findings } from './cluster/findings'
import { Forecasts } from './cluster/forecasts'
import { Groups } from './cluster/groups'
import { JoinTokens } from './cluster/jointokens'
import { Moves } from './cluster/moves'
import { Nodes } from './cluster/nodes'
import { Overview } from './cluster/overview'
import { Sites } from './cluster/sites'
import { Traces } from './cluster/traces'
import type { IconName } from './ui/icon'
import type { Text } from './words'

/** What the address gives a page: its app, if it belongs to one, and the segments after the page's own. */
export interface Place {
  app: string
  rest: string[]
}

/** Moderators see only the pages for everyone. */
type Entry = [path: string, title: Text, icon: IconName, page: ComponentType<Place>, who?: 'operators' | 'everyone']

/** The navigation, by heading. The first page is the default. */
export type Menu = [heading: Text, entries: Entry[]][]

export const clusterMenu: Menu = [
  [
    'Observe',
    [
      ['overview', 'Overview', 'globe', Overview],
      ['findings', 'Findings', 'pulse', Findings],
      ['forecasts', 'Forecasts', 'chart', Forecasts],
      ['traces', 'Traces', 'trace', Traces],
    ],
  ],
  [
    'Manage',
    [
      ['apps', 'Apps', 'apps', Apps],
      ['nodes', 'Nodes', 'nodes', Nodes],
      ['sites', 'Sites', 'site', Sites],
      ['groups', 'Groups', 'groups', Groups],
      ['moves', 'Room moves', 'move', Moves],
      ['join-tokens', 'Join tokens', 'key', JoinTokens],
    ],
  ],
]

export const appMenu: Menu = [
  [
    'Activity',
    [
      ['usage', 'Usage and cost', 'chart', Usage],
      ['users', 'Users', 'user', Users, 'everyone'],
      ['rooms', 'Rooms', 'room', Rooms, 'everyone'],
      ['reports', 'Reports', 'flag', Reports, 'everyone'],
      ['audit', 'Audit log', 'book', Audit, 'everyone'],
    ],
  ],
  [
    'Automation',
    [
      ['webhooks', 'Webhooks', 'send', Hooks],
      ['functions', 'Functions', 'code', Functions],
      ['bots', 'Bots', 'bot', Bots],
      ['knowledge', 'Knowledge', 'book', Knowledge],
    ],
  ],
  [
    'Configuration',
    [
      ['keys', 'Keys', 'key', Keys],
      ['identity', 'Identity providers', 'shield', Issuers, 'operators'],
      ['quotas', 'Quotas', 'gauge', Quotas],
      ['settings', 'Settings', 'settings', Settings],
    ],
  ],
]
