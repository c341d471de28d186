// The SDK's adapter for the conformance suite. sdk/conformance/README.md specifies the protocol.
import { createInterface } from 'node:readline'
import { StarlingError } from '../../dist/starling.js'
import { commands, errorOf } from './commands.js'

const write = (line) => process.stdout.write(`${JSON.stringify(line)}\n`)

async function serve(request) {
  const { id } = request
  try {
    const result = await commands[request.do](request, (item) => write({ id, item }))
    write({ id, result: result ?? {} })
  } catch (error) {
    write({ id, error: error instanceof StarlingError ? errorOf(error) : { code: 'adapter', message: String(error?.stack ?? error) } })
  }
}

for await (const line of createInterface({ input: process.stdin })) void serve(JSON.parse(line))
process.exit()
