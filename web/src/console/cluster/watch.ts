import { createContext } from 'preact'
import { useCallback, useContext } from 'preact/hooks'
import { Api, type Mesh, Watch } from '../../map/mesh'
import { useRepeated } from '../../map/polling'
import { call } from '../api'
import { type Query, useQuery } from '../query'

/** The milliseconds between two updates of a live page. */
export const livePause = 2000

export const newWatch = () => new Watch(new Api((method, request) => call(`MeshService/${method}`, request)))

/** One Watch serves all pages of a session, so that its charts keep their history. */
export const WatchContext = createContext<Watch | undefined>(undefined)

/** Keeps the state of the cluster up to date while the component is shown. */
export function useWatch(): [Watch, Query<Mesh>] {
  const watch = useContext(WatchContext)!
  const look = useCallback(() => watch.look(), [watch])
  useRepeated(look, livePause)
  return [watch, { data: watch.mesh.value, error: watch.problem.value }]
}

export const regionsOf = (nodes: { region?: string }[] = []) => [...new Set(nodes.map((n) => n.region ?? ''))].sort()

/** The regions that have nodes. */
export const useRegions = () => useQuery(async () => regionsOf((await call('NodeService/ListNodes', {})).nodes)).data ?? []
