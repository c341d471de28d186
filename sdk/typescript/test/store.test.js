import assert from 'node:assert/strict'
import { test } from 'node:test'
import { IDBFactory, IDBObjectStore, forceCloseDatabase } from 'fake-indexeddb'
import { IndexedDBStore } from '../dist/starling.js'

const message = (key) => ({ key, owner: 'me', place: 1, frame: new Uint8Array() })

test('operations share one new connection after the browser has closed the database', async (t) => {
  globalThis.indexedDB = new IDBFactory()
  const { mock } = t.mock.method(indexedDB, 'open')
  const store = new IndexedDBStore()
  await store.put(message('a'))
  forceCloseDatabase(mock.calls[0].result.result)
  await Promise.all([store.put(message('b')), store.put(message('c')), store.delete('b')])
  assert.deepEqual(await store.all('me'), [message('a'), message('c')])
  assert.equal(mock.callCount(), 2)
})

test('a write fails if its transaction aborts after the request', async (t) => {
  globalThis.indexedDB = new IDBFactory()
  const { put } = IDBObjectStore.prototype
  t.mock.method(IDBObjectStore.prototype, 'put', function (value) {
    const request = put.call(this, value)
    request.addEventListener('success', () => this.transaction.abort())
    return request
  })
  await assert.rejects(new IndexedDBStore().put(message('a')))
})
