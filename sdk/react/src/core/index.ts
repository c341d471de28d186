// Chat logic without a UI framework. The hooks and components use it, and so does the web chat in web/src.
export * from './inbox.js'
export * from './mentions.js'
export * from './message.js'
export * from './scroll.js'
export * from './stream.js'
export * from './text.js'
export * from './timeline.js'
export * from './unsent.js'
