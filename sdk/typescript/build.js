// Builds one module per entry point, and the type declarations of all but the core: node build.js FOLDER
// The modules import each other by relative path, so there is one copy of each class and no import map is needed.
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, relative, resolve } from 'node:path'
import { fromBinary, toBinary } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import { build } from 'esbuild'
import ts from 'typescript'

const outdir = process.argv[2]
const entries = Object.values(JSON.parse(readFileSync('package.json', 'utf8')).exports).flatMap((files) => (files.default ? basename(files.default, '.js') : []))

const siblings = {
  name: 'siblings',
  setup: (bundler) => bundler.onResolve({ filter: new RegExp(`^\\.\\.?/(${entries.join('|')})\\.js$`) }, ({ path }) => ({ path: `./${basename(path)}`, external: true })),
}
// The protobuf runtime gets the SDK's UTF-8 functions, which need no TextDecoder.
const utf8 = {
  name: 'utf8',
  setup: (bundler) => bundler.onResolve({ filter: /\/text-encoding\.js$/ }, () => ({ path: resolve('src/utf8.ts') })),
}
// It decodes base64 only to read the schema, for which the SDK's own function is enough.
const base64 = {
  name: 'base64',
  setup(bundler) {
    const loadsSchema = (importer) => /codegenv2[/\\]file\.js$/.test(importer)
    bundler.onResolve({ filter: /\/base64-encoding\.js$/ }, ({ importer }) => (loadsSchema(importer) ? { path: 'decode', namespace: 'base64' } : undefined))
    bundler.onLoad({ filter: /^decode$/, namespace: 'base64' }, () => ({ contents: "export { fromBase64 as base64Decode } from './src/bytes.ts'", resolveDir: resolve('.') }))
  },
}

// Only nodes and backup tools use these messages and fields, so the bundle omits them.
const nodeMessages = ['Copy', 'Part', 'Parts', 'Propose', 'Compression', 'Aggregate', 'Talk', 'Share']
const nodeFields = {
  Frame: ['copy', 'parts', 'propose', 'compression', 'aggregate', 'last_deletion', 'last_reused'],
  Follow: ['app', 'as_relay', 'to_replica'],
  History: ['app', 'max_bytes', 'group', 'conversation', 'hidden', 'entries'],
  Page: ['moved', 'placement', 'age_ms', 'stay', 'guarded', 'barred', 'conversation', 'no_receipts', 'deleted', 'silenced', 'muted'],
  Conversation: ['kept', 'own', 'own_more', 'own_upto', 'alerts', 'alerts_changed'],
}
function clientSchema(base64) {
  const file = fromBinary(FileDescriptorProtoSchema, Buffer.from(base64, 'base64'))
  for (const message of file.messageType) if (nodeMessages.includes(message.name)) Object.assign(message, { field: [], nestedType: [], oneofDecl: [] })
  for (const message of file.messageType) message.field = message.field.filter(({ name }) => !nodeFields[message.name]?.includes(name))
  for (const { value } of file.enumType) value.length = 1 // the binary format needs only the zero value of an open enum
  file.options = undefined
  return Buffer.from(toBinary(FileDescriptorProtoSchema, file)).toString('latin1')
}

// The generated code has the schema in base64, which hides its repetitions from gzip. This spells the bytes out.
const schema = {
  name: 'schema',
  setup: (bundler) => bundler.onLoad({ filter: /_pb\.ts$/ }, ({ path }) => ({
    contents: readFileSync(path, 'utf8').replace(/fileDesc\("([^"]+)"/, (_, base64) => `fileDesc(/*@__PURE__*/ btoa(${JSON.stringify(clientSchema(base64))})`),
    loader: 'ts',
  })),
}
await build({ entryPoints: entries.map((name) => `src/${name}.ts`), outdir, bundle: true, format: 'esm', target: 'es2022', logLevel: 'warning', external: ['./mls-wasm.js'], plugins: [siblings, utf8, base64, schema] })

// The WebAssembly is a module of its own, which every bundler can load on demand.
writeFileSync(`${outdir}/mls-wasm.js`, `export default '${readFileSync('../mls/mls.wasm.gz').toString('base64')}'\n`)

// The core bundles two packages. The protobuf runtime has its notices only in the comments at the top of its files.
const header = (file) => /^(\/\/.*\n)+/.exec(readFileSync(`node_modules/@bufbuild/protobuf/dist/esm/${file}`, 'utf8'))[0].replace(/^\/\/ ?/gm, '')
const notices = ['@bufbuild/protobuf\n', header('create.js'), header('wire/varint.js'), '@noble/hashes\n', readFileSync('node_modules/@noble/hashes/LICENSE', 'utf8')]
writeFileSync(`${outdir}/licenses.txt`, [...notices, readFileSync('../mls/licenses.txt', 'utf8')].join('\n'))

// The types of functions have no code. Their source is the file that "edge-node functions init" writes.
copyFileSync('../../examples/functions/starling-functions.d.ts', `${outdir}/functions.d.ts`)

// An extension consists of src/NAME.ts and src/NAME/. Its declarations refer to the core's bundled starling.d.ts.
const config = ts.parseJsonConfigFileContent(ts.readConfigFile('tsconfig.json', ts.sys.readFile).config, ts.sys, resolve('.'))
const program = ts.createProgram(config.fileNames, { ...config.options, noEmit: false, declaration: true, emitDeclarationOnly: true, rootDir: resolve('src'), outDir: resolve(outdir) })
for (const file of config.fileNames) {
  const [entry] = relative('src', file).split(/[./\\]/)
  if (entry === 'starling' || !entries.includes(entry) || file.endsWith('.d.ts')) continue
  const { diagnostics } = program.emit(program.getSourceFile(file))
  if (diagnostics.length > 0) throw new Error(ts.formatDiagnostics(diagnostics, ts.createCompilerHost({})))
}
