// Fails if the built package in the current folder breaks the API of its last release. The React SDK uses it too.
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import ts from 'typescript'
import { Comparison } from './compare.js'

/** @type {(folder: string) => Record<string, { types?: string }>} */
const entryPoints = (folder) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).exports

/** @type {(released: string) => string[]} */
function check(released) {
  const now = entryPoints('.')
  const problems = []
  const pairs = []
  for (const [entry, { types }] of Object.entries(entryPoints(released))) {
    if (!now[entry]) problems.push(`${entry}: removed`)
    else if (types) {
      // If the release has no committed dist, its sources give the same types.
      const old = existsSync(join(released, types)) ? types : types.replace(/dist(.*)\.d\.ts$/, 'src$1.ts')
      pairs.push({ entry, old: join(released, old), now: resolve(now[entry].types ?? '') })
    }
  }
  const options = { strict: true, module: ts.ModuleKind.NodeNext, jsx: ts.JsxEmit.ReactJSX, types: [] }
  const comparison = new Comparison(ts.createProgram(pairs.flatMap((p) => [p.old, p.now]), options))
  console.log(`compared ${pairs.reduce((n, p) => n + comparison.exports(p.old).size, 0)} released exports`)
  return problems.concat(pairs.flatMap((p) => comparison.modules(p.old, p.now).map((problem) => `${p.entry}: ${problem}`)))
}

const source = execFileSync('../../test/compat/artifact.sh', ['source'], { encoding: 'utf8' }).trim()
const copy = mkdtempSync(resolve('node_modules/.released-')) // here, both versions import the same dependencies
try {
  cpSync(join(source, 'sdk', basename(resolve())), copy, { recursive: true })
  for (const problem of check(copy)) {
    console.error(problem)
    process.exitCode = 1
  }
} finally {
  rmSync(copy, { recursive: true })
}
