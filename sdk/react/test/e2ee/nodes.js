// Node processes for two regions and a site, with all data under one folder.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freeAddress, program, run } from '../cluster.js'
import { until } from '../kit/actions.js'

export const home = await mkdtemp(join(tmpdir(), 'starling-e2ee-'))
export const app = 'works'
export const nodes = []

async function start(name, address, command, ready = 'listens on') {
  const data = join(home, name)
  const child = spawn(program, [...command, '--data', data, '--listen', address, '--advertise', address, '--log-level', 'debug'], {
    env: {
      ...process.env,
      STARLING_LIMITS: 'bench',
      STARLING_HOOK_NETWORKS: '127.0.0.0/8',
      STARLING_GROUPS_PER_REGION: '1',
    },
  })
  process.once('exit', () => child.kill('SIGKILL'))
  const cli = async (...args) => (await run(program, [...args, '--data', data])).stdout
  const node = { url: `https://${address}`, data, child, cli, log: '', exited: once(child, 'exit') }
  nodes.push(node)
  for (const output of [child.stdout, child.stderr])
    output.on('data', (text) => {
      node.log += text
    })
  await until(() => {
    assert.equal(child.exitCode, null, node.log)
    return node.log.includes(ready)
  })
  return node
}

/** Starts the first node of a new cluster. */
export async function startFirstNode(name, ...flags) {
  const address = await freeAddress()
  await run(program, ['cluster', 'init', join(home, name), '--listen', address, ...flags])
  return start(name, address, ['run'], 'feature_level=')
}

export async function startSite(name) {
  const [, token] = /--token '?([^\s']+)/.exec(await fra.cli('sites', 'add', name, '--apps', app))
  return start(name, await freeAddress(), ['sites', 'join', '--token', token])
}

export async function stopNodes() {
  for (const { child } of nodes) child.kill('SIGKILL')
  await Promise.all(nodes.map(({ exited }) => exited))
  await rm(home, { recursive: true })
}

export const fra = await startFirstNode('fra', '--regions', 'fra,iad', '--app', app, '--open-app')
await fra.cli('apps', 'set', app, '--e2ee', '--link-previews', '--chat-page')
export const [key] = JSON.parse(await fra.cli('apps', 'keys', 'create', app, 'backend', '--json'))
const token = (await fra.cli('join-token', 'create', '--region', 'iad')).trim()
export const iad = await start('iad', await freeAddress(), ['run', '--token', token])
