// The chat's service worker. It only shows pushes: it caches nothing and handles no requests.
import { handlePush } from '@starling-im/client/service-worker'

// No page depends on the worker's version, so a new one can take over at once.
addEventListener('install', () => void (globalThis as unknown as { skipWaiting(): Promise<void> }).skipWaiting())

handlePush()
