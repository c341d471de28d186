export { downscaleImage } from './profiles/avatar.js';
export { type Profiles, profilesOf } from './profiles/cache.js';
export type { Profile, ProfileUpdate, UserPage, UserQuery } from './profiles/profile.js';
