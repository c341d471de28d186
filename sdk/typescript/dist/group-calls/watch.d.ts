import type { Client } from '../starling.js';
import type { GroupCallStatus } from './state.js';
/**
 * Reports a room's group call and each change to it, without joining. It returns a function that stops watching.
 * It stops by itself if the app has no calls, and after `onError`, for example if the user may not read the room.
 */
export declare function watchGroupCall(client: Client, room: string, onChange: (status: GroupCallStatus) => void, onError?: (error: Error) => void): () => void;
