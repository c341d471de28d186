// Runs oidc-provider on a free loopback port, and prints its issuer. The arguments are the folder in
// which that package is installed, and the redirect URI of the client "chat".
// PUT /accounts replaces the claims of all accounts, as a JSON object by subject.
import { createServer } from 'node:http'
import { createRequire } from 'node:module'
import { json } from 'node:stream/consumers'

const [folder, redirect] = process.argv.slice(2)
const { default: Provider } = await import(createRequire(`${folder}/`).resolve('oidc-provider'))
let accounts = {}

const server = createServer()
await new Promise((listening) => server.listen(0, '127.0.0.1', listening))
const issuer = `http://127.0.0.1:${server.address().port}`
const provider = new Provider(issuer, {
  clients: [{ client_id: 'chat', client_secret: 'secret', redirect_uris: [redirect], grant_types: ['authorization_code', 'refresh_token'] }],
  claims: { email: ['email', 'email_verified'], profile: ['name'], groups: ['groups'] },
  features: { devInteractions: { enabled: false } },
  findAccount: (_, sub) => accounts[sub] && { accountId: sub, claims: () => ({ ...accounts[sub], sub }) },
})

/** Asks for the subject, and consents to all requested scopes. */
async function interact(request, response, subject) {
  const { prompt, params, session } = await provider.interactionDetails(request, response)
  if (prompt.name === 'consent') {
    const grant = new provider.Grant({ accountId: session.accountId, clientId: params.client_id })
    grant.addOIDCScope(params.scope)
    return provider.interactionFinished(request, response, { consent: { grantId: await grant.save() } })
  }
  if (subject) return provider.interactionFinished(request, response, { login: { accountId: subject } })
  response.setHeader('Content-Type', 'text/html').end('<!doctype html><title>Log in</title><form><input id="subject" name="subject"></form>')
}

const serveProvider = provider.callback()
server.on('request', async (request, response) => {
  const { pathname, searchParams } = new URL(request.url, issuer)
  if (pathname.startsWith('/interaction/')) return interact(request, response, searchParams.get('subject'))
  if (pathname !== '/accounts') return serveProvider(request, response)
  accounts = await json(request)
  response.end()
})
console.log(`issuer ${issuer}`)
