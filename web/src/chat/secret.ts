// The requests of a device that has a secret. docs/guide/sign-in.md describes them.
import { fetchToken } from '@starling-im/client'

export const signInPath = '/v1/sign-in/'

/** Returns the ID that an invitation shares with the device secret that it becomes. */
export const signInId = (secret?: string): string | undefined => secret?.split('.')[3]

const post = (secret: string) => ({ method: 'POST', body: JSON.stringify({ secret }) })

export const exchangeSecret = (secret: string): Promise<string> => fetchToken(`${signInPath}token`, post(secret))

/** The request outlives the page. If it fails, the device stays listed, but nobody has its secret. */
export const endSecret = (secret: string): void => void fetch(`${signInPath}end`, { ...post(secret), keepalive: true }).catch(console.warn)

/** Returns the invitation in a link. That of a single sign-on needs no click, because it has never been in a mail. */
export function invitationOf(hash: string): { code: string; automatic: boolean } | undefined {
  const params = new URLSearchParams(hash.slice(1))
  const code = (params.get('login') ?? params.get('invite'))?.trim()
  return code ? { code, automatic: params.has('login') } : undefined
}
