import { toBase64 } from '../bytes.js'

/** A permission that a token grants in a room. */
export type Scope = 'read' | 'send' | 'manage' | 'act_as'

/** The optional claims of a user's token. */
export interface TokenOptions {
  /** How long the token is valid, in seconds. The default is 3,600. */
  ttlSeconds?: number
  /** A display name for the user's profile. */
  name?: string | null
  /** An avatar URL for the user's profile. */
  picture?: string | null
  /** The site or region that stores the user's inbox and direct conversations. */
  home?: string
  /** Limits the token to these rooms and scopes. A trailing `*` matches a prefix. */
  rooms?: Readonly<Record<string, readonly Scope[]>>
  /** Lets the token have the user ID of a built-in bot, or of a deleted one. Never set it for a person. */
  bot?: boolean
}

type Env = Readonly<Record<string, string | undefined>>

const utf8 = (text: string) => new TextEncoder().encode(text)
const base64url = (bytes: Uint8Array) => toBase64(bytes).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')

/** An app's signing key. Keep it on your servers: it can mint a token for any user. */
export class AppKey {
  /** The ID of the app that the key belongs to. Its tokens are valid only there. */
  readonly app: string
  /** Names the key among the app's keys. It is no secret: each token has it in its header. */
  readonly keyId: string
  readonly #secret: string
  #key: CryptoKey | undefined

  /** Takes the secret as `edge-node apps keys create` prints it. Do not decode it. */
  constructor({ app, keyId, secret }: {
    /** The ID of the app that the key belongs to. Its tokens are valid only there. */
    app: string
    /** Names the key among the app's keys. It is no secret: each token has it in its header. */
    keyId: string
    /** The key's secret. The constructor throws a `TypeError` if it or another option is empty. */
    secret: string
  }) {
    for (const [name, value] of Object.entries({ app, keyId, secret })) {
      if (typeof value !== 'string' || !value) throw new TypeError(`invalid ${name} of the key: must be a string that is not empty`)
    }
    this.app = app
    this.keyId = keyId
    this.#secret = secret
  }

  /** Reads `CHAT_APP`, `CHAT_KEY_ID` and `CHAT_KEY_SECRET`, which `edge-node setup` writes to `app.env`. The default is `process.env`. */
  static fromEnv(env: object = (globalThis as { process?: { env: Env } }).process?.env ?? {}): AppKey {
    const values = env as Env
    const missing = ['CHAT_APP', 'CHAT_KEY_ID', 'CHAT_KEY_SECRET'].filter((name) => !values[name])
    if (missing.length > 0) throw new TypeError(`missing environment variables: ${missing.join(', ')}`)
    return new AppKey({ app: values.CHAT_APP!, keyId: values.CHAT_KEY_ID!, secret: values.CHAT_KEY_SECRET! })
  }

  /** Mints a token for a user. */
  async token(user: string, { ttlSeconds, name, picture, home, rooms, bot, ...unknown }: TokenOptions = {}): Promise<string> {
    // Either mistake would yield a token with more rights than intended.
    if (Object.keys(unknown).length > 0) throw new TypeError(`unknown options ${Object.keys(unknown).join(', ')}: a token takes ttlSeconds, name, picture, home, rooms and bot`)
    if (rooms && (Object.keys(rooms).length === 0 || !Object.values(rooms).every(Array.isArray))) {
      throw new TypeError('invalid rooms: must map at least one room to an array of scopes; omit it to allow all rooms')
    }
    return this.#sign(user, { name: name ?? undefined, picture: picture ?? undefined, home, rooms, starling_bot: bot === true || undefined }, ttlSeconds)
  }

  /** Mints a token that can act as any user. Never give it to a client. */
  backendToken(user = 'backend', { ttlSeconds }: Pick<TokenOptions, 'ttlSeconds'> = {}): Promise<string> {
    return this.#sign(user, { act_as: '*' }, ttlSeconds)
  }

  async #sign(user: string, claims: object, ttlSeconds = 3600): Promise<string> {
    if (typeof user !== 'string' || !user) throw new TypeError(`invalid user ${JSON.stringify(user)}: must be a string that is not empty`)
    if (!Number.isFinite(ttlSeconds) || ttlSeconds < 1) throw new TypeError(`invalid ttlSeconds ${ttlSeconds}: must be at least 1`)
    const iat = Math.floor(Date.now() / 1000)
    const parts = [{ alg: 'HS256', typ: 'JWT', kid: this.keyId }, { app: this.app, sub: user, iat, exp: iat + Math.floor(ttlSeconds), ...claims }]
    const signed = parts.map((part) => base64url(utf8(JSON.stringify(part)))).join('.')
    this.#key ??= await crypto.subtle.importKey('raw', utf8(this.#secret), { name: 'HMAC', hash: 'SHA-256' }, false, ['sign'])
    return `${signed}.${base64url(new Uint8Array(await crypto.subtle.sign('HMAC', this.#key, utf8(signed))))}`
  }
}
