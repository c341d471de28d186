export { type GroupCall, type GroupCallOptions, joinGroupCall } from './group-calls/call.js';
export type { GroupCallEndReason, GroupCallParticipant, GroupCallProblem, GroupCallState, GroupCallStatus, } from './group-calls/state.js';
export { watchGroupCall } from './group-calls/watch.js';
