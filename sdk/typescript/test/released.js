import { execFileSync } from 'node:child_process'
import { fileURLToPath, pathToFileURL } from 'node:url'

const artifact = fileURLToPath(new URL('../../../test/compat/artifact.sh', import.meta.url))

/** The URL of the last release's folder `dist`. */
export const released = pathToFileURL(`${execFileSync(artifact, ['source'], { encoding: 'utf8' }).trim()}/sdk/typescript/dist/`)
