export * from './components/index.js'
export * from './deferred.js'
export * from './hooks/index.js'
export * from './shell/index.js'
