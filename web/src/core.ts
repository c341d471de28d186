// The logic that this page shares with the React SDK. It does not depend on React.
export * from '../../sdk/react/src/core/index.js'
