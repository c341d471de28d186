export { type Call, receiveCall, startCall } from './calls/call.js'
export type { CallProblem, CallState, VideoSource } from './calls/state.js'
