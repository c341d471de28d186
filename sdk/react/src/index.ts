export * from './components/index.js'
export * from './hooks/index.js'
