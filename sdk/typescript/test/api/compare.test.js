import assert from 'node:assert/strict'
import { test } from 'node:test'
import ts from 'typescript'
import { Comparison } from './compare.js'

const released = `
export declare enum Kind { A = 1, B = 2 }
export declare const codes: readonly ['x', 'y']
export interface Options { silent?: boolean; to: string }
interface Ack { seq: number; kind: Kind }
interface Events { ack: Ack; end: Date }
export declare class Room {
  #private
  send(text: string, options?: Options): Promise<Ack>
  on<N extends keyof Events>(name: N, listener: (value: Events[N]) => void): void
}
export declare function leave(room: Room): void`

/** @type {[name: string, from: string, to: string, problem?: RegExp][]} */
const cases = [
  ['a new method', '#private', '#private; close(): void'],
  ['a new option', 'to: string', 'to: string; ttl?: number'],
  ['a wider option', 'to: string', 'to: string | number'],
  ['a new optional argument', 'room: Room', 'room: Room, now?: boolean'],
  ['a new field in a result', 'seq: number', 'seq: number; id: string'],
  ['a new enum member', 'B = 2', 'B = 2, C = 3'],
  ['a new code', "'x',", "'x', 'z',"],
  ['a new event', 'end: Date', 'end: Date; start: Date'],
  ['a removed export', 'leave', 'exit', /leave: removed/],
  ['a removed method', 'send(', 'private send(', /send: removed/],
  ['a removed option', 'silent?: boolean;', '', /silent: removed/],
  ['a removed code', "'x',", '', /codes: can no longer be "x"/],
  ['a new required option', 'to: string', 'to: string; ttl: number', /ttl: newly required/],
  ['a new required argument', 'room: Room', 'room: Room, now: boolean', /requires more arguments/],
  ['a narrower argument', 'text: string', "text: 'a'", /send\(argument 1\): changed/],
  ['a result that became optional', 'seq:', 'seq?:', /seq: changed/],
  ['a changed event', 'end: Date', 'end: number', /end: changed/],
  ['a renumbered enum', 'B = 2', 'B = 3', /Kind.B: changed from 2 to 3/],
]

const files = new Map(cases.map(([name, from, to]) => [`/${name}.d.ts`, released.replace(from, to)])).set('/released.d.ts', released)
const options = { strict: true, target: ts.ScriptTarget.ES2022, lib: ['lib.es5.d.ts'], types: [] }
const host = ts.createCompilerHost(options)
host.readFile = (/** @type {string} */ name) => files.get(name) ?? ts.sys.readFile(name)
const comparison = new Comparison(ts.createProgram([...files.keys()], options, host))

for (const [name, from, , problem] of cases) {
  test(`${problem ? 'rejects' : 'accepts'} ${name}`, () => {
    assert.ok(released.includes(from))
    assert.match(comparison.modules('/released.d.ts', `/${name}.d.ts`).join('\n'), problem ?? /^$/)
  })
}
